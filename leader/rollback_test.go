package leader

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// raisedLease is the lease whose holder raises its TTL after a voter was rolled back.
const raisedLease = "raised"

var holderTTLField = regexp.MustCompile(`"holder_ttl":\d+,`)

// rollBack restarts a voter with the snapshot that release 0.5 would have written, which lacks the
// TTLs of the holders.
func (m *member) rollBack() {
	t := m.world.t
	t.Helper()
	m.kill()
	defer m.start()
	s, err := store.Open(m.cfg.Dir, store.Disk{BeforeWrite: func() error { return nil }, NoSync: true})
	assert.Must(t, err)
	defer s.Close()
	snapshot, err := s.Log().Snapshot()
	assert.Must(t, err)
	snapshot = proto.CloneOf(snapshot)
	snapshot.Data = holderTTLField.ReplaceAll(snapshot.GetData(), nil)
	last, err := s.Log().LastIndex()
	assert.Must(t, err)
	var entries []*pb.Entry
	if first := snapshot.GetMetadata().GetIndex() + 1; first <= last {
		entries, err = s.Log().Entries(first, last+1, math.MaxUint64)
		assert.Must(t, err)
	}
	// The disk takes the snapshot. Only the copy in memory refuses it, as one that it has already.
	if err := s.Save(raft.Ready{Snapshot: snapshot, Entries: entries}); !errors.Is(err, raft.ErrSnapOutOfDate) {
		assert.Must(t, err)
	}
}

// forceSnapshots writes so many entries that each voter compacts its log.
func (w *world) forceSnapshots(through *member) {
	for i := range 150 {
		ctx, cancel := context.WithTimeout(through.ctx, time.Second)
		_ = through.group.Release(ctx, fmt.Sprint("nothing-", i), strings.Repeat("x", 100))
		cancel()
	}
	time.Sleep(time.Second)
}

// electByRestarts restarts Raft's leaders until a voter leads, and reports whether it does.
func (w *world) electByRestarts(wanted *member) bool {
	for range 20 {
		time.Sleep(3 * time.Second)
		switch leader := w.leader(); leader {
		case wanted:
			return true
		case nil:
		default:
			leader.kill()
			time.Sleep(2 * time.Second)
			leader.start()
		}
	}
	return false
}

// acquireRepeatedly renews a lease as a client of the API does, with the TTL that ttl has at the
// time, until the context ends.
func (m *member) acquireRepeatedly(ctx context.Context, lease string, ttl *atomic.Int64) {
	group, clock := m.group, m.group.client.machine
	holder := WithSecret(m.name, fmt.Sprint(time.Now().UnixNano()))
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(m.ctx, cancel)
	m.tasks.Go(func() {
		var token uint64
		var deadline *atomic.Pointer[time.Time]
		for sleep(ctx, 300*time.Millisecond, nil) {
			sent := clock.now()
			grant, err := group.TryAcquireFor(ctx, lease, holder, time.Duration(ttl.Load()))
			if err != nil {
				continue
			}
			if grant.Token == token {
				deadline.Store(new(sent.Add(grant.ValidFor)))
				continue
			}
			own := new(atomic.Pointer[time.Time])
			own.Store(new(sent.Add(grant.ValidFor)))
			token = grant.Token
			deadline = own
			remaining := func() time.Duration { return own.Load().Sub(clock.now()) }
			if remaining() > 0 {
				m.world.judge.begin(lease, &tenure{member: m, token: token, remaining: remaining})
			}
		}
	})
}

// raiseTTLAfterRollback lets a holder raise its TTL under a leader that was rolled back and
// upgraded again. Then both fail, and a standby takes the lease. It reports whether the leader was
// the one that was rolled back. The judge finds an overlap.
func (w *world) raiseTTLAfterRollback(raised time.Duration) bool {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	rolledBack := w.leader()
	others := slices.DeleteFunc(slices.Clone(w.members), func(m *member) bool { return m == rolledBack })
	holder, standby := others[len(others)-1], others[len(others)-2]
	var ttl atomic.Int64
	ttl.Store(int64(8 * time.Second))
	holder.acquireRepeatedly(ctx, raisedLease, &ttl)
	time.Sleep(time.Second)
	w.forceSnapshots(holder)
	rolledBack.rollBack()
	isLeading := w.electByRestarts(rolledBack)

	time.Sleep(time.Second) // The new leader logs the first renewal.
	ttl.Store(int64(raised))
	time.Sleep(time.Second)
	standby.acquireRepeatedly(ctx, raisedLease, &ttl)
	holder.side.Store(1)
	rolledBack.kill()
	time.Sleep(raised + 5*time.Second)
	w.heal()
	rolledBack.start()
	return isLeading
}

// Rule G17.
func TestALeaderPromisesOnlyATTLThatIsInTheLog(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		for !w.raiseTTLAfterRollback(wire.MaxTTL) {
			time.Sleep(time.Minute)
		}
		assert.Equal(t, "the standby has had the lease", w.judge.grants(raisedLease) >= 2, true)
	})
}

func TestRenewalsByAcquisitionWriteOnlyForALongerTTL(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		var ttl atomic.Int64
		writesWith := func(d time.Duration) int {
			before := w.follower().group.Stats().Syncs
			ttl.Store(int64(d))
			time.Sleep(3 * time.Second)
			return int(w.follower().group.Stats().Syncs - before)
		}
		w.named("d").acquireRepeatedly(t.Context(), "job", &ttl)
		assert.Equal(t, "the writes for the grant", writesWith(8*time.Second), 1)
		assert.Equal(t, "the writes for the same TTL", writesWith(8*time.Second), 0)
		assert.Equal(t, "the writes for a shorter TTL", writesWith(5*time.Second), 0)
		assert.Equal(t, "the writes for the first TTL", writesWith(8*time.Second), 0)
		assert.Equal(t, "the writes for a longer TTL", writesWith(20*time.Second), 1)
	})
}
