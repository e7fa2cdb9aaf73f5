package leader

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed of TestLeasesNeverOverlap")
	seedCount = flag.Uint64("seeds", 4, "how many seeds TestLeasesNeverOverlap runs")
)

var replayable = replay.Test{
	Package: "./leader",
	Args:    []string{"-test.run", "NeverOverlap", "-first", "{}", "-seeds", "1"},
	Bugs:    "leasebugs.txt",
}

// A seed chooses the settings and the faults. Under internal/dev/repeat, it also fixes the scheduler and Raft's timeouts.
func TestLeasesNeverOverlapUnderRandomFaults(t *testing.T) {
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
	}
	w.open()
	w.onStart = func(m *member) {
		m.contend("job")
		if m.name == "a" || m.name == "d" {
			m.contendRemotely("remote")
		}
	}
	for _, m := range w.members {
		w.onStart(m)
	}
	plan := rand.New(rand.NewPCG(seed, 2))
	pause := func() { time.Sleep(time.Duration(plan.Int64N(int64(8 * time.Second)))) }
	for i, f := range drawFaults(plan, 16) {
		pause()
		// Each fault has its own random numbers, so leaving it out does not change the others.
		w.random = rand.New(rand.NewPCG(seed, plan.Uint64()))
		if replay.Take(w.t, i, string(f)) {
			injectFault(w, f)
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
		}
		faults = append(faults, choices[plan.IntN(len(choices))])
	}
	return faults
}

func injectFault(w *world, f fault) {
	m := w.members[w.random.IntN(len(w.members))]
	holder := w.judge.holder([]string{"job", "remote"}[w.random.IntN(2)])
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
		restart(w, m, m.wipe)
	case stopOne:
		restart(w, m, m.stop)
	case killOne:
		restart(w, m, m.kill)
	case stallDisk:
		m.stall.Store(int64(w.between(0, 12*time.Second)))
	case slowDisk:
		m.slow.Store(int64(w.between(0, 300*time.Millisecond)))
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

// restart ends a member with the given function, and starts it again, perhaps at another address.
func restart(w *world, m *member, end func()) {
	end()
	time.Sleep(w.between(0, 3*time.Second))
	if w.random.IntN(3) == 0 {
		m.move()
	}
	m.start()
}

// This shows that the judge finds an overlap when the assumption about clocks does not hold.
func TestClocksThatAreFortyPercentOffBreakThePromise(t *testing.T) {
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
