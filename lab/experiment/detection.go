package experiment

import (
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// detectionExperiment measures the time until all members report a failure, by its
// kind and by Config.LongestPause. It also checks that short outages cause no down.
var detectionExperiment = Experiment{
	ID:       "detection",
	Title:    "time until all members detect a failure, and false downs",
	Source:   "ours",
	trials:   detectionTrials,
	conclude: concludeDetection,
}

// A failureKind says whether a process or its whole machine fails.
type failureKind string

const (
	processGone failureKind = "process" // the machine refuses connections
	machineGone failureKind = "machine" // the machine does not answer
)

// A failureRun is a run in which members fail repeatedly.
type failureRun struct {
	how        failureKind
	pause      time.Duration // Config.LongestPause
	nodes, at  int           // number of members, and of members that fail at once
	loss       float64       // probability that a packet is lost
	probesOnly bool          // no streams are held
	repeat     int
	times      int
}

// lifeguards is the name of the times without Config.LongestPause.
const lifeguards = "Lifeguard's times"

func (v failureRun) name() string {
	s := fmt.Sprintf("%s gone, N = %d, ", v.how, v.nodes)
	if v.at > 1 {
		s = fmt.Sprintf("%d at once, %s", v.at, s)
	}
	if v.loss > 0 {
		s += fmt.Sprintf("%g %% loss, ", 100*v.loss)
	}
	if v.probesOnly {
		s += "no held streams, "
	}
	if v.pause == swim.Off {
		return s + lifeguards
	}
	return s + fmt.Sprintf("pauses of %v", v.pause)
}

// tolerating returns the configuration of a LAN with a LongestPause.
func tolerating(pause time.Duration, nodes int) swim.Config {
	return holding(swim.Config{Members: nodes, LongestPause: pause}.WithDefaults())
}

// warmCluster returns a cluster whose members have answered each other.
func warmCluster(seed uint64, nodes int, cfg swim.Config) *sim.World {
	if nodes <= 256 {
		return sim.NewReached(seed, onLAN(cfg), nodes)
	}
	w := sim.NewKnown(seed, onLAN(cfg), nodes)
	w.ReachOnFirstSend()
	w.Run(5 * time.Second)
	return w
}

// observe crashes and restarts members repeatedly.
func (v failureRun) observe() Observations {
	seed := seedOf("detection", v.nodes, v.repeat)
	cfg := tolerating(v.pause, v.nodes)
	cfg.HoldStreams = !v.probesOnly && v.pause != pauses[1] // its limits leave no room for other random draws
	w := warmCluster(seed, v.nodes, cfg)
	if v.loss > 0 {
		w.Impair("loss", nil, nil, sim.Link{Loss: v.loss})
	}
	o, rnd, name := Observations{}, newRNG(seed, "victims"), v.name()
	quiet := w.Traffic().Bytes
	w.Run(10 * time.Second)
	idle := float64(w.Traffic().Bytes-quiet) / float64(v.nodes) / 10
	o.add(name+" idle", idle)
	victims := make([]bool, v.nodes)
	reported, all, began := 0, v.at*(v.nodes-v.at), w.Now()
	onDown(w, func(_, about uint32) {
		if !victims[about] {
			o.add("wrong downs", 1)
		} else if reported++; reported == all {
			o.add(name, w.Now().Sub(began).Seconds())
		}
	})
	for range v.times {
		w.Run(5*time.Second + rnd.duration(0, time.Second)) // a random moment within the period
		clear(victims)
		reported, began = 0, w.Now()
		var back []func()
		for _, number := range some(rnd, v.nodes, v.at) {
			n := w.Nodes()[number]
			victims[number] = true
			known, on := n.Records(), func() {}
			if v.how == machineGone {
				on = n.SetKernel(sim.KernelSilent)
			}
			back = append(back, func() { on(); n.Start(sim.Boot{Known: known}) })
		}
		for i, gone := range victims {
			if gone {
				w.Nodes()[i].Crash()
			}
		}
		o.add(name+" ends", 1)
		before := w.Traffic().Bytes
		w.RunUntil(time.Minute, func() bool { return reported >= all })
		w.Run(3 * time.Second) // until gossip ends
		o.add(name+" bytes", float64(w.Traffic().Bytes-before)/float64(v.nodes)-idle*w.Now().Sub(began).Seconds())
		for _, do := range back {
			do()
		}
		w.RunUntil(time.Minute, func() bool { return w.AllSee(v.nodes - 1) })
	}
	return o
}

// some draws count different nodes out of n.
func some(rnd rng, n, count int) sim.Set {
	var set sim.Set
	for _, number := range rnd.Perm(n)[:count] {
		set = append(set, uint32(number))
	}
	return set
}

// An absence is a run in which members are cut off or paused for a short time.
type absence struct {
	stops bool // paused instead of cut off
	lasts time.Duration
	at    int
}

func (g absence) name() string {
	what := "cut off"
	if g.stops {
		what = "stopped"
	}
	return fmt.Sprintf("%d of %d %s for %v, downs", g.at, agents, what, g.lasts)
}

// observe counts the downs that all members report.
func (g absence) observe() Observations {
	seed := seedOf("absence", g.at)
	w := warmCluster(seed, agents, tolerating(0, agents))
	rnd, downs := newRNG(seed, "victims"), 0.0
	onDown(w, func(_, _ uint32) { downs++ })
	for range 10 {
		w.Run(5*time.Second + rnd.duration(0, time.Second))
		who := some(rnd, agents, g.at)
		if g.stops {
			for _, n := range who {
				w.Nodes()[n].Pause()
				w.After(g.lasts, w.Nodes()[n].Resume)
			}
		} else {
			w.After(g.lasts, w.Impair("from", who, nil, sim.Link{Cut: true}).End)
			w.After(g.lasts, w.Impair("to", nil, who, sim.Link{Cut: true}).End)
		}
		w.Run(g.lasts + 5*time.Second)
	}
	return Observations{g.name(): {downs}}
}

// absences must not cause a down.
var absences = []absence{
	{false, 4900 * time.Millisecond, 1}, {false, 4900 * time.Millisecond, agents / 10}, {false, 4900 * time.Millisecond, agents / 2},
	{true, 8 * time.Second, 1}, {true, 8 * time.Second, agents / 10}, {true, 8 * time.Second, agents / 2},
}

// The values of Config.LongestPause and the cluster sizes that are compared.
var (
	pauses = []time.Duration{5 * time.Second, 2 * time.Second, swim.Off}
	sizes  = []int{3, 32, 128, 1000}
)

// silentWithoutStreams shows what held streams cost where they cannot help.
var silentWithoutStreams = failureRun{how: machineGone, pause: pauses[0], nodes: agents, at: 1, probesOnly: true}

// failureRuns returns one run for each setup.
func failureRuns() (all []failureRun) {
	for _, nodes := range sizes { // the pause does not matter, and with Off the time is that of a dead machine
		all = append(all, failureRun{how: processGone, pause: pauses[0], nodes: nodes, at: 1})
	}
	for _, pause := range pauses {
		for _, nodes := range sizes {
			all = append(all, failureRun{how: machineGone, pause: pause, nodes: nodes, at: 1})
		}
	}
	return append(all,
		failureRun{how: processGone, pause: pauses[0], nodes: agents, at: 16},
		failureRun{how: processGone, pause: pauses[0], nodes: 40, at: 20},
		silentWithoutStreams,
		failureRun{how: machineGone, pause: pauses[1], nodes: agents, at: 1, loss: 0.05})
}

// tolerances returns runs with several values of Config.LongestPause.
func tolerances() (all []failureRun) {
	for _, how := range []failureKind{processGone, machineGone} {
		for _, pause := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second, 5 * time.Second, 8 * time.Second, 12 * time.Second} {
			all = append(all, failureRun{how: how, pause: pause, nodes: sizes[1], at: 1})
		}
	}
	return all
}

func detectionTrials(full bool) []Trial { return detectionTrialsOf(failureRuns(), full) }

func detectionTrialsOf(runs []failureRun, full bool) []Trial {
	var all longestFirst
	for _, v := range runs {
		repeats := 5
		v.times = 10
		switch {
		case v.isCloseToItsGoals():
			// The median of 150 failures would vary by more than its distance from the goal.
			repeats = 36
			v.times = 25
		case full:
			repeats = 20
		case v.nodes > agents && v.pause == swim.Off:
			continue
		case v.nodes > agents:
			repeats, v.times = 6, 25
		}
		for v.repeat = range repeats {
			all.add(v.nodes*v.nodes*v.times, v.observe)
		}
	}
	for _, v := range tolerances() {
		if !slices.Contains(failureRuns(), v) { // avoids a duplicate
			v.times = 20
			all.add(v.nodes*v.nodes*v.times, v.observe)
		}
	}
	for _, g := range absences {
		all.add(agents*agents*10, g.observe)
	}
	return all.list()
}

func concludeDetection(o Observations, out *Outcome) {
	fig := Figure{
		Title: "When everybody knows that a member is gone",
		Text:  "The median over the size of the cluster, by the kind of failure and by LongestPause.",
		X:     Axis{Label: "members", Log: true}, Y: Axis{Label: "seconds"},
	}
	for _, v := range failureRuns() {
		name := v.name()
		took, ends := o[name], len(o[name+" ends"])
		if ends == 0 {
			continue // with --full only
		}
		p50, p99 := quantile(took, 0.5), quantile(took, 0.99)
		switch most, worst := v.most(); most {
		case 0:
			out.shown(name+", p50 s", p50, ends)
			out.shown(name+", p99 s", p99, ends)
		default:
			heldP50, heldP99 := v.held()
			out.goal(name+", p50 s", most, heldP50, p50, ends)
			out.goal(name+", p99 s", worst, heldP99, p99, ends)
			out.within(name+", noticed by all, %", 100, 100, 100, percent(float64(len(took)), float64(ends)), ends)
		}
		if v.at > 1 || v.loss > 0 || v.probesOnly {
			continue
		}
		if v.nodes == agents {
			out.shown(name+", idle bytes per member and second", mean(o[name+" idle"]), ends)
			out.atMost(name+", bytes per member for it", 1500, 1500, mean(o[name+" bytes"]), ends)
		}
		line := fmt.Sprintf("%s, %v", v.how, v.pause)
		if v.pause == swim.Off {
			line = fmt.Sprintf("%s, %s", v.how, lifeguards)
		}
		fig.series(line, MarkLine).add(float64(v.nodes), p50)
	}
	compareStreams(o, out)
	out.atMost("running members that were reported down", 0, 0, sum(o["wrong downs"]), len(o))
	for _, g := range absences {
		if downs := o[g.name()]; len(downs) > 0 {
			out.atMost(g.name(), 0, 0, sum(downs), 10*g.at)
		}
	}
	out.Figures = append(out.Figures, fig, toleranceFigure(o))
}

// compareStreams checks that held streams neither delay the verdict on a dead machine nor add datagrams.
func compareStreams(o Observations, out *Outcome) {
	v := silentWithoutStreams
	without := v.name()
	v.probesOnly = false
	if with := v.name(); len(o[with]) > 0 && len(o[without]) > 0 {
		out.atMost("machine gone, p50 with held streams, % of that without", 100, 103, percent(quantile(o[with], 0.5), quantile(o[without], 0.5)), len(o[with]))
		out.atMost("idle bytes with held streams, % of those without", 100, 105, percent(mean(o[with+" idle"]), mean(o[without+" idle"])), len(o[with+" idle"]))
	}
}

// toleranceFigure shows the detection time by Config.LongestPause.
func toleranceFigure(o Observations) Figure {
	fig := Figure{
		Title: "What a longer tolerated pause costs",
		Text:  fmt.Sprintf("When everybody knows, in the median of %d members.", sizes[1]),
		X:     Axis{Label: "LongestPause, seconds"}, Y: Axis{Label: "seconds"},
	}
	for _, v := range tolerances() {
		line := fig.series(string(v.how)+" gone", MarkLine)
		if took := o[v.name()]; len(took) > 0 {
			line.add(v.pause.Seconds(), quantile(took, 0.5))
		}
	}
	return fig
}

// most returns the limits for the median and the 99th percentile, in seconds. Zero
// means no limit.
func (v failureRun) most() (median, worst float64) {
	switch {
	case v.pause == swim.Off:
		return 0, 0
	case v.at > 1:
		return 2, 2
	case v.how == processGone:
		return 0.9, 1.05 // the grace, and 150 or 300 ms
	case v.loss > 0:
		return 3.5, 5
	case v.pause == 2*time.Second:
		return 3.2, 4.5
	default:
		return 6.2, 8
	}
}

// isCloseToItsGoals reports whether the setup needs many samples to be judged.
func (v failureRun) isCloseToItsGoals() bool {
	return v.how == machineGone && v.nodes == 1000 && v.pause == 2*time.Second
}

// held returns the limits of the setup that misses its goals, and zeros for the others. By
// chance alone, 900 samples exceed each limit once in 200 runs, as estimated by resampling.
func (v failureRun) held() (median, worst float64) {
	if v.isCloseToItsGoals() {
		return 3.224, 4.604
	}
	return 0, 0
}
