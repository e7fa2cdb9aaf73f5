package leader

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// renewEvery renews a lease as the reference says, and counts how often its validity runs out.
func (m *member) renewEvery(lease string, lost *atomic.Int32) {
	ctx, group := m.ctx, m.group
	m.tasks.Go(func() {
		for until := time.Now().Add(time.Minute); ctx.Err() == nil; {
			sent := time.Now()
			grant, err := group.TryAcquire(ctx, lease, "program")
			if time.Now().After(until) {
				lost.Add(1)
			}
			if err == nil {
				until = sent.Add(grant.ValidFor)
			}
			sleep(ctx, 500*time.Millisecond-time.Since(sent), nil)
		}
	})
}

func TestHoldersInOtherProcessesShareTheirRenewals(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		var lost atomic.Int32
		for i := range 200 {
			w.named("d").renewEvery(fmt.Sprint("shard", i), &lost)
			time.Sleep(7 * time.Millisecond)
		}
		time.Sleep(2 * time.Second)
		before, sent := w.leader().group.Stats().Syncs, w.leader().node.Stats().BytesSent
		time.Sleep(5 * time.Second)
		assert.AtMost(t, "the writes in five seconds", int(w.leader().group.Stats().Syncs-before), 0)
		assert.AtMost(t, "the bytes that the leader sends meanwhile", int(w.leader().node.Stats().BytesSent-sent), 40_000)
		for _, name := range abc {
			w.named(name).slow.Store(int64(300 * time.Millisecond))
		}
		time.Sleep(5 * time.Second)
		assert.Equal(t, "the leases that ran out", lost.Load(), 0)
		assert.Equal(t, "the leases", w.leader().group.Stats().Leases, 200)
	})
}

func TestRenewalsInALoopDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		for range 10 {
			began := time.Now()
			for i := range 20 {
				_, err := w.named("d").group.TryAcquire(t.Context(), fmt.Sprint("shard", i), "program")
				assert.Must(t, err)
			}
			assert.AtMost(t, "the time of a round", time.Since(began), time.Second)
			time.Sleep(500*time.Millisecond - time.Since(began))
		}
	})
}

func TestManyQuestionsShareOneStatus(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		w.hold(w.named("a"))
		d, began := w.named("d"), time.Now()
		sent := d.node.Stats().BytesSent
		var asking sync.WaitGroup
		for range 1000 {
			asking.Go(func() {
				status, err := d.group.Status(t.Context())
				assert.WantError(t, "Status", err, nil)
				assert.Equal(t, "the holders", len(status.Holders), 1)
			})
		}
		asking.Wait()
		assert.AtMost(t, "the time", time.Since(began), 20*time.Millisecond)
		assert.AtMost(t, "the bytes", int(d.node.Stats().BytesSent-sent), 2000)
	})
}
