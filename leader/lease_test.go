package leader

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func TestAnotherMemberTakesOver(t *testing.T) {
	t.Parallel()
	const expiry = 5200 * time.Millisecond
	for name, c := range map[string]struct {
		most  time.Duration
		fault func(*world, *tenure)
	}{
		"after a release": {50 * time.Millisecond, func(_ *world, t *tenure) { t.resign() }},
		"after Close":     {50 * time.Millisecond, func(_ *world, t *tenure) { t.member.stop() }},
		"after a kill":    {expiry, func(_ *world, t *tenure) { t.member.kill() }},
		"after a cut":     {expiry, func(_ *world, t *tenure) { t.member.side.Store(1) }},
		// Gossip takes a refused connection for proof that the process is gone, but here it still
		// runs.
		"behind a firewall that rejects": {expiry, func(w *world, t *tenure) {
			w.rejects.Store(true)
			t.member.side.Store(1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, 5, abc, func(t *testing.T, w *world) {
				tenure := w.hold(w.named("e"))
				c.fault(w, tenure)
				w.wantTakeover(c.most, tenure)
			})
		})
	}
}

func TestAContenderThatHearsNoAnswersDoesNotBlockTheLease(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		deaf, other := w.named("d").at, w.named("e").at
		assert.Must(t, w.named("d").group.Release(t.Context(), "job", "nobody")) // the two nodes have talked before
		w.network.Change(func(c *simnet.Conditions) {
			c.Cut = simnet.Cutting(simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool { return from != other && to == deaf })
		})
		w.named("d").contend("job")
		time.Sleep(time.Second)
		w.named("e").contend("job")
		w.wantTakeover(5*time.Second, nil)
	})
}

func TestATakeoverFromRaftsLeaderNeedsAnElectionAndATTL(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.leader())
		tenure.member.kill()
		w.wantTakeover(7200*time.Millisecond, tenure)
	})
}

func TestAHolderKeepsItsLeaseWhileVotersFailOneByOne(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("e"))
		for _, end := range []func(*member){(*member).kill, (*member).stop} {
			for _, m := range []*member{w.leader(), w.named("a"), w.named("b"), w.named("c")} {
				end(m)
				time.Sleep(4 * time.Second)
				m.move()
				m.start()
				time.Sleep(2 * time.Second)
				w.wantHolder(tenure)
			}
		}
	})
}

func TestRestartedVotersWaitAFullTTL(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 5, abc, func(t *testing.T, w *world) {
		w.named("e").cfg.TTL = 30 * time.Second
		w.open()
		tenure := w.hold(w.named("e"))
		tenure.member.side.Store(1)
		w.named("c").wipe() // its replacement puts the lease into a snapshot
		w.named("c").start()
		time.Sleep(time.Second)
		w.wantVoters(5*time.Second, "a b c")
		time.Sleep(time.Second)
		for _, name := range abc {
			w.named(name).kill()
		}
		for _, name := range abc {
			w.named(name).start()
		}
		w.wantTakeover(32200*time.Millisecond, tenure) // An election comes first.
	})
}

func TestALostLeaseEndsTheWorkAndNeverReturns(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d := w.named("d")
		err := d.group.Lead(t.Context(), "job", func(ctx context.Context, lease *Lease) error {
			time.Sleep(10 * time.Second)
			d.side.Store(1)
			cut := time.Now()
			<-ctx.Done()
			assert.AtMost(t, "the time until the work is told", time.Since(cut), 4*time.Second)
			assert.WantError(t, "the cause", context.Cause(ctx), ErrLost)
			w.heal()
			time.Sleep(5 * time.Second)
			assert.Equal(t, "valid after the network has healed", lease.Valid(), false)
			return assert.ErrTest
		})
		assert.WantError(t, "Lead", err, ErrLost)
		assert.WantError(t, "Lead", err, assert.ErrTest)
	})
}

func TestALeaseEndsDuringASuspend(t *testing.T) {
	t.Parallel()
	var monotonic, wall time.Time
	m := machine{now: func() time.Time { return monotonic }, wall: func() time.Time { return wall }}
	lease := &Lease{machine: m, timing: timing{5 * time.Second}, renewed: m.instant(), ended: make(chan struct{})}
	wall = wall.Add(3999 * time.Millisecond)
	assert.Equal(t, "valid before 0.8 TTL", lease.Valid(), true)
	wall = wall.Add(time.Millisecond)
	lease.extend(m.instant())
	assert.Equal(t, "valid after a late renewal", lease.Valid(), false)
	wall = time.Time{}
	assert.Equal(t, "valid after the clock is set back", lease.Valid(), false)
}

func TestAGrantIsTrustedFromWhenItWasRequested(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		w.leader().stall.Store(int64(500 * time.Millisecond))
		assert.Must(t, w.named("d").group.Lead(t.Context(), "job", func(_ context.Context, lease *Lease) error {
			assert.AtMost(t, "the remaining time", lease.remaining(), 3500*time.Millisecond)
			return nil
		}))
	})
}

func TestARenewalIsTrustedFromWhenItWasRequested(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		assert.Must(t, w.named("d").group.Lead(t.Context(), "job", func(_ context.Context, lease *Lease) error {
			w.setLatency(100 * time.Millisecond) // A renewal then takes at least two round trips of 200 ms.
			time.Sleep(5 * time.Second)
			var most time.Duration
			for range 200 {
				most = max(most, lease.remaining())
				time.Sleep(10 * time.Millisecond)
			}
			assert.AtMost(t, "the remaining time", most, 3600*time.Millisecond)
			return nil
		}))
	})
}

func TestARenewalThatIsInTheLogCancelsTheExpiry(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		d, e := w.named("d").group, w.named("e").group
		first, err := w.named("a").group.TryAcquire(t.Context(), "job", "one") // A renewal through another member is logged.
		assert.Must(t, err)
		time.Sleep(4800 * time.Millisecond)
		for _, name := range abc {
			if m := w.named(name); m != w.leader() {
				m.stall.Store(int64(600 * time.Millisecond))
			}
		}
		renewed, err := d.TryAcquire(t.Context(), "job", "one")
		assert.Must(t, err)
		assert.Equal(t, "the renewal", renewed, first)
		time.Sleep(time.Second)
		_, err = e.TryAcquire(t.Context(), "job", "two")
		assert.WantError(t, "a second holder", err, ErrHeld)
	})
}

func TestTheLeaseIsKeptUntilCancelledWorkReturns(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d, closed := w.named("d").group, make(chan error)
		var kept *Lease
		err := d.Lead(t.Context(), "job", func(ctx context.Context, lease *Lease) error {
			go func() { closed <- d.Close(t.Context()) }()
			<-ctx.Done()
			assert.WantError(t, "the cause", context.Cause(ctx), selkie.ErrClosed)
			time.Sleep(20 * time.Second)
			assert.Equal(t, "valid while the work cleans up", lease.Valid(), true)
			kept = lease
			return assert.ErrTest
		})
		assert.Equal(t, "the error of Lead", err, assert.ErrTest)
		assert.Equal(t, "valid after Lead", kept.Valid(), false)
		assert.Must(t, <-closed)
		assert.WantError(t, "Lead after Close", d.Lead(t.Context(), "job", nil), selkie.ErrClosed)
		_, err = w.named("a").group.TryAcquire(t.Context(), "job", "next")
		assert.Must(t, err)
	})
}

func TestCloseDoesNotReleaseTheLeaseOfWorkThatIsStuck(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d := w.named("d").group
		err := d.Lead(t.Context(), "job", func(context.Context, *Lease) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			assert.WantError(t, "Close", d.Close(ctx), context.DeadlineExceeded)
			_, err := w.named("a").group.TryAcquire(t.Context(), "job", "next")
			assert.WantError(t, "another holder", err, ErrHeld)
			time.Sleep(4 * time.Second)
			return nil
		})
		assert.WantError(t, "Lead", err, ErrLost)
	})
}

func TestWorkThatPanicsReleasesItsLease(t *testing.T) {
	t.Parallel()
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		group := w.named("a").group
		defer func() {
			assert.Equal(t, "the panic", recover(), any(assert.ErrTest))
			_, err := group.TryAcquire(t.Context(), "job", "next")
			assert.Must(t, err)
		}()
		group.Lead(t.Context(), "job", func(context.Context, *Lease) error { panic(assert.ErrTest) })
	})
}

func TestAHolderInAnotherProcessRenewsThroughAnyMember(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		first, err := w.named("d").group.TryAcquire(t.Context(), "jobs/backup", "<one>")
		assert.Must(t, err)
		assert.Equal(t, "the validity", first.ValidFor, 4*time.Second)
		w.named("d").stop()
		e := w.named("e").group
		renewed, err := e.TryAcquire(t.Context(), "jobs/backup", "<one>")
		assert.Must(t, err)
		assert.Equal(t, "the renewal", renewed, first)
		status, err := e.Status(t.Context())
		assert.Must(t, err)
		assert.Equal(t, "the holders", status.Holders, []Holder{{Lease: "jobs/backup", Name: "<one>", Member: "e", Token: first.Token}})

		assert.Must(t, e.Release(t.Context(), "jobs/backup", "two"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = e.Acquire(ctx, "jobs/backup", "two")
		assert.WantError(t, "a wait that ends", err, ErrHeld)
		assert.WantError(t, "a wait that ends", err, context.DeadlineExceeded)

		time.AfterFunc(time.Second, func() { e.Release(t.Context(), "jobs/backup", "<one>") })
		began := time.Now()
		second, err := e.Acquire(t.Context(), "jobs/backup", "two")
		assert.Must(t, err)
		assert.AtMost(t, "the wait", time.Since(began), 1050*time.Millisecond)
		assert.Equal(t, "the token has grown", second.Token > first.Token, true)
	})
}

func TestWrongNamesAreRefused(t *testing.T) {
	t.Parallel()
	inWorld(t, 1, abc, func(t *testing.T, w *world) {
		w.startAll()
		group := w.members[0].group
		for _, name := range []string{"", strings.Repeat("x", 129), "..", "a b", "/a", "é", "a\x00", "a\xff"} {
			wantText(t, group.Lead(t.Context(), name, nil), ErrInvalid, "the name of a lease")
		}
		for _, holder := range []string{"", strings.Repeat("x", 129), "a\n", "a\xff"} {
			_, err := group.TryAcquire(t.Context(), "job", holder)
			wantText(t, err, ErrInvalid, "the name of a holder")
			wantText(t, group.Release(t.Context(), "job", holder), ErrInvalid, "the name of a holder")
		}
	})
}

func TestAllLeasesOfAMemberShareOneRenewal(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d := w.named("d")
		var held atomic.Int32
		for i := range wire.MaxLeases {
			d.tasks.Go(func() {
				d.group.Lead(d.ctx, fmt.Sprintf("%0128d", i), func(ctx context.Context, _ *Lease) error {
					held.Add(1)
					defer held.Add(-1)
					<-ctx.Done()
					return nil
				})
			})
		}
		w.within(3*time.Second, "all leases are held", func() bool { return held.Load() == wire.MaxLeases })
		assert.WantError(t, "one lease more", w.named("a").group.Lead(t.Context(), "more", nil), selkie.ErrFull)

		time.Sleep(time.Second) // The statistics count the writes of the grants only at the next tick.
		replaced, syncs := w.follower(), w.leader().group.Stats().Syncs
		time.Sleep(9 * time.Second)
		assert.AtMost(t, "the leader's writes", int(w.leader().group.Stats().Syncs-syncs), 0)
		replaced.wipe()
		replaced.start()
		w.within(3*time.Second, "the new voter has all leases", func() bool { return replaced.group.Stats().Leases == wire.MaxLeases })
		assert.Equal(t, "the leases that are held", held.Load(), wire.MaxLeases)
	})
}

// cost returns what the leader sends and writes in a second.
func cost(w *world) (bytes, syncs int) {
	leader := w.leader()
	sent, written := leader.node.Stats().BytesSent, leader.group.Stats().Syncs
	time.Sleep(30 * time.Second)
	return int(leader.node.Stats().BytesSent-sent) / 30, int(leader.group.Stats().Syncs-written) / 30
}

func TestSlownessCausesNoMoreWork(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		w.named("e").contend("job")
		time.Sleep(time.Second)
		tenure := w.judge.holder("job")
		calmBytes, calmSyncs := cost(w)
		assert.AtMost(t, "the bytes per second of an idle leader", calmBytes, 3700)
		assert.AtMost(t, "the writes per second of an idle leader", calmSyncs, 0)

		for range 25 {
			for _, m := range w.members[:4] {
				m.contend("job")
			}
		}
		time.Sleep(time.Second)
		crowdedBytes, _ := cost(w)
		assert.AtMost(t, "the bytes per second for each contender", (crowdedBytes-calmBytes)/100, 10)

		w.setLatency(150 * time.Millisecond)
		for _, m := range w.members {
			m.slow.Store(int64(200 * time.Millisecond))
		}
		time.Sleep(5 * time.Second)
		bytes, syncs := cost(w)
		assert.AtMost(t, "the bytes with slow disks and links", bytes, crowdedBytes)
		assert.AtMost(t, "the writes with slow disks and links", syncs, calmSyncs)
		w.wantHolder(tenure)
	})
}

func TestWithoutAMajorityTheHoldersAreUnknown(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		w.hold(w.named("e"))
		survivor, d := w.leader(), w.named("d")
		var missing []string
		for _, name := range abc {
			if m := w.named(name); m != survivor {
				m.kill()
				missing = append(missing, name)
			}
		}
		for _, m := range []*member{survivor, d} {
			status, err := m.group.Status(t.Context())
			wantText(t, err, ErrUnavailable, "2 of the 3 voters are missing: "+strings.Join(missing, ", "))
			assert.Equal(t, "the holders", len(status.Holders), 0)
			assert.Equal(t, "the voters", len(status.Voters), 3)
			for _, v := range status.Voters {
				assert.Equal(t, v.Name+" is reachable", v.Reachable, v.Name == survivor.name)
			}
			m.wantProblem(ProblemNoMajority, strings.Join(missing, ", "))
		}
		assert.Equal(t, "somebody leads", w.judge.holder("job") != nil, false)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := d.group.TryAcquire(ctx, "job", "one")
		wantText(t, err, ErrUnavailable, "missing")
		assert.Equal(t, "the error claims a holder", errors.Is(err, ErrHeld), false)

		w.named(missing[0]).start()
		w.wantTakeover(8*time.Second, nil) // an election, and the TTL of a renewal that was left in the log
		assert.Equal(t, "the problem", d.problem(ProblemNoMajority), "")
		d.wantProblem(ProblemVoterMissing, missing[1])
	})
}

func TestAProgramMayReplaceItsTags(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("d"))
		for i := range 100 {
			for _, m := range w.members {
				assert.Must(t, m.node.SetTags(map[string]string{"round": fmt.Sprint(i)}))
			}
			time.Sleep(70 * time.Millisecond)
		}
		time.Sleep(time.Second)
		w.wantHolder(tenure)
		_, hasTag := w.leader().node.Self().Tag(wire.TagKey)
		assert.Equal(t, "the tag is back", hasTag, true)
	})
}

func TestMalformedMessagesAreCounted(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure, leader, from := w.hold(w.named("d")), w.leader(), w.named("d").node
		before := leader.group.Stats().Dropped
		payloads := []string{"", "{", "[]", `[{"op":"later"}]`, `[{"op":"acquire","lease":"a","holder":"b","ttl":1}]`, `[{"op":"found"}]`}
		for _, payload := range payloads {
			assert.Must(t, from.Topic(wire.RaftTopic).Send(t.Context(), leader.node.Self().ID, []byte(payload)))
			reply, err := from.Topic(wire.RequestTopic).Request(t.Context(), leader.node.Self().ID, []byte(payload))
			assert.Equal(t, "the request is refused", err != nil || strings.Contains(string(reply), string(wire.Refused)), true)
		}
		assert.Must(t, from.SetTag(wire.TagKey, "nonsense"))
		time.Sleep(5 * time.Second)
		assert.Equal(t, "the dropped messages", int(leader.group.Stats().Dropped-before), 2*len(payloads))
		w.wantHolder(tenure)
	})
}
