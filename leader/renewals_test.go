package leader

import (
	"context"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// stallFollowers makes the next write of each voter but the leader take some time.
func (w *world) stallFollowers(d time.Duration) {
	for _, name := range abc {
		if m := w.named(name); m != w.leader() {
			m.stall.Store(int64(d))
		}
	}
}

func TestIdleLeasesCauseTwoWritesInAHorizon(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 4, abc, func(t *testing.T, w *world) {
		w.horizon = time.Minute
		w.open()
		tenure := w.hold(w.named("d"))
		w.named("a").contend("other")
		time.Sleep(time.Second)
		before := w.follower().group.Stats().Syncs
		time.Sleep(2*w.horizon + time.Second)
		assert.Equal(t, "the writes in two horizons", w.follower().group.Stats().Syncs-before, 4)
		w.wantHolder(tenure)
	})
}

func TestAJobOutlastsDisksThatStall(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("d"))
		for _, m := range w.members {
			m.slow.Store(int64(10 * time.Second))
		}
		time.Sleep(time.Minute)
		w.wantHolder(tenure)
	})
}

// The leader steps down a second or two after the cut. Until then it takes renewals, and must not
// answer them.
func TestADeposedLeaderRenewsNothing(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("d"))
		w.leader().side.Store(1)
		w.named("d").side.Store(1)
		time.Sleep(4 * time.Second)
		assert.Equal(t, "the lease is valid 0.8 TTL after the cut", tenure.isValid(), false)
		w.wantTakeover(3200*time.Millisecond, tenure)
	})
}

func TestANewLeaderOutwaitsTheRenewalsOfTheOldOne(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("d"))
		time.Sleep(10 * time.Second)
		w.named("d").side.Store(1)
		w.leader().kill()
		w.wantTakeover(7200*time.Millisecond, tenure) // The judge finds an overlap.
	})
}

func TestARenewalDoesNotOvertakeTheEndOfItsLease(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testing.T, *Group){
		"expiry": func(*testing.T, *Group) { time.Sleep(5150 * time.Millisecond) },
		"release": func(t *testing.T, g *Group) {
			go g.Release(t.Context(), "job", "one")
			time.Sleep(100 * time.Millisecond)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, 5, abc, func(t *testing.T, w *world) {
				d := w.named("d").group
				first, err := d.TryAcquire(t.Context(), "job", "one")
				assert.Must(t, err)
				time.Sleep(10 * time.Millisecond)
				w.stallFollowers(600 * time.Millisecond)
				end(t, w.named("e").group)
				second, err := d.TryAcquire(t.Context(), "job", "one")
				assert.Must(t, err)
				assert.Equal(t, "the holder gets a new token", second.Token > first.Token, true)
			})
		})
	}
}

func TestALeaderThatWasSuspendedWritesBeforeItRenews(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		w.hold(w.named("d"))
		before := w.leader().group.Stats().Syncs
		w.leader().suspended.Store(int64(8 * time.Minute))
		time.Sleep(time.Second)
		assert.Equal(t, "the leader has written", w.leader().group.Stats().Syncs > before, true)
	})
}

func TestALeaseThatWasLoggedWithItsOwnTTLOutlastsARestartOfTheVoters(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 4, abc, func(t *testing.T, w *world) {
		w.horizon = 0 // The voters log each TTL as it is.
		w.open()
		tenure := w.hold(w.named("d"))
		w.horizon = realMachine.horizon
		w.restartVotersAs("")
		time.Sleep(30 * time.Second)
		w.wantHolder(tenure)
	})
}

// restartVotersAs restarts the voters one by one with a release, Raft's leader last.
func (w *world) restartVotersAs(release string) {
	leader := w.leader()
	w.restartFollowersAs(release)
	leader.restartAs(release)
}

func (w *world) restartFollowersAs(release string) {
	for _, name := range abc {
		if m := w.named(name); m != w.leader() {
			m.restartAs(release)
		}
	}
}

func (m *member) restartAs(release string) {
	m.stop()
	m.release = release
	m.start()
	time.Sleep(3 * time.Second)
}

// Unless ".ci/sim upgrades" builds this test, all voters are of the present release.
func TestOlderVotersKeepALeaseThroughAnUpgradeAndADowngrade(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const release = previousRelease
	inWorld(t, 4, abc, func(t *testing.T, w *world) {
		w.horizon = 40 * time.Second
		for _, m := range w.members {
			m.release = release
		}
		w.named("d").cfg.Dir = ""
		w.open()
		tenure := w.hold(w.named("d"))
		for _, next := range []string{"", release, ""} {
			w.restartVotersAs(next)
			time.Sleep(10 * time.Second)
			w.wantHolder(tenure)
		}
		w.restartFollowersAs(release)
		time.Sleep(10 * time.Second)
		w.leader().side.Store(1)
		w.named("d").side.Store(1)
		w.wantTakeover(w.horizon+2*time.Second, tenure)
	})
}

func TestTheMemberOfAHolderIsNeverANamesake(t *testing.T) {
	t.Parallel()
	inWorld(t, 6, abc, func(t *testing.T, w *world) {
		first, second, nameless := w.members[3], w.members[4], w.members[5]
		second.name = first.name
		nameless.name = ""
		w.startAll()
		time.Sleep(2 * time.Second)
		memberOf := func(name string) string {
			if m, ok := w.named("a").group.MemberOf(Holder{Member: name}); ok {
				return m.Addr().String()
			}
			return "unknown"
		}
		assert.Equal(t, "a nameless member", memberOf(nameless.at.String()), nameless.at.String())
		assert.Equal(t, "a free lease", memberOf(""), "unknown")
		assert.Equal(t, "one of two namesakes", memberOf("d"), "unknown")
		first.kill()
		time.Sleep(15 * time.Second)
		assert.Equal(t, "while the lease of the other may last", memberOf("d"), "unknown")
		time.Sleep(30 * time.Second)
		assert.Equal(t, "afterwards", memberOf("d"), second.at.String())
	})
}

func TestAReleaseWithoutTheSecretReportsAnEvictionThatIsLost(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d := w.named("d").group
		_, err := d.TryAcquireFor(t.Context(), "job", WithSecret("one", "secret"), 30*time.Second)
		assert.Must(t, err)
		killed := make(chan struct{})
		defer func() { <-killed }()
		time.AfterFunc(time.Second, func() {
			defer close(killed)
			w.named("a").kill()
			w.named("b").kill()
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		assert.WantError(t, "Release", d.Release(ctx, "job", "one"), ErrUnavailable)
	})
}

// Each case meets the entry that renews all leases, which is the first write after the disks have
// become slow.
func TestOneStalledDiskAtACheckpointEndsNoJob(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, choose := range []func(*world) *member{(*world).leader, (*world).follower} {
		inWorld(t, 4, abc, func(t *testing.T, w *world) {
			w.horizon = 40 * time.Second
			w.open()
			tenure := w.hold(w.named("d"))
			choose(w).slow.Store(int64(10 * time.Second))
			time.Sleep(time.Minute)
			w.wantHolder(tenure)
		})
	}
}
