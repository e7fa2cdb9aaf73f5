package delivery_test

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestOnlyASlowAnswerHasToBeFetched(t *testing.T) {
	const roundTrip = 2 * time.Millisecond
	const fetching = roundTrip // A datagram announces the answer, and the caller asks for it.
	for work, extra := range map[time.Duration]time.Duration{0: 0, delivery.QuickAnswerTime - 1: 0, delivery.QuickAnswerTime: fetching, delivery.QuickAnswerTime + 1: fetching, time.Second: fetching} {
		nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
			nodetest.Receive(b, func(m selkie.Message) { time.Sleep(work); nodetest.Echo(m) })
			question := bytes.Repeat([]byte("question"), 1500) // It fits into the first window of a stream.
			for round := range 3 {
				began := time.Now()
				answer, err := a.Request(t.Context(), b.Self().ID, question)
				assert.Must(t, err)
				assert.Equal(t, "the answer is the question", bytes.Equal(answer, question), true)
				if took := time.Since(began); round > 0 && took > roundTrip+work+extra {
					t.Errorf("a handler that takes %v answers after %v", work, took)
				}
			}
			time.Sleep(time.Second / 10)
			assert.Must(t, nodetest.Part[*loop.Loop](b).DoErr(nodetest.Part[*delivery.Service](b).Check))
			assert.Must(t, nodetest.Part[*loop.Loop](b).Do(func() {
				assert.Equal(t, "bytes kept after the receipts", nodetest.Part[*delivery.Service](b).AnswerBytes(), 0)
			}))
		})
	}
}

// TestForgottenRequestsFail, and do not reach their owner again.
func TestForgottenRequestsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, mem.NewNetwork())
		received := 0
		nodetest.Receive(b, func(selkie.Message) {
			received++
			nodetest.Part[*delivery.Service](b).ForgetRequests()
		})
		_, err := a.Request(t.Context(), b.Self().ID, nil)
		if !nodetest.IsRefusal(err) || received != 1 {
			t.Errorf("%v, received %d times", err, received)
		}
	})
}

func TestAnswerAfterTheHandoverIsNotPromised(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		responded := make(chan error, 1)
		nodetest.Receive(b, func(m selkie.Message) {
			nodetest.OnLoop(t, b, func() { nodetest.Part[*identity.Self](b).BeginLeave() }) // as between the two steps of Leave
			responded <- errors.Join(nodetest.Part[*delivery.Service](b).HandOver(t.Context()), m.Respond(nil))
		})
		_ = nodetest.AskWithin(time.Minute, a, b, nil)
		assert.WantError(t, "Respond", <-responded, swim.ErrLeft)
	})
}
