package selkie

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestOnlyASlowAnswerHasToBeFetched(t *testing.T) {
	const fetching = time.Millisecond // the datagram that announces it
	for work, extra := range map[time.Duration]time.Duration{0: 0, delivery.QuickAnswerTime - 1: 0, delivery.QuickAnswerTime: fetching, delivery.QuickAnswerTime + 1: fetching, time.Second: fetching} {
		withPair(t, func(t *testing.T, a, b *Node) {
			receive(b, func(m Message) { time.Sleep(work); echo(m) })
			question := bytes.Repeat([]byte("question"), 5000)
			for round := range 3 {
				began := time.Now()
				answer, err := a.Request(t.Context(), b.Self().ID, question)
				assert.Must(t, err)
				assert.Equal(t, "the answer is the question", bytes.Equal(answer, question), true)
				if took := time.Since(began); round > 0 && took > work+extra {
					t.Errorf("a handler that takes %v answers after %v", work, took)
				}
			}
			time.Sleep(time.Second / 10)
			assert.Must(t, part[*loop.Loop](b).DoErr(part[*delivery.Service](b).Check))
			assert.Must(t, part[*loop.Loop](b).Do(func() { assert.Equal(t, "bytes kept after the receipts", part[*delivery.Service](b).AnswerBytes(), 0) }))
		})
	}
}

// TestForgottenRequestsFail, and do not reach their owner again.
func TestForgottenRequestsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t, mem.NewNetwork())
		received := 0
		receive(b, func(Message) {
			received++
			_ = part[*loop.Loop](b).Do(func() { part[*delivery.Service](b).ForgetOldestRequest() })
		})
		_, err := a.Request(t.Context(), b.Self().ID, nil)
		if !isRefusal(err) || received != 1 {
			t.Errorf("%v, received %d times", err, received)
		}
	})
}

func TestTurnDropsOldAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, mem.NewNetwork(), parttest.Addr(0))
		service := part[*delivery.Service](n)
		in(t, n, func() { service.KeepAnswer([]byte("a")) })
		time.Sleep(delivery.AnswerLifetime)
		synctest.Wait()
		in(t, n, func() { assert.Equal(t, "bytes of answers", service.AnswerBytes(), 0) })
	})
}

func TestAnswerAfterTheHandoverIsNotPromised(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *Node) {
		responded := make(chan error, 1)
		receive(b, func(m Message) {
			in(t, b, func() { part[*identity.Self](b).BeginLeave() }) // as between the two steps of Leave
			responded <- errors.Join(part[*delivery.Service](b).HandOver(t.Context()), m.Respond(nil))
		})
		_ = askWithin(time.Minute, a, b, nil)
		assert.WantError(t, "Respond", <-responded, swim.ErrLeft)
	})
}
