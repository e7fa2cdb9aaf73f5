package leader

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestALeaderWithoutAMajorityConfirmsNoRelease(t *testing.T) {
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		leader := w.leader()
		leader.side.Store(1) // from now on it cannot know which leases the others grant
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.WantError(t, "Release", leader.group.Release(ctx, "job", "one"), ErrUnavailable)
	})
}

func TestAWaitThatEndsDoesNotRepeatAnOutdatedRefusal(t *testing.T) {
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		leader, d := w.leader(), w.named("d")
		_, err := leader.group.TryAcquire(t.Context(), "job", "one")
		assert.Must(t, err)
		// Only the path to the leader fails, so gossip still shows every member as alive.
		isCut := func(from, to netip.AddrPort) bool {
			return from == leader.at && to == d.at || from == d.at && to == leader.at
		}
		time.AfterFunc(time.Second, func() { w.network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut }) })
		ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
		defer cancel()
		_, err = d.group.Acquire(ctx, "job", "two")
		wantText(t, err, ErrUnavailable, "does not answer")
		assert.Equal(t, "the error claims a holder", errors.Is(err, ErrHeld), false)
	})
}

func TestALostLeaseIsReleasedWhenTheMajorityReturns(t *testing.T) {
	inWorld(t, 3, abc, func(t *testing.T, w *world) {
		for _, m := range w.members {
			m.cfg.TTL = 30 * time.Second
		}
		w.open()
		leader, follower := w.leader(), w.follower()
		tenure := w.hold(leader)
		w.within(10*time.Second, "a renewal is due", func() bool { return tenure.remaining() < 21200*time.Millisecond })
		for i, m := range w.members {
			m.side.Store(int32(i))
		}
		time.Sleep(40 * time.Second)
		follower.side.Store(leader.side.Load()) // this commits the renewal that was left in the leader's log
		w.wantTakeover(10*time.Second, tenure)
	})
}

func TestAPingThatIsCutShortDoesNotMakeAVoterUnreachable(t *testing.T) {
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		w.named("b").kill()
		w.named("c").kill()
		w.named("d").wantProblem(ProblemNoMajority, "b, c")
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond) // half of a round trip
		defer cancel()
		status, err := w.named("d").group.Status(ctx)
		assert.WantError(t, "Status", err, ErrUnavailable)
		assert.Equal(t, "the voters", len(status.Voters), 3)
		for _, v := range status.Voters {
			assert.Equal(t, v.Name+" is reachable", v.Reachable, v.Name == "a")
		}
	})
}
