package delivery

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/swim"
)

func idleDeliveries(t *testing.T) (*Service, *parttest.Tap) {
	return idleDeliveriesOn(t, loop.Compact)
}

// idleDeliveriesOn returns a service without a running loop, which starts no goroutines.
func idleDeliveriesOn(t *testing.T, wire loop.Wire) (*Service, *parttest.Tap) {
	r, p := parttest.IdleClientOn(t, wire)
	d := NewService(Config{
		Loop: p.Loop, Client: r, Self: identity.NewSelf(p.Loop), MaxMessage: 1 << 20, InboxSize: 1024,
		Paths:      paths.NewTable(paths.Config{Clock: p.Loop.Clock}),
		Go:         func(func(context.Context)) {},
		IsHeldBack: func(swim.Addr) bool { return false },
		Inspect:    func(Message) bool { return false },
	})
	d.queues.plain.wanted.Store(true)
	t.Cleanup(func() {
		p.Loop.Cancel()
		d.Close()
		assert.Must(t, d.Check())
	})
	return d, p
}

// withLine runs a test that holds the mutex of a line, so that its timer changes nothing.
func withLine(t *testing.T, test func(t *testing.T, l *line)) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := idleDeliveries(t)
		l := d.lineOf(parttest.Ann)
		l.mu.Lock()
		defer l.mu.Unlock()
		test(t, l)
	})
}

// outcomeOfCopy returns the outcome of a copy with an empty payload.
func outcomeOfCopy(t *testing.T, l *line, kind link.Kind, number uint64, age time.Duration) outcome {
	t.Helper()
	by := l.arrive(&l.datagrams)
	f := frame{kind: kind, number: number, rest: appendAge(appendAge(nil, age), 0)}
	result, _, err := l.accept(f, &by)
	assert.Must(t, err)
	return result
}

// giveOutcome hands a call a reply.
func giveOutcome(l *line, c *call, result outcome) {
	by := l.arrive(&l.datagrams)
	l.takeReply(frame{kind: link.KindDone, number: c.number, rest: []byte{byte(result)}}, &by)
}

func TestEachCopyOfACallGetsItsOutcome(t *testing.T) {
	withLine(t, func(t *testing.T, l *line) {
		for _, step := range []struct {
			name   string
			kind   link.Kind
			number uint64
			want   outcome
		}{
			{"message", link.KindPayload, 1, outcomeTaken},
			{"its second copy", link.KindPayload, 1, outcomeTaken},
			{"its poll", link.KindAgain, 1, outcomeTaken},
			{"question", link.KindTimed, 2, outcomeWaits},
			{"its second copy", link.KindTimed, 2, outcomeWaits},
			{"its poll", link.KindAgain, 2, outcomeWaits},
			{"poll for an unknown question", link.KindAgain, 3, outcomeForgotten},
		} {
			assert.Equal(t, step.name, outcomeOfCopy(t, l, step.kind, step.number, 0), step.want)
		}
		assert.Must(t, l.takeReceipts(frame{number: 2}))
		for _, kind := range []link.Kind{link.KindTimed, link.KindAgain} {
			assert.Equal(t, "after the receipt", outcomeOfCopy(t, l, kind, 2, 0), outcomeForgotten)
		}
		assert.Equal(t, "calls in the inbox", len(l.queues.plain.direct), 2)
	})
}

func TestCopyThatIsOlderThanTheMemoryIsNotNew(t *testing.T) {
	withLine(t, func(t *testing.T, l *line) {
		assert.Equal(t, "a day old", outcomeOfCopy(t, l, link.KindPayload, 1, lineTime), outcomeForgotten)
		assert.Equal(t, "an hour old", outcomeOfCopy(t, l, link.KindPayload, 1, time.Hour), outcomeTaken)
	})
}

func TestOpenQuestionsDoNotBlockMessages(t *testing.T) {
	withLine(t, func(t *testing.T, l *line) {
		for number := range uint64(maxOpen) {
			assert.Equal(t, "a question with room", outcomeOfCopy(t, l, link.KindTimed, number, 0), outcomeWaits)
			l.queues.plain.first()
		}
		assert.Equal(t, "question", outcomeOfCopy(t, l, link.KindTimed, maxOpen, 0), outcomeFull)
		assert.Equal(t, "message", outcomeOfCopy(t, l, link.KindPayload, maxOpen+1, 0), outcomeTaken)

		now := l.env.Clock()
		l.served[0].heard = now.Add(askTime)
		l.forgetSilentCallers(now.Add(askTime - 1))
		assert.Equal(t, "requests whose callers may still wait", len(l.served), maxOpen)
		l.forgetSilentCallers(now.Add(askTime))
		assert.Equal(t, "requests whose callers have asked again", len(l.served), 1)
	})
}

func TestCallTakesAStreamOnlyIfItMayNotFitIntoADatagram(t *testing.T) {
	withLine(t, func(t *testing.T, l *line) {
		most := l.datagrams.room - numberSize - len(l.introduction) - maxHead("")
		for excess := range 2 {
			c := l.begin(userMessage{kind: link.KindTimed, payload: make([]byte, most+excess)}, time.Time{})
			assert.Equal(t, fmt.Sprint(excess, " bytes more"), c.needsStream, excess > 0)
		}
		l.drain(&l.datagrams, anyRoom, func(f frame) {
			assert.AtMost(t, "the datagram", len(l.appendMessage(nil, f))+len(f.rest), l.maxPacket)
		})
	})
}

func TestLargeAnswerIsFetchedAtOnceButOnlyOnce(t *testing.T) {
	withLine(t, func(t *testing.T, l *line) {
		c := l.begin(userMessage{kind: link.KindTimed}, time.Time{})
		for _, want := range []bool{true, false} {
			giveOutcome(l, c, outcomeLarge)
			assert.Equal(t, "a stream is wanted", c.needsStream, want)
			c.needsStream = false
		}
	})
}

func TestReceiverHasStartTimeToCallReceive(t *testing.T) {
	withLine(t, func(t *testing.T, l *line) {
		for age, want := range map[time.Duration]error{startTime - 1: nil, startTime: errors.ErrUnsupported} {
			c := l.begin(userMessage{kind: link.KindPayload}, time.Time{})
			c.began = c.began.Add(-age)
			l.copyOf(c, l.env.Clock())
			giveOutcome(l, c, outcomeUnwanted)
			assert.Equal(t, fmt.Sprint("the call is over after ", age), c.isOver, want != nil)
			assert.Equal(t, fmt.Sprint("the error ", c.err), errors.Is(c.err, want), true)
		}
	})
}

func TestRefusalCountsOnlyIfNoOtherCopyWasAccepted(t *testing.T) {
	withLine(t, func(t *testing.T, l *line) {
		for second, want := range map[outcome]error{outcomeTaken: nil, outcomeFull: swim.ErrFull} {
			c := l.begin(userMessage{kind: link.KindPayload}, time.Time{})
			l.copyOf(c, l.env.Clock())
			l.copyOf(c, l.env.Clock())
			giveOutcome(l, c, outcomeFull)
			assert.Equal(t, "the call is over after the first reply", c.isOver, false)
			giveOutcome(l, c, second)
			assert.Equal(t, "the call is over after the second reply", c.isOver, true)
			assert.Equal(t, fmt.Sprint("the error ", c.err), errors.Is(c.err, want), true)
		}
	})
}

func TestNoMessageToOurselvesOnFocasWire(t *testing.T) {
	d, _ := idleDeliveriesOn(t, loop.Foca)
	assert.WantError(t, "mayCall", d.mayCall(parttest.Me), errors.ErrUnsupported)
}

func TestAnswerMayFillItsRoom(t *testing.T) {
	for room, want := range map[int]outcome{outcomeSize: outcomeLarge, outcomeSize + 1: outcomeAnswered} {
		r := &Request{line: &line{}, answer: keepAnswer(answerGiven, nil)}
		got, _ := r.outcomeFor(&route{room: room}, 0)
		assert.Equal(t, fmt.Sprint("room ", room), got, want)
	}
}

func TestLinesOfFormerMembersAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := idleDeliveries(t)
		d.lineOf(parttest.Ann)
		for i := range 2 * maxFormerLines {
			d.lineOf(parttest.NumberedID(t, 1000+i))
		}
		d.Upkeep(time.Now())
		assert.Equal(t, "lines after many members have gone", len(d.lines.list()), 1)
		time.Sleep(lineTime + 1)
		d.Upkeep(time.Now())
		assert.Equal(t, "lines after a day", len(d.lines.list()), 0)
	})
}
