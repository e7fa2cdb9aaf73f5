package delivery_test

import (
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/simnet"
)

var busy = load{rate: 1000, lasts: time.Second, timeout: 2 * time.Second}

func TestOnlyBusyNeighboursShareAPipe(t *testing.T) {
	for name, test := range map[string]struct {
		prepare     func(*world)
		rate, pipes int
	}{
		"busy":         {func(*world) {}, 1000, 1},
		"quiet":        {func(*world) {}, 100, 0},
		"without room": {func(w *world) { w.service(2).RefusePipes() }, 1000, 0},
		"distant": {func(w *world) {
			w.network.Change(func(c *simnet.Conditions) { c.Latency = 20 * time.Millisecond })
			time.Sleep(time.Minute)
			w.runWhole(load{rate: 1, lasts: 25 * time.Second, timeout: time.Second})
		}, 1000, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, 3, func(w *world) {
				test.prepare(w)
				w.runWhole(load{rate: test.rate, lasts: time.Second, timeout: time.Second})
				assert.Equal(w.t, "pipes", w.service(1).DialledPipes(), test.pipes)
				time.Sleep(30 * time.Second)
				assert.Equal(w.t, "idle pipes", w.service(1).DialledPipes(), 0)
			})
		})
	}
}

func TestLossDelaysOnlyTheCallsThatItHits(t *testing.T) {
	for _, l := range []load{{rate: 2000}, {rate: 500, size: 4000, answer: 4000}} {
		inWorld(t, 3, func(w *world) {
			w.network.Change(func(c *simnet.Conditions) { c.DatagramLoss, c.SegmentLoss = 0.01, 0.01 })
			l.lasts, l.timeout = 4*time.Second, 10*time.Second
			assert.AtMost(w.t, "the time of three in four calls", w.runWhole(l).percentile(75), 5*time.Millisecond)
		})
	}
}

func TestSmallCallsPassLargeOnesOnANarrowLink(t *testing.T) {
	for _, large := range []load{{rate: 25, size: 60_000}, {rate: 100, size: 15_000}, {rate: 100, answer: 15_000}} {
		inWorld(t, 3, func(w *world) {
			for i := range w.nodes {
				w.host(i).Limit(simnet.Resources{Rate: 10_000 * simnet.Kilobit, Backlog: 5 * time.Millisecond})
			}
			large.lasts, large.timeout = 4*time.Second, 10*time.Second
			var loads sync.WaitGroup
			loads.Go(func() { assert.Equal(w.t, "large calls that fail", len(w.run(large).errors), 0) })
			r := w.run(load{rate: 400, lasts: large.lasts, timeout: time.Second / 2})
			loads.Wait()
			assert.Equal(w.t, "small calls that fail", len(r.errors), 0)
		})
	}
}

func TestCallsSurviveResetsOfTheirPipe(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		go func() {
			for range 3 {
				time.Sleep(1100 * time.Millisecond)
				w.network.ResetConnections()
			}
		}()
		w.runWhole(load{rate: 1000, answer: 3000, handler: 30 * time.Millisecond, lasts: 4 * time.Second, timeout: time.Second})
	})
}

func TestPipeEndsWithItsKey(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.runWhole(busy)
		assert.Must(w.t, w.nodes[2].ReloadKeys(selkie.NewKey()))
		r := w.run(load{rate: 1000, lasts: time.Second / 10, timeout: time.Second})
		assert.Equal(w.t, "calls that succeed with the revoked key", len(r.times), 0)
	})
}

// The caller is cut off while its answers are on their way, so no receipt comes.
func TestAnswersOfSilentCallersAreLimitedAndForgotten(t *testing.T) {
	const calls = 200
	for _, size := range []int{100, 500_000} {
		inWorld(t, 3, func(w *world) {
			time.AfterFunc(time.Second, w.host(1).PowerOff)
			w.run(load{rate: calls, answer: size, handler: time.Second, lasts: time.Second, timeout: 2 * time.Second})
			kept := w.service(2).AnswerBytes()
			assert.AtMost(w.t, "the bytes of kept answers", kept, delivery.MaxOwedBytes)
			assert.Equal(w.t, "most answers are kept", kept > min(calls*size, delivery.MaxOwedBytes)/2, true)
			time.Sleep(delivery.AnswerLifetime + 2*time.Second)
			assert.Equal(w.t, "the bytes after a minute", w.service(2).AnswerBytes(), 0)
		})
	}
}

func TestCallsGoOnAfterEitherSideHasRestarted(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		for _, i := range []int{1, 2, 1} {
			w.runWhole(busy)
			w.restart(i)
			time.Sleep(5 * time.Second)
		}
		w.runWhole(busy)
	})
}
