package delivery

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
)

func idleDeliveries(t *testing.T) (*Service, *parttest.Tap) {
	return idleDeliveriesOn(t, loop.Compact)
}

func idleDeliveriesOn(t *testing.T, wire loop.Wire) (*Service, *parttest.Tap) {
	r, p := parttest.IdleClientOn(t, wire)
	d := NewService(Config{
		Loop: p.Loop, Client: r, Self: identity.NewSelf(p.Loop), MaxMessage: 1 << 20, InboxSize: 1024,
	})
	d.queues.plain.wanted.Store(true)
	t.Cleanup(func() { assert.Must(t, errors.Join(d.history.check(), d.queues.plain.check())) })
	return d, p
}

func outcomeOf(number uint64, o outcome) []byte { return appendOutcome(number, o, nil, anyRoom) }

func TestEachCopyOfAMessageGetsItsOutcome(t *testing.T) {
	d, p := idleDeliveries(t)
	for _, step := range []struct {
		name   string
		kind   link.Kind
		number uint64
		room   int
		want   []byte
	}{
		{"message", link.KindPayload, 1, 100, outcomeOf(1, outcomeTaken)},
		{"question in a datagram", link.KindTimed, 2, 100, nil},
		{"its second copy", link.KindTimed, 2, 100, outcomeOf(2, outcomeWaits)},
		{"question on a stream", link.KindTimed, 3, anyRoom, outcomeOf(3, outcomeWaits)},
		{"query for an unknown question", link.KindAgain, 4, 100, outcomeOf(4, outcomeForgotten)},
	} {
		got, err := d.accept(step.kind, parttest.Ann, step.number, appendAge(appendAge(nil, 0), 0), arrival{room: step.room})
		assert.Must(t, errors.Join(err, d.history.check(), d.queues.plain.check()))
		assert.Equal(t, step.name, got, step.want)
	}
	d.answer(parttest.Ann, 2, []byte("a"))
	assert.Equal(t, "answer", p.Messages(), []link.Message{{Kind: link.KindDone, From: parttest.Me, To: parttest.Ann, Body: append(outcomeOf(2, outcomeAnswered), 'a')}})
}

func TestOpenQuestionsDoNotBlockMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := idleDeliveries(t)
		for i := range uint64(maxPast) {
			d.history.add(messageNumber{number: i}, outcomeWaits, nil)
		}
		assert.Equal(t, "question", d.take(userMessage{kind: link.KindTimed}, parttest.Ann, 1, arrival{}), outcomeFull)
		assert.Equal(t, "message", d.take(userMessage{kind: link.KindPayload}, parttest.Ann, 2, arrival{}), outcomeTaken)
	})
}

func TestMalformedAnswersAreRefused(t *testing.T) {
	for _, b := range [][]byte{nil, {answerRefused + 1}} {
		_, err := readAnswer(parttest.Ann, b)
		assert.WantError(t, fmt.Sprint(b), err, link.ErrMessage)
	}
}
