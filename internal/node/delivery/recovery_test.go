package delivery_test

import (
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A stream to the relay may stall for much longer, because its progress cannot be seen.
func TestLargeCallsLeaveARelayThatFails(t *testing.T) {
	long.Only(t)
	inWorld(t, 4, func(w *world) {
		for _, useless := range []int{0, 3} {
			w.cut(both, func(from, to int) bool { return between(from, to) || from+to == useless+1 && from*to == useless })
			w.runWhole(load{rate: 10, size: 200_000, lasts: 3 * time.Second, timeout: 10 * time.Second})
		}
	})
}

func TestCallsDoNotWaitForAFailedRelayOnceTheCutEnds(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.cut(both, between)
		w.runWhole(load{rate: 100, lasts: 3 * time.Second, timeout: 2 * time.Second})
		w.cut(both, func(from, to int) bool { return from*to == 0 })
		w.runWhole(load{rate: 100, lasts: time.Second, timeout: time.Second})
	})
}

func TestCallBackNeedsNoSearchForTheRelay(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		nodetest.Receive(w.nodes[1], nodetest.Echo)
		w.cut(both, between)
		w.runWhole(load{rate: 10, lasts: time.Second, timeout: 2 * time.Second})
		assert.Must(w.t, nodetest.AskWithin(100*time.Millisecond, w.nodes[2], w.nodes[1], nil))
	})
}

func TestReceiptsArriveWithoutDatagramsAndWithoutAPipe(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 3, func(w *world) {
		w.service(2).RefusePipes()
		w.cut(simnet.UDP, between)
		time.Sleep(10 * time.Second)
		w.runWhole(load{rate: 100, size: 2000, answer: 200_000, lasts: 4 * time.Second, timeout: 2 * time.Second})
	})
}

// The messages arrive faster than the receiver takes them, and are more than its inbox holds.
func TestBurstInAPipeWaitsForAQuickReceiver(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.runWhole(busy)
		began := time.Now()
		w.wantNoErrors("messages", w.runBurst(burst{calls: 6000, areMessages: true, work: time.Microsecond, timeout: time.Minute}))
		assert.AtMost(w.t, "the time", time.Since(began), 300*time.Millisecond)
	})
}

func TestSmallAnswersPassABurstOfLargeOnesInAPipe(t *testing.T) {
	long.Only(t)
	inWorld(t, 3, func(w *world) {
		for i := range w.nodes {
			w.host(i).Limit(simnet.Resources{Rate: 100_000 * simnet.Kilobit, Backlog: 2 * time.Millisecond})
		}
		var bursts sync.WaitGroup
		defer bursts.Wait()
		bursts.Go(func() {
			for range 3 {
				time.Sleep(time.Second / 2)
				w.run(load{rate: 5000, answer: 15_000, lasts: 20 * time.Millisecond, timeout: 10 * time.Second})
			}
		})
		r := w.runWhole(load{rate: 400, lasts: 2 * time.Second, timeout: time.Second})
		assert.AtMost(w.t, "the longest time", r.percentile(100), 30*time.Millisecond)
	})
}
