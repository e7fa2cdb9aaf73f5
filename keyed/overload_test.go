package keyed_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
)

// slowAdd returns an operation that is not pure, and takes some time.
func slowAdd(d time.Duration) keyed.Op[int, int, int] {
	return keyed.Op[int, int, int]{Name: "slow add", Func: func(e *keyed.Entry[int], n int) (int, error) {
		time.Sleep(d)
		return add.Func(e, n)
	}}
}

// For three seconds, the key gets five times as many calls as it can run.
func TestOverloadedKeyGoesOnAnswering(t *testing.T) {
	long.Only(t)
	const duration, patience = 3 * time.Second, 500 * time.Millisecond
	for _, takes := range []time.Duration{10 * time.Millisecond, 300 * time.Millisecond} {
		op := slowAdd(takes)
		run(t, 2, func(t *testing.T, c *cluster) {
			capacity := int(duration / takes)
			var answered atomic.Int64
			var calls sync.WaitGroup
			for i := range 5 * capacity {
				calls.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), patience)
					defer cancel()
					if _, err := c.Members()[i%2].Program().Do(ctx, op, "hot", 1); err == nil {
						answered.Add(1)
					}
				})
				time.Sleep(takes / 5)
			}
			calls.Wait()
			assert.AtMost(t, "the calls that are answered at least", capacity*7/10, int(answered.Load()))
		}, withOps(op))
	}
}

func TestBusyKeyStarvesNoCaller(t *testing.T) {
	op := slowAdd(10 * time.Millisecond)
	run(t, 1, func(t *testing.T, c *cluster) {
		each(500, func(int) { // A hundred calls wait at a time, each for a second.
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if _, err := c.Members()[0].Program().Do(ctx, op, "hot", 1); err != nil {
				t.Error(err)
			}
		})
	}, withOps(op))
}

// Rule T5.
func TestRestartFailsNoSlowCall(t *testing.T) {
	long.Only(t)
	op := slowAdd(400 * time.Millisecond)
	run(t, 3, func(t *testing.T, c *cluster) {
		l := startLoad(t, c.Members()[0], op, time.Millisecond)
		c.Members()[1].Restart()
		awaitRest(c)
		l.stop(t)
		l.wantNoError(t)
	}, withOps(op))
}
