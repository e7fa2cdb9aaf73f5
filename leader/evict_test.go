package leader

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

func TestAnEvictedHolderStopsBeforeTheNextBegins(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, evict := range map[string]func(context.Context, *Group, Holder) error{
		"Evict": func(ctx context.Context, g *Group, shown Holder) error {
			evicted, err := g.Evict(ctx, "job")
			assert.Equal(t, "the evicted holder", evicted, shown)
			return err
		},
		"Release with the name in the status": func(ctx context.Context, g *Group, shown Holder) error {
			return g.Release(ctx, "job", shown.Name)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, 5, abc, func(t *testing.T, w *world) {
				tenure, d := w.hold(w.leader()), w.named("d").group
				status, err := d.Status(t.Context())
				assert.Must(t, err)
				began := time.Now()
				assert.Must(t, evict(t.Context(), d, status.Holders[0]))
				assert.AtMost(t, "the time of the eviction", time.Since(began), 600*time.Millisecond)
				assert.Equal(t, "the old lease is valid", tenure.isValid(), false)
				w.wantTakeover(50*time.Millisecond, tenure)
			})
		})
	}
}

func TestLeadReportsAnEvictionAndLetsAnotherMemberGoFirst(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d := w.named("d")
		err := w.leader().group.Lead(t.Context(), "job", func(ctx context.Context, _ *Lease) error {
			d.contend("job")
			d.tasks.Go(func() { d.group.Evict(d.ctx, "job") })
			<-ctx.Done()
			assert.Equal(t, "the cause", context.Cause(ctx), ErrLost)
			return ctx.Err()
		})
		assert.WantError(t, "Lead", err, ErrLost)
		assert.WantError(t, "Lead", err, ErrEvicted)
		w.wantTakeover(0, nil)
	})
}

// The holder goes on for as long as its last grant allows, and the election makes the voters forget
// the eviction.
func TestAnEvictionWaitsForAHolderThatIgnoresIt(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, hasElection := range []bool{false, true} {
		inGroup(t, 5, abc, func(t *testing.T, w *world) {
			w.named("e").contendRemotely("job")
			time.Sleep(time.Second)
			tenure, began := w.judge.holder("job"), time.Now()
			w.named("d").contend("job")
			if hasElection {
				w.named("d").tasks.Go(func() {
					time.Sleep(20 * time.Millisecond)
					w.leader().stop()
				})
			}
			_, err := w.named("d").group.Evict(t.Context(), "job")
			assert.Must(t, err)
			assert.Equal(t, "the old lease is valid", tenure.isValid(), false)
			assert.AtMost(t, "the time of the eviction", time.Since(began), 5700*time.Millisecond)
		})
	}
}

func TestOnlyTheSecretRenewsOrReleasesALease(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d, holder := w.named("d").group, WithSecret("web-1", "right")
		grant, err := d.TryAcquire(t.Context(), "job", holder)
		assert.Must(t, err)
		for _, other := range []string{"web-1", WithSecret("web-1", "wrong")} {
			_, err = d.TryAcquire(t.Context(), "job", other)
			assert.Equal(t, "the error of "+other, err, ErrHeld)
		}
		assert.Must(t, d.Release(t.Context(), "job", WithSecret("web-1", "wrong")))
		renewed, err := d.TryAcquire(t.Context(), "job", holder)
		assert.Must(t, err)
		assert.Equal(t, "the renewal", renewed, grant)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.Must(t, d.Release(ctx, "job", "web-1"))
		_, err = d.TryAcquire(t.Context(), "job", holder)
		assert.WantError(t, "a renewal after the eviction", err, ErrEvicted)
		assert.WantError(t, "a renewal after the eviction", err, ErrHeld)
		_, err = d.TryAcquire(t.Context(), "job", "next")
		assert.Equal(t, "the error of a contender", err, ErrHeld)
		assert.Must(t, d.Release(t.Context(), "job", holder))
		_, err = d.TryAcquire(t.Context(), "job", "next")
		assert.Must(t, err)

		_, err = d.TryAcquire(t.Context(), "other", WithSecret(strings.Repeat("x", 101), "secret"))
		wantText(t, err, ErrInvalid, "1 to 100 bytes")
	})
}

func TestEvictTellsAFreeLeaseFromAnUnknownOne(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d := w.named("d")
		evicted, err := d.group.Evict(t.Context(), "job")
		assert.Must(t, err)
		assert.Equal(t, "the holder of a free lease", evicted, Holder{})
		d.side.Store(1)
		_, err = d.group.Evict(t.Context(), "job")
		assert.WantError(t, "Evict without a majority", err, ErrUnavailable)
		_, err = d.group.Evict(t.Context(), "a b")
		assert.Equal(t, "a wrong name is invalid", errors.Is(err, ErrInvalid), true)
	})
}
