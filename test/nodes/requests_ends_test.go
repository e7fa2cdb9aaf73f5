package nodes

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func atOnce(count int, call func() error) error {
	failed := make([]error, count)
	var all sync.WaitGroup
	for i := range failed {
		all.Go(func() { failed[i] = call() })
	}
	all.Wait()
	return errors.Join(failed...)
}

func TestAcceptedAnswersArriveBeforeLeaveReturns(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		left, answered := make(chan error, 1), 0
		nodetest.Receive(b, func(m selkie.Message) {
			_ = m.Respond(make([]byte, 1<<20))
			if answered++; answered == 80 {
				left <- errors.Join(b.Leave(t.Context()), b.Close())
			}
		})
		assert.Must(t, atOnce(80, func() error { return nodetest.AskWithin(time.Minute, a, b, nil) }))
		assert.Must(t, <-left)
	})
}

func TestAbandonedRequestsAreSkipped(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		var served atomic.Int32
		nodetest.Receive(b, func(m selkie.Message) {
			served.Add(1)
			deadline, _ := m.Deadline()
			assert.Equal(t, "time left", time.Until(deadline).Round(time.Second), time.Second)
			time.Sleep(5 * time.Second)
		})
		assert.WantError(t, "expired", atOnce(9, func() error { return nodetest.AskWithin(time.Second, a, b, nil) }), context.DeadlineExceeded)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := a.Request(ctx, b.Self().ID, nil)
		assert.WantError(t, "cancelled", err, context.Canceled)
		time.Sleep(time.Minute)
		assert.Equal(t, "served", served.Load(), 1)
	})
}

func TestCallersLearnOfAHandlerThatGaveUp(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		go b.Receive(t.Context())(func(m selkie.Message) bool { return m.Respond(make([]byte, 2<<20)) == nil })
		for _, why := range []string{"too large", "Receive ended"} {
			refused := nodetest.IsRefusal(nodetest.AskWithin(time.Second, a, b, nil))
			assert.Equal(t, why, refused, true)
		}
		assert.WantError(t, "Send", a.Send(t.Context(), b.Self().ID, nil), errors.ErrUnsupported)
	})
}

func TestLargeRequestsShareAStream(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		nodetest.Receive(b, nodetest.Echo)
		before := a.Stats().Streams
		for range 10 {
			assert.Must(t, nodetest.AskWithin(time.Second, a, b, make([]byte, 5000)))
		}
		assert.Equal(t, "streams", a.Stats().Streams-before, 1)
	})
}

func TestFigureOverloadedHandler(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		a, b := nodetest.Pair(t, network)
		const work = 10 * time.Millisecond
		nodetest.Receive(b, func(m selkie.Message) { time.Sleep(work); nodetest.Echo(m) })
		var answered atomic.Int64
		var all sync.WaitGroup
		began := time.Now()
		for range 120 * scaled(15, 60) {
			all.Go(func() {
				if nodetest.AskWithin(time.Second/2, a, b, nil) == nil {
					answered.Add(1)
				}
			})
			time.Sleep(time.Second / 120)
		}
		all.Wait()
		percent := 100 * answered.Load() / int64(time.Since(began)/work)
		t.Logf("%d %% of the capacity succeeded", percent)
		assert.Equal(t, "at least 80 %", percent >= 80, true)
		time.Sleep(time.Second)
	})
}
