package leader

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// moveAway puts a member at some distance from all others.
func (m *member) moveAway(latency time.Duration) {
	m.world.network.Change(func(c *simnet.Conditions) { c.ZoneLatency = latency })
	m.world.network.Host(m.at).SetZone("far")
}

// takeTurns ends the turns of some holders of the lease "job", and returns the members that follow.
func (w *world) takeTurns(turns int) string {
	w.t.Helper()
	var names []string
	for range turns {
		holder := w.judge.holder("job")
		holder.resign()
		w.wantTakeover(time.Second, holder)
		names = append(names, w.judge.holder("job").member.name)
		time.Sleep(2 * time.Second)
	}
	return strings.Join(names, " ")
}

// lineUp lets members contend for the lease "job", each half a second after the other.
func (w *world) lineUp(names ...string) {
	for _, name := range names {
		w.named(name).contend("job")
		time.Sleep(time.Second / 2)
	}
}

// Rule G19.
func TestTwoCrashingContendersDoNotStarveADistantThird(t *testing.T) {
	t.Parallel()
	for _, latency := range long.Pick([]time.Duration{40 * time.Millisecond}, []time.Duration{40 * time.Millisecond, 120 * time.Millisecond}) {
		inGroup(t, 4, []string{"a"}, func(t *testing.T, w *world) {
			w.named("d").moveAway(latency)
			w.lineUp("b", "c", "d")
			assert.Equal(t, "the holders", w.takeTurns(6), "c d b c d b")
		})
	}
}

// Rule G19.
func TestContendersKeepTheirPlacesThroughAnElection(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 7, abc, func(t *testing.T, w *world) {
		w.named("e").moveAway(40 * time.Millisecond)
		w.lineUp("d", "e", "f", "g")
		w.leader().kill()
		time.Sleep(4 * time.Second)
		assert.Equal(t, "the holders", w.takeTurns(3), "e f g")
	})
}

// Rule G19.
func TestAContenderKeepsItsPlaceFromCallToCall(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]func(context.Context, *Group) error{
		"Acquire": func(ctx context.Context, g *Group) error {
			_, err := g.Acquire(ctx, "job", "patient")
			return err
		},
		"a request that neither withdraws nor says how long it has waited": func(ctx context.Context, g *Group) error {
			r := wire.Request{Op: wire.OpAcquire, Lease: "job", Holder: "patient", TTL: wire.MinTTL}
			_, err := g.client.acquire(ctx, r, takeIt, func(answer) {})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, 4, []string{"a"}, func(t *testing.T, w *world) {
				d := w.named("d")
				d.moveAway(40 * time.Millisecond)
				waitFor := func(most time.Duration) error {
					ctx, cancel := context.WithTimeout(t.Context(), most)
					defer cancel()
					return wait(ctx, d.group)
				}
				w.lineUp("b")
				assert.WantError(t, "the first call", waitFor(time.Second), ErrHeld)
				w.lineUp("c")
				assert.WantError(t, "the second call", waitFor(2*wire.WaitGap), ErrHeld)
				time.AfterFunc(time.Second, w.judge.holder("job").resign)
				assert.Must(t, waitFor(2*time.Second))
			})
		})
	}
}

func TestAHolderThatReturnsUnderItsNameGoesLast(t *testing.T) {
	t.Parallel()
	inGroup(t, 3, []string{"a"}, func(t *testing.T, w *world) {
		group := w.named("a").group
		waitFor := func(most time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), most)
			defer cancel()
			_, err := group.Acquire(ctx, "job", "same")
			return err
		}
		w.lineUp("b")
		assert.WantError(t, "the first call", waitFor(time.Second), ErrHeld)
		w.lineUp("c")
		time.AfterFunc(time.Second/2, w.judge.holder("job").resign)
		assert.Must(t, waitFor(time.Second))
		_, err := group.TryAcquireFor(t.Context(), "job", "same", wire.MaxTTL)
		assert.WantError(t, "a renewal beside a waiter", err, nil)
		assert.Must(t, group.Release(t.Context(), "job", "same"))
		assert.WantError(t, "the call after its turn", waitFor(time.Second), ErrHeld)
	})
}

// Rule G19.
func TestDeadWaitersDelayOneTakeoverByLessThanASecond(t *testing.T) {
	t.Parallel()
	inGroup(t, 7, []string{"a"}, func(t *testing.T, w *world) {
		w.named("f").moveAway(40 * time.Millisecond)
		w.lineUp("b", "c", "d", "e", "f", "g")
		for _, name := range []string{"c", "d", "e"} {
			w.named(name).kill()
		}
		assert.Equal(t, "the next holder", w.takeTurns(1), "f")
		holder := w.judge.holder("job")
		holder.resign()
		w.wantTakeover(150*time.Millisecond, holder)
	})
}

// Rule G19.
func TestTryAcquireGetsAFreeLeaseUnlessSomebodyWaits(t *testing.T) {
	t.Parallel()
	const atOnce = 10 * time.Millisecond
	for name, c := range map[string]struct {
		leave  func(m *member, cancel func())
		want   error
		within time.Duration
	}{
		"the waiter waits":        {func(*member, func()) {}, ErrHeld, time.Second / 2},
		"the waiter has given up": {func(_ *member, cancel func()) { cancel() }, nil, atOnce},
		"the waiter has closed":   {func(m *member, _ func()) { m.stop() }, nil, time.Second},
		"the waiter has died":     {func(m *member, _ func()) { m.kill() }, nil, time.Second},
	} {
		for method, wait := range map[string]func(context.Context, *Group){
			"Acquire": func(ctx context.Context, g *Group) { g.Acquire(ctx, "job", "waiter") },
			"Lead": func(ctx context.Context, g *Group) {
				g.Lead(ctx, "job", func(ctx context.Context, _ *Lease) error { return await(ctx, nil) })
			},
		} {
			t.Run(fmt.Sprint(name, " in ", method), func(t *testing.T) {
				inGroup(t, 2, []string{"a"}, func(t *testing.T, w *world) {
					group, b := w.named("a").group, w.named("b")
					b.moveAway(40 * time.Millisecond)
					_, err := group.TryAcquire(t.Context(), "job", "first")
					assert.Must(t, err)
					ctx, cancel := context.WithCancel(b.ctx)
					defer cancel()
					waiter := b.group
					b.tasks.Go(func() { wait(ctx, waiter) })
					time.Sleep(time.Second)
					c.leave(b, cancel)
					time.Sleep(time.Second / 2)

					assert.Must(t, group.Release(t.Context(), "job", "first"))
					began := time.Now()
					_, err = group.TryAcquire(t.Context(), "job", "next")
					assert.WantError(t, "TryAcquire", err, c.want)
					assert.AtMost(t, "its time", time.Since(began), c.within)
				})
			})
		}
	}
}
