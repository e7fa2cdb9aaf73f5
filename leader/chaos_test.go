package leader

import (
	"flag"
	"fmt"
	"testing"
	"time"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed of TestLeasesNeverOverlap")
	seedCount = flag.Uint64("seeds", 4, "how many seeds TestLeasesNeverOverlap runs")
)

// A seed chooses the settings and the faults. It does not fix the scheduler or Raft's timeouts, so repeat a failure with
// -first N -seeds 1 -count 50.
func TestLeasesNeverOverlapUnderRandomFaults(t *testing.T) {
	grants := 0
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, 5, [][]string{abc, nil, abc, nil, {"a", "b", "c", "d", "e"}}[seed%5], func(t *testing.T, w *world) {
				w.seed(seed)
				disturb(w)
				grants += w.judge.grants("job") + w.judge.grants("remote")
			})
		})
	}
	t.Logf("%d seeds had %d grants", *seedCount, grants)
}

func disturb(w *world) {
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
	mayWipe := true
	for range 16 {
		time.Sleep(w.between(0, 8*time.Second))
		injectFault(w, &mayWipe)
	}
	time.Sleep(w.between(0, 8*time.Second))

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

func injectFault(w *world, mayWipe *bool) {
	m := w.members[w.random.IntN(len(w.members))]
	holder := w.judge.holder([]string{"job", "remote"}[w.random.IntN(2)])
	switch target := w.random.IntN(3); {
	case target == 0 && holder != nil:
		m = holder.member
	case target == 1 && w.leader() != nil:
		m = w.leader()
	}
	switch fault := w.random.IntN(15); fault {
	case 0:
		for _, m := range w.members {
			m.side.Store(w.random.Int32N(2))
		}
	case 1, 2:
		w.rejects.Store(fault == 2)
		m.side.Store(2)
	case 3, 4, 5:
		w.heal()
		for _, m := range w.members {
			m.full.Store(false)
		}
	case 6, 7:
		restart(w, m, mayWipe)
	case 8:
		m.stall.Store(int64(w.between(0, 12*time.Second)))
	case 9:
		m.slow.Store(int64(w.between(0, 300*time.Millisecond)))
	case 10:
		m.full.Store(true)
	case 11:
		w.lose(w.random.Int32N(30))
		w.setLatency(w.between(time.Millisecond, 100*time.Millisecond))
	case 12:
		m.cutFrom.Store(w.leader())
	default:
		if holder != nil {
			holder.resign()
		}
	}
}

// restart ends a member in one of three ways, and starts it again, perhaps at another address.
func restart(w *world, m *member, mayWipe *bool) {
	switch how := w.random.IntN(3); {
	case how == 0 && *mayWipe:
		*mayWipe = false
		m.wipe()
	case how == 1:
		m.stop()
	default:
		m.kill()
	}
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
