package leader

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed of TestLeasesNeverOverlap")
	seedCount = flag.Uint64("seeds", long.Pick[uint64](1, 4), "how many seeds TestLeasesNeverOverlap runs")
)

var replayable = replay.Test{
	Package: "./leader",
	Args:    []string{"-test.run", "NeverOverlap", "-first", "{}", "-seeds", "1"},
	Bugs:    "leasebugs.txt",
}

// A seed chooses the settings and the faults. Under internal/tools/repeat, it also fixes the
// scheduler and Raft's timeouts.
func TestLeasesNeverOverlapUnderRandomFaults(t *testing.T) {
	t.Parallel()
	grants := 0
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			replayable.Run(t, seed, func() { runSeed(t, seed, &grants) })
		})
	}
	t.Logf("%d seeds had %d grants", *seedCount, grants)
}

// runSeed adds to grants how often a lease was granted, even if the seed then fails.
func runSeed(t *testing.T, seed uint64, grants *int) {
	inWorld(t, 5, [][]string{abc, nil, abc, nil, {"a", "b", "c", "d", "e"}}[seed%5], func(t *testing.T, w *world) {
		w.seed(seed)
		w.network.StartTrace()
		t.Cleanup(func() { t.Log(w.network.Trace()) })
		disturb(w, seed)
		*grants += w.judge.grants("job") + w.judge.grants("remote")
	})
}

func disturb(w *world, seed uint64) {
	for _, m := range w.members {
		m.rate = []float64{0.905, 0.95, 1, 1.05, 1.095}[w.random.IntN(5)]
		m.cfg.TTL = []time.Duration{3, 5, 5, 8}[w.random.IntN(4)] * time.Second
		m.release = drawRelease(w, isMixed(seed))
	}
	w.offers = true
	if isMixed(seed) || seed%4 == 1 { // An old leader waits for the horizon before a takeover.
		w.horizon = 40 * time.Second
	}
	w.open()
	w.onStart = func(m *member) {
		m.contend("job")
		if m.name == "a" || m.name == "d" {
			m.contendRemotely("remote")
		}
		if m.name == "b" || m.name == "e" {
			m.watch("job")
		}
	}
	for _, m := range w.members {
		w.onStart(m)
	}
	if seed%7 == 0 && !isMixed(seed) && w.leader() != nil {
		w.raiseTTLAfterRollback(w.between(15*time.Second, wire.MaxTTL))
	}
	plan := rand.New(rand.NewPCG(seed, 2))
	pause := func() { time.Sleep(time.Duration(plan.Int64N(int64(8 * time.Second)))) }
	for i, f := range drawFaults(plan, 16) {
		pause()
		// Each fault has its own random numbers, so leaving it out does not change the others.
		w.random = rand.New(rand.NewPCG(seed, plan.Uint64()))
		if replay.Take(w.t, i, string(f)) {
			injectFault(w, f, isMixed(seed))
		}
	}
	pause()

	w.heal()
	w.lose(0)
	for _, m := range w.members {
		m.full.Store(false)
		m.slow.Store(0)
	}
	w.within(time.Minute, "both leases have a holder, and all voters are present", func() bool {
		return w.judge.holder("job") != nil && w.judge.holder("remote") != nil && len(w.voters()) >= len("a b c")
	})
	w.within(time.Minute, "the watchers and the service name the holder", func() bool {
		w.removeAwaitedMembers()
		return w.allKnowTheHolder()
	})
}

// removeAwaitedMembers follows the advice of members that wait under rule J4 of joining. They have
// no data directories, so they wait if the last member with the maps has moved before a copy.
func (w *world) removeAwaitedMembers() {
	for _, m := range w.members {
		advice := nodetest.ProblemOf(m.node, selkie.ProblemMaps)
		for other := range m.node.Members() {
			if other.State == selkie.Down && strings.Contains(advice, "selkie remove "+other.Addr().String()) {
				assert.Must(w.t, m.node.Remove(other.ID))
			}
		}
	}
}

// drawRelease returns the release of a voter, or the empty string for the present one.
func drawRelease(w *world, isMixed bool) string {
	// Every seed makes this draw, so another range would change all their plans.
	if w.random.IntN(9) < 3 || !isMixed {
		return ""
	}
	return previousRelease
}

// isMixed reports whether some voters of a seed are of the previous release.
func isMixed(seed uint64) bool { return seed%3 == 0 }

// allKnowTheHolder reports whether each member is led to the holder of the lease "job".
func (w *world) allKnowTheHolder() bool {
	holder, leader := w.judge.holder("job"), w.leader()
	if holder == nil || leader == nil {
		return false
	}
	return !slices.ContainsFunc(w.members, func(m *member) bool {
		seen := m.seen.Load()
		return m.resolve("job") != holder.member.name || seen != nil && seen.holder.Token != holder.token
	})
}

// A fault is a kind of step in a plan.
type fault string

const (
	splitAll      fault = "partition"
	isolateOne    fault = "isolate a member"
	rejectOne     fault = "isolate a member and refuse its connections"
	healAll       fault = "heal"
	wipeOne       fault = "restart a member without its disk"
	stopOne       fault = "stop and restart a member"
	killOne       fault = "kill and restart a member"
	stallDisk     fault = "stall a write"
	slowDisk      fault = "slow down a disk"
	fillDisk      fault = "fill a disk"
	losePackets   fault = "lose and delay packets"
	cutFromLeader fault = "cut a member off from the leader"
	resignLease   fault = "resign"
	crawlDisk     fault = "make each write of one disk take seconds"
	stopVoters    fault = "stop all voters together and restart them"
	evictHolder   fault = "evict a holder"
	releaseByName fault = "release a lease with the name in the status"
)

// drawFaults returns the faults of a plan. At most one of them wipes a disk.
func drawFaults(plan *rand.Rand, count int) (faults []fault) {
	for range count {
		restart := []fault{wipeOne, stopOne, killOne}[plan.IntN(3)]
		if restart == wipeOne && slices.Contains(faults, wipeOne) {
			restart = killOne
		}
		choices := []fault{
			splitAll, isolateOne, rejectOne, healAll, healAll, healAll, restart, restart,
			stallDisk, slowDisk, fillDisk, losePackets, cutFromLeader, resignLease, resignLease,
			crawlDisk, stopVoters, evictHolder, releaseByName,
		}
		faults = append(faults, choices[plan.IntN(len(choices))])
	}
	return faults
}

func injectFault(w *world, f fault, isMixed bool) {
	m := w.members[w.random.IntN(len(w.members))]
	lease := []string{"job", "remote"}[w.random.IntN(2)]
	holder := w.judge.holder(lease)
	switch target := w.random.IntN(3); {
	case target == 0 && holder != nil:
		m = holder.member
	case target == 1 && w.leader() != nil:
		m = w.leader()
	}
	switch f {
	case splitAll:
		for _, m := range w.members {
			m.side.Store(w.random.Int32N(2))
		}
	case isolateOne, rejectOne:
		w.rejects.Store(f == rejectOne)
		m.side.Store(2)
	case healAll:
		w.heal()
		for _, m := range w.members {
			m.full.Store(false)
		}
	case wipeOne:
		restart(w, isMixed, m.wipe, m)
	case stopOne:
		restart(w, isMixed, m.stop, m)
	case killOne:
		restart(w, isMixed, m.kill, m)
	case stallDisk:
		m.stall.Store(int64(w.between(0, 12*time.Second)))
	case slowDisk:
		m.slow.Store(int64(w.between(0, 300*time.Millisecond)))
	case crawlDisk:
		for _, other := range w.members {
			other.slow.Store(0)
		}
		m.slow.Store(int64(w.between(500*time.Millisecond, 5*time.Second)))
	case stopVoters:
		voters := slices.DeleteFunc(slices.Clone(w.members), func(m *member) bool { return !m.group.Stats().Voter })
		restart(w, isMixed, func() { w.stopTogether(voters, w.between(0, 50*time.Millisecond)) }, voters...)
	case evictHolder:
		ctx, group := m.ctx, m.group
		m.tasks.Go(func() { group.Evict(ctx, lease) })
	case releaseByName:
		ctx, group := m.ctx, m.group
		m.tasks.Go(func() {
			if shown, err := group.HolderOf(ctx, lease); err == nil {
				group.Release(ctx, lease, shown.Name)
			}
		})
	case fillDisk:
		m.full.Store(true)
	case losePackets:
		w.lose(w.random.Int32N(30))
		w.setLatency(w.between(time.Millisecond, 100*time.Millisecond))
	case cutFromLeader:
		m.cutFrom.Store(w.leader())
	case resignLease:
		if holder != nil {
			holder.resign()
		}
	}
}

// restart ends some members with a function, and starts them again, perhaps at other addresses or
// with another release.
func restart(w *world, isMixed bool, end func(), members ...*member) {
	end()
	time.Sleep(w.between(0, 3*time.Second))
	for _, m := range members {
		if w.random.IntN(3) == 0 {
			m.move()
		}
		m.release = drawRelease(w, isMixed)
		m.start()
	}
}

// This shows that the judge finds an overlap when the assumption about clocks does not hold.
func TestClocksThatAreFortyPercentOffBreakThePromise(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for rate, overlaps := range map[float64]bool{0.9: false, 0.6: true} {
		inWorld(t, 4, abc, func(t *testing.T, w *world) {
			for _, m := range w.members {
				m.rate = 2 - rate
			}
			holder := w.named("d")
			holder.rate, w.strict = rate, false
			w.open()
			tenure := w.hold(holder)
			holder.side.Store(1)
			time.Sleep(10 * time.Second)
			w.wantTakeover(0, tenure)
			if verdict := w.judge.verdict(); (verdict != "") != overlaps {
				t.Errorf("with a holder's clock at %v of the true speed, the findings are %q", rate, verdict)
			}
		})
	}
}
