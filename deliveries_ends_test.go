package selkie

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

func askWithin(most time.Duration, from, to *Node, question []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), most)
	defer cancel()
	_, err := from.Request(ctx, to.Self().ID, question)
	return err
}

func withPair(t *testing.T, test func(t *testing.T, a, b *Node)) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		a, b := pair(t, network)
		test(t, a, b)
	})
}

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
	withPair(t, func(t *testing.T, a, b *Node) {
		left, answered := make(chan error, 1), 0
		receive(b, func(m Message) {
			_ = m.Respond(make([]byte, 1<<20))
			if answered++; answered == 80 {
				left <- errors.Join(b.Leave(t.Context()), b.Close())
			}
		})
		assert.Must(t, atOnce(80, func() error { return askWithin(time.Minute, a, b, nil) }))
		assert.Must(t, <-left)
	})
}

func TestAbandonedRequestsAreSkipped(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *Node) {
		var served atomic.Int32
		receive(b, func(m Message) {
			served.Add(1)
			deadline, _ := m.Deadline()
			assert.Equal(t, "time left", time.Until(deadline).Round(time.Second), time.Second)
			time.Sleep(5 * time.Second)
		})
		assert.WantError(t, "expired", atOnce(9, func() error { return askWithin(time.Second, a, b, nil) }), context.DeadlineExceeded)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := a.Request(ctx, b.Self().ID, nil)
		assert.WantError(t, "cancelled", err, context.Canceled)
		time.Sleep(time.Minute)
		assert.Equal(t, "served", served.Load(), 1)
	})
}

func TestCallersLearnOfAHandlerThatGaveUp(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *Node) {
		go b.Receive(t.Context())(func(m Message) bool { return m.Respond(make([]byte, 2<<20)) == nil })
		for _, why := range []string{"too large", "Receive ended"} {
			refused := isRefusal(askWithin(time.Second, a, b, nil))
			assert.Equal(t, why, refused, true)
		}
		assert.WantError(t, "Send", a.Send(t.Context(), b.Self().ID, nil), errors.ErrUnsupported)
	})
}

func TestLargeRequestsShareAStream(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *Node) {
		receive(b, echo)
		before := a.Stats().Streams
		for range 10 {
			assert.Must(t, askWithin(time.Second, a, b, make([]byte, 5000)))
		}
		assert.Equal(t, "streams", a.Stats().Streams-before, 1)
	})
}

func TestFigureOverloadedHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		a, b := pair(t, network)
		const work = 10 * time.Millisecond
		receive(b, func(m Message) { time.Sleep(work); echo(m) })
		var answered atomic.Int64
		var all sync.WaitGroup
		began := time.Now()
		for range 120 * scaled(15, 60) {
			all.Go(func() {
				if askWithin(time.Second/2, a, b, nil) == nil {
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

func TestRequestThatExpiresBeforeTheFeaturesAreKnownIsNotSent(t *testing.T) {
	onLAN(t, 4, func(t *testing.T, _ *mem.Network, nodes []*Node) {
		got := countMessages(nodes[2])
		forgetFeatures(nodes[1])
		assert.WantError(t, "Request", askWithin(time.Millisecond, nodes[1], nodes[2], nil), context.DeadlineExceeded)
		time.Sleep(time.Second)
		assert.Equal(t, "served", got.Load(), 0)
	})
}

// isRefusal reports whether an error says that a member has refused a message.
func isRefusal(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "selkie: refused by ")
}
