package delivery

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
)

func idleExchange(t *testing.T) (*exchange, *parttest.Tap) {
	d, p := idleDeliveries(t)
	return &exchange{Service: d, kind: link.KindPayload, to: parttest.Ann, began: time.Now(), resendAfter: time.Second, streamTime: time.Second, answers: make(chan peer.Reply, 2)}, p
}

func TestMessageTakesAStreamIfItIsLargeOrUnanswered(t *testing.T) {
	for _, c := range []struct{ excess, silent, datagrams, streams int }{{0, 1, 1, 0}, {1, 0, 0, 1}, {0, 2, 1, 1}} {
		synctest.Test(t, func(t *testing.T) {
			x, p := idleExchange(t)
			empty, _ := x.open()
			x.payload, x.silentPauses = make([]byte, x.core.Config().MaxPacket-len(empty)+c.excess), c.silent
			go x.send(t.Context())
			parttest.RunCalls(p.Loop, 0)
			assert.Equal(t, fmt.Sprintf("%+v", c), []int{len(p.Sent), int(p.Dials.Load())}, []int{c.datagrams, c.streams})
		})
	}
}

func TestOnlyAnOutcomeAnswersAMessageOnAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // Kept streams end meanwhile.
		x, p := idleExchange(t)
		x.stage = fetching
		taken := outcomeOf(0, outcomeTaken)
		var asked atomic.Int32
		p.Serve = parttest.Answering(func(link.Message) []link.Message {
			all := []link.Message{{Kind: link.KindPong, From: parttest.Ann, To: parttest.Me, Body: taken}, {Kind: link.KindDone, From: parttest.Ann, To: parttest.Me, Body: taken[1:]}, {Kind: link.KindDone, From: parttest.Ann, To: parttest.Me, Body: taken}}
			return all[asked.Add(1)-1:][:1]
		})
		for _, want := range []int{0, 0, 1} {
			go x.send(t.Context())
			parttest.RunCalls(p.Loop, 0)
			assert.Equal(t, "answers", len(x.answers), want)
		}
	})
}

func TestLargeAnswerIsFetchedAtOnceButOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, _ := idleExchange(t)
		for _, want := range []time.Duration{0, x.resendAfter} {
			x.answers <- peer.Reply{Body: []byte{byte(outcomeLarge)}}
			_, err := x.wait(t.Context())
			assert.WantError(t, "wait", err, errAgain)
			assert.Equal(t, "delay", time.Since(x.began), want)
		}
	})
}

func TestReceiverHasStartTimeToCallReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, _ := idleExchange(t)
		for age, want := range map[time.Duration]error{startTime - 1: errAgain, startTime: errors.ErrUnsupported} {
			x.began = time.Now().Add(-age)
			x.answers <- peer.Reply{Body: []byte{byte(outcomeUnwanted)}}
			_, err := x.wait(t.Context())
			assert.WantError(t, age.String(), err, want)
		}
	})
}

func TestNoMessageToOurselvesOnFocasWire(t *testing.T) {
	x, _ := idleExchange(t)
	x.Service, _ = idleDeliveriesOn(t, loop.Foca)
	x.to = parttest.Me
	_, err := x.open()
	assert.WantError(t, "open", err, errors.ErrUnsupported)
}

func TestAnswerMayFillItsRoom(t *testing.T) {
	for room, want := range map[int]outcome{outcomeSize: outcomeLarge, outcomeSize + 1: outcomeAnswered} {
		got, _ := readOutcome(appendOutcome(1, outcomeAnswered, []byte{1}, room)[8:])
		assert.Equal(t, fmt.Sprint("room ", room), got, want)
	}
}

func TestAgeHasAtMost32Bits(t *testing.T) {
	for b, want := range map[string]bool{"": false, string(appendAge(nil, loop.Century)): true, string(binary.AppendUvarint(nil, 1<<32)): false} {
		_, _, ok := readAge([]byte(b))
		assert.Equal(t, fmt.Sprintf("%x", b), ok, want)
	}
}

func FuzzLetter(f *testing.F) {
	for _, l := range []userMessage{{kind: link.KindPayload}, {kind: link.KindTimed, topic: "t", age: time.Second, left: time.Hour}} {
		kind, head := l.head()
		f.Add(kind == link.KindTopic, append(head, "payload"...))
	}
	f.Fuzz(func(t *testing.T, hasTopic bool, rest []byte) {
		l, ok := readUserMessage(map[bool]link.Kind{false: link.KindTimed, true: link.KindTopic}[hasTopic], rest)
		if !ok {
			return
		}
		kind, head := l.head()
		again, _ := readUserMessage(kind, append(head, l.payload...))
		assert.Equal(t, "written and read", again, l)
	})
}
