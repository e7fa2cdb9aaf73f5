package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
)

// A death is a run in which one member of a calm cluster stops for good.
type death struct {
	nodes    int
	wire     Wire
	config   swim.Config
	late     *LateDrivers
	warmUp   time.Duration // for which the drivers are late before the death
	sleep    time.Duration // if not zero, the drivers look at packets and events only at this interval
	isFrozen bool          // its machine goes on accepting connections
}

// sleepInTurns lets a process run for a moment after each interval.
func sleepInTurns(n *Node, interval time.Duration) {
	n.Pause()
	n.world.After(interval-time.Microsecond, n.Resume)
	n.world.After(interval, func() { sleepInTurns(n, interval) })
}

// took returns the time until all other members have declared it down. No other member may be.
func (d death) took(t *testing.T, seed uint64) time.Duration {
	t.Helper()
	profile := LAN
	profile.Config, profile.Wire = d.config.WithDefaults(), d.wire
	w := NewKnown(seed, profile, d.nodes)
	w.Run(time.Minute + time.Duration(d.nodes)*time.Second) // until all have answered each other
	victim, reports := w.nodes[d.nodes-1], 0
	for _, n := range w.nodes {
		if d.late.install(n); d.sleep > 0 && n != victim {
			w.After(newRNG(seed, "phase", uint64(n.number)).duration(0, d.sleep), func() { sleepInTurns(n, d.sleep) })
		}
		n.OnNotify = func(note swim.Notification[ID]) {
			switch {
			case note.Kind != swim.NotifyDown:
			case note.Member.ID.Node == victim.number:
				reports++
			default:
				t.Errorf("seed %d: node %d reports %v", seed, n.number, note)
			}
		}
	}
	w.Run(d.warmUp + newRNG(seed, "moment").duration(0, 10*time.Second))
	if d.isFrozen {
		victim.Pause()
	} else {
		victim.SetKernel(KernelSilent)
		victim.Crash()
	}
	began := w.now
	if !w.RunUntil(time.Hour, func() bool { return reports == d.nodes-1 }) {
		t.Fatalf("seed %d: after an hour, %d of %d members have found the death", seed, reports, d.nodes-1)
	}
	return w.now.Sub(began)
}

// times returns the median and the longest time of some runs.
func (d death) times(t *testing.T, runs int) (median, longest time.Duration) {
	t.Helper()
	var all []time.Duration
	for seed := range runs {
		all = append(all, d.took(t, uint64(seed)))
	}
	slices.Sort(all)
	return all[runs/2], all[runs-1]
}

// latenessFactor is the multiple of the lateness that docs/agent/tuning.md promises.
const latenessFactor = 30

// Late drivers are no witnesses, so the usual time is that for a frozen process. Rule 4.15.
func TestLateDriversFindADeathInTime(t *testing.T) {
	drivers := []LateDrivers{
		{Steady: 260 * time.Millisecond}, {Steady: time.Second}, {Steady: 5 * time.Second}, {Jitter: time.Second}, {Jitter: 5 * time.Second},
		{Tick: time.Second}, {Nodes: Nodes(0), Steady: 5 * time.Second},
	}
	for _, d := range long.Pick([]death{{nodes: 5}}, []death{{nodes: 2}, {nodes: 5}, {nodes: 5, wire: WireFoca}, {nodes: 40}}) {
		runs := 15
		if d.nodes > 10 {
			runs = 5
		}
		frozen := d
		frozen.isFrozen = true
		usualMedian, usualLongest := frozen.times(t, 15)
		t.Logf("%d nodes, %v wire, punctual: median %.1f s", d.nodes, d.wire, usualMedian.Seconds())
		for _, late := range drivers {
			for _, d.warmUp = range []time.Duration{0, 2 * time.Minute} {
				d.late = &late
				median, longest := d.times(t, runs)
				t.Logf("    %v, for %v: median %.1f s", late, d.warmUp, median.Seconds())
				if most := usualLongest + latenessFactor*late.most(); longest > most {
					t.Errorf("%d nodes, late %v: it took up to %v, want at most %v", d.nodes, late, longest, most)
				}
			}
		}
	}
}

func TestDriversThatReadPacketsOncePerPeriodFindADeathInTime(t *testing.T) {
	long.Only(t)
	for _, wire := range []Wire{WirePlain, WireFoca} {
		for _, nodes := range []int{2, 5, 20} {
			_, longest := death{nodes: nodes, wire: wire, sleep: time.Second, warmUp: 2 * time.Minute}.times(t, 5)
			if longest > latenessFactor*time.Second {
				t.Errorf("%d nodes, %v wire: it took up to %v", nodes, wire, longest)
			}
		}
	}
}

// Rule 3.12.
func TestFrozenProcessIsDownAlmostAsSoonAsASilentMachine(t *testing.T) {
	long.Only(t)
	for nodes := 2; nodes <= 10; nodes++ {
		for seed := range uint64(20) {
			config := swim.Config{HoldStreams: seed%2 == 0}
			silent, frozen := death{nodes: nodes, config: config}.took(t, seed), death{nodes: nodes, config: config, isFrozen: true}.took(t, seed)
			if frozen > silent+time.Second/2 {
				t.Errorf("%d nodes, seed %d: a frozen process is down after %v, and a silent machine after %v", nodes, seed, frozen, silent)
			}
		}
	}
}

// Rule 3.12.
func TestShorterLongestPauseDoesNotDelayTheVerdictOnAFrozenProcess(t *testing.T) {
	for seed := range uint64(20) {
		usual := death{nodes: 5, isFrozen: true}.took(t, seed)
		shorter := death{nodes: 5, config: swim.Config{LongestPause: 2 * time.Second}, isFrozen: true}.took(t, seed)
		if shorter > usual+time.Second/2 {
			t.Errorf("seed %d: it is down after %v, and with the default after %v", seed, shorter, usual)
		}
	}
}

// Rules 3.12 and 4.3.
func TestPausesAreSurvivedAsConfigured(t *testing.T) {
	long.Only(t)
	for _, c := range []struct {
		nodes  []int
		config swim.Config
		pause  time.Duration
	}{
		{[]int{2, 3, 4, 5, 7, 10}, swim.Config{}, 5 * time.Second},
		{[]int{3, 5, 10}, swim.Config{SuspicionFactor: 10}, 10 * time.Second},
		{[]int{40}, swim.Config{}, 7 * time.Second},
	} {
		for _, nodes := range c.nodes {
			profile := LAN
			profile.Config = c.config.WithDefaults()
			w := NewReached(1, profile, nodes)
			for _, n := range w.nodes {
				n.OnNotify = func(note swim.Notification[ID]) {
					if note.Kind == swim.NotifyDown {
						t.Errorf("%d nodes, pauses of %v: node %d reports %v", nodes, c.pause, n.number, note)
					}
				}
			}
			for i := range 40 {
				w.Run(20*time.Second + time.Duration(i)*37*time.Millisecond)
				w.nodes[i%nodes].Pause()
				w.Run(c.pause)
				w.nodes[i%nodes].Resume()
			}
		}
	}
}

func TestPlansHaveLateDriversAndTheirPromisesApply(t *testing.T) {
	checked, kinds := map[string]int{}, map[string]int{}
	for seed := uint64(1); kinds["some"] < 8 || kinds["all"] < 8; seed++ {
		plan := Draw(seed, Mix{MaxNodes: 8, Least: time.Minute, Most: 2 * time.Minute})
		if plan.Late == nil {
			continue
		}
		if seed%2 == 0 && plan.Nodes > 2 { // drawn crashes seldom last as long as L1 allows
			plan.Faults = []Fault{{Name: "crash", Kind: FaultCrash, Nodes: Nodes(1)}}
			plan.For = 2 * promise(plan, plan.profile()).about["L1"].Bound
		}
		if plan.Late.Nodes == nil {
			kinds["all"]++
		} else {
			kinds["some"]++
		}
		result := plan.Run(nil)
		if len(result.Violations) > 0 {
			t.Errorf("%v%v", plan, result.Violations)
		}
		for _, p := range result.Promises {
			checked[p.Invariant] += p.Checked
		}
	}
	for _, name := range []string{"L1", "L3", "L5", "L8", "L9"} {
		if checked[name] == 0 {
			t.Errorf("%s was never checked", name)
		}
	}
}
