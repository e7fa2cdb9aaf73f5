package experiment

import (
	"fmt"
	"math"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// probeTime is E1: the time until a crashed member is probed.
//
// Each member probes another one in each period, so a member is probed once per period on average. If
// the members are not in step, as in every real cluster, the time until the first probe has an
// exponential distribution with a mean of one period. The failure shows a period later, when the probe
// ends.
//
// The paper assumes that all members begin their periods together. The first failed probe is then in
// period 1/(1-1/e) = 1.582 after the crash on average.
//
// Members that are down do not probe, which makes the waits at most 1 % longer here.
var probeTime = Experiment{
	ID:     "E1",
	Title:  "time until the first failed probe of a crashed member",
	Source: "SWIM, section 3.1 and figure 3a",
	trials: probeTimeTrials,
	conclude: func(o Observations, out *Outcome) {
		for _, s := range probeTimeSetups(true) {
			s.conclude(o, out)
		}
		concludeTrend(o, out)
		out.Figures = probeTimeFigures(o)
	},
}

// A probeSetup is a cluster in which some members are always down. When one was
// probed, it comes back and another one crashes.
type probeSetup struct {
	nodes    int
	gone     int  // down all the time, and not observed
	moving   int  // others that are down at any time
	lockstep bool // all begin their periods at the same moment
	samples  int
	parts    int // trials that the samples are divided among
}

// probeTimeSetups are in the order of the output. With so many samples, a correct program exceeds a
// tolerance once in a hundred runs.
func probeTimeSetups(full bool) []probeSetup {
	setups := []probeSetup{
		{nodes: 10, moving: 1, lockstep: true, samples: 12_000, parts: 1},
		{nodes: 100, moving: 2, lockstep: true, samples: 12_000, parts: 1},
		{nodes: 1000, moving: 10, lockstep: true, samples: 12_000, parts: 2},
		{nodes: 10, moving: 1, samples: 12_000, parts: 1},
		{nodes: 100, moving: 2, samples: 15_000, parts: 1},
		{nodes: 201, gone: 47, moving: 6, samples: 14_000, parts: 1},
		{nodes: 1000, moving: 13, samples: 12_000, parts: 2},
	}
	if full {
		setups = append(setups,
			probeSetup{nodes: 10_000, moving: 100, lockstep: true, samples: 12_000, parts: 1},
			probeSetup{nodes: 10_000, moving: 130, samples: 13_000, parts: 1})
	}
	return setups
}

// smallSetup and largeSetup are the indexes of two setups that differ only in size.
const smallSetup, largeSetup = 4, 6

func probeTimeTrials(full bool) []Trial {
	var trials longestFirst
	for i, s := range probeTimeSetups(full) {
		for part := range s.parts {
			trials.add(s.nodes*s.samples/s.moving/s.parts, alone(s.nodes, func() Observations {
				return s.observe(seedOf("E1", i, part), s.samples/s.parts)
			}))
		}
	}
	return trials.list()
}

func (s probeSetup) name() string {
	if s.lockstep {
		return fmt.Sprintf("in step, N = %d", s.nodes)
	}
	if s.gone > 0 {
		return fmt.Sprintf("N = %d, a quarter of the others down", s.nodes)
	}
	return fmt.Sprintf("N = %d", s.nodes)
}

// withoutGossip is a profile in which failed probes are notified, but not gossiped,
// and no member is declared down, because it would not be probed again. Packets have
// no room for suspicions, to save time.
func withoutGossip() sim.Profile {
	p := terse(undecided(sim.Paper))
	p.Config.Notify.ProbeFailed = true
	p.Config.Confirmations, p.Config.MaxSuspicion = 3, 100
	// Relays answer soon, so that a crashed member can soon come back.
	p.Config.RoundTrip = p.Config.Period / 15
	return p
}

// observe crashes members until it has the samples, or a time limit is reached.
func (s probeSetup) observe(seed uint64, samples int) Observations {
	p := withoutGossip()
	w := sim.NewKnown(seed, p, s.nodes)
	w.Carries = func(swim.Message) bool { return false }
	w.Backlog = -1 // packets to members that are down are lost
	c := &probeRun{probeSetup: s, w: w, rng: newRNG(seed, "crashes"), period: p.Config.Period, outages: make([]outage, s.nodes), probing: make([]int, s.nodes)}
	w.OnPacket(c.onPacket)
	for _, n := range w.Nodes() {
		n.OnNotify = func(note swim.Notification[sim.ID]) { c.notified(n, note) }
		if s.lockstep {
			align(n)
		}
	}
	for _, n := range w.Nodes()[:s.gone] {
		n.Crash()
	}
	w.Run(minUptime * c.period)
	for range s.moving {
		w.After(c.between(), c.crash)
	}
	for most := 10 * samples; len(c.waits) < samples && most > 0; most-- {
		w.Run(c.period)
	}
	return Observations{
		"waits, " + s.name():  c.waits[:min(samples, len(c.waits))],
		"spared, " + s.name(): {float64(c.spared)},
	}
}

// minUptime is the shortest number of periods that a member stays up. Just after a
// crash was noticed, its prober will not probe it again for some time, which matters
// in a small cluster.
const minUptime = 10

// A probeRun is a running cluster of a probeSetup.
type probeRun struct {
	probeSetup
	w       *sim.World
	rng     rng
	period  time.Duration
	outages []outage  // the latest one of each node
	probing []int     // by node: its running probes of crashed members
	waits   []float64 // in periods
	spared  int       // first probes that did not fail
}

// An outage is a crash of a member, with the first probe after it.
type outage struct {
	since  swim.Instant
	down   bool // and not probed yet
	back   swim.Instant
	prober *sim.Node
	number uint32 // of the probe
	failed bool   // according to its prober
}

// align restarts the probe timer of a node by changing its settings. Nodes that are
// aligned at the same moment stay in step, as in the synchronous model of the paper.
func align(n *sim.Node) {
	cfg := n.Core().Config()
	cfg.RoundTrip -= time.Millisecond
	n.Do(func(core *sim.Core, rt swim.Runtime[sim.ID]) error { return core.Configure(cfg, rt) })
}

// between returns the time until the next crash. Members in step crash at the end of a
// period: waits are counted in whole periods there, so an earlier crash would only
// keep the member down for longer.
func (c *probeRun) between() time.Duration {
	if c.lockstep {
		return c.period - time.Millisecond
	}
	return c.rng.duration(1, c.period-1)
}

// crash crashes a member that was up for long enough, and whose own probes are not needed to notice
// another crash.
func (c *probeRun) crash() {
	for range 1000 {
		n := c.w.Nodes()[c.rng.IntN(c.nodes)]
		if n.Running() && !c.outages[n.Number()].down && c.probing[n.Number()] == 0 && c.w.Now() >= c.outages[n.Number()].back.Add(minUptime*c.period) {
			n.Pause()
			c.outages[n.Number()] = outage{since: c.w.Now(), down: true}
			return
		}
	}
	c.w.After(c.period, c.crash)
}

// onPacket records the first ping to a member that is down. The member comes back when
// relays cannot reach it in time either, and the next one crashes. It continues with a
// probe, so it comes back at the beginning of a period if all members are in step.
func (c *probeRun) onPacket(n *sim.Node, p *swim.Packet[sim.ID], wrote bool) {
	h := &p.Header
	for i := range p.Updates {
		p.Updates[i].Sent = true // otherwise unsent updates would fill the backlog
	}
	if !wrote || h.Message != swim.MessagePing || !c.outages[h.Dst.Node].down {
		return
	}
	at, began := c.w.Nodes()[h.Dst.Node], c.w.Now()
	o := &c.outages[at.Number()]
	o.down, o.prober, o.number = false, n, h.Number
	c.probing[n.Number()]++
	back, crash := c.period, c.between()
	if !c.lockstep {
		back = c.period/10 + c.rng.duration(0, c.period)
		crash += back // the first probe of the returning member must not hit the next crash
	}
	o.back = began.Add(back)
	c.w.At(o.back, at.Resume)
	c.w.After(crash, c.crash)
	// The result is known when the next probe begins.
	c.w.After(c.period+time.Millisecond, func() { c.judge(at, began) })
}

// notified records that the probe of a crashed member failed.
func (c *probeRun) notified(n *sim.Node, note swim.Notification[sim.ID]) {
	o := &c.outages[note.Member.ID.Node]
	if note.Kind == swim.NotifyProbeFailed && n == o.prober && note.Number == o.number {
		o.failed = true
	}
}

// judge records the time until the first probe, if that probe failed.
func (c *probeRun) judge(n *sim.Node, began swim.Instant) {
	o := &c.outages[n.Number()]
	c.probing[o.prober.Number()]--
	if !o.failed {
		c.spared++
		return
	}
	periods := float64(began.Sub(o.since)) / float64(c.period)
	if c.lockstep {
		periods = math.Ceil(periods)
	}
	c.waits = append(c.waits, periods)
}

// conclude compares the observations with the published values.
func (s probeSetup) conclude(o Observations, out *Outcome) {
	waits := o["waits, "+s.name()]
	average, count := mean(waits), len(waits)
	if count == 0 && len(o["spared, "+s.name()]) == 0 {
		return // it was not run
	}
	metric := "periods until the first failed probe begins, " + s.name()
	switch {
	case s.lockstep:
		metric = fmt.Sprintf("in step: period of the first failed probe, N = %d, mean", s.nodes)
		if s.nodes < 100 {
			// The paper has random targets. Here members probe in rounds, so long waits are rarer,
			// which matters in small clusters. The published value is only shown there.
			out.near(metric, firstProbeInStep(s.nodes), 2, average, count)
			out.beside(metric+", beside targets drawn at random", 1.53, average, count)
		} else {
			out.near(metric, 1.582, 2, average, count)
		}
	case s.gone > 0:
		out.near(metric+", mean", 1/0.75, 3, average, count)
	case s.nodes < 100:
		out.near(metric+", mean", 0.91, 3, average, count)
	default:
		out.near(metric+", mean", 1, 3, average, count)
		out.near(metric+", 99th percentile", 4.6, 5, quantile(waits, 0.99), count)
	}
	if spared := sum(o["spared, "+s.name()]); spared > 0 { // reported only if it happens
		out.atMost("probes of crashed members that do not fail, "+s.name(), 0, 0, spared, count+int(spared))
	}
}

// concludeTrend checks that the wait does not depend on the size of the cluster.
func concludeTrend(o Observations, out *Outcome) {
	setups := probeTimeSetups(false)
	a, b := o["waits, "+setups[smallSetup].name()], o["waits, "+setups[largeSetup].name()]
	if len(a) > 0 && len(b) > 0 {
		out.near("mean wait at N = 1000 by that at N = 100", 1, 4, mean(b)/mean(a), len(a)+len(b))
	}
}

// firstProbeInStep returns the mean number of whole periods until one of n-1 members probes another
// one, if each probes in rounds of random order. For many members it is 1/(1-1/e).
func firstProbeInStep(n int) float64 {
	others := float64(n - 1)
	sum, one := 0.0, 1.0 // one is the probability that a given member has not probed it yet
	for i := 0; one > 1e-9; i++ {
		sum += math.Pow(one, others)
		one = max(0, one-gapBeyond(n-1, i)/others)
	}
	return sum
}

// gapBeyond is the probability that two probes of the same target, out of m, are more
// than periods apart. A target at place i in one round and j in the next has a gap of
// m-i+j.
func gapBeyond(m, periods int) float64 {
	if rest := 2*m - 1 - periods; periods >= m {
		return float64(max(rest, 0)*(max(rest, 0)+1)) / float64(2*m*m)
	}
	return 1 - float64(periods*(periods+1))/float64(2*m*m)
}

func probeTimeFigures(o Observations) []Figure {
	const points = 80
	f := Figure{
		Title: "Until somebody probes a crashed member",
		Text: "For each time, the part of all crashed members that somebody had begun to probe by then. " +
			"The lines lie on that of theory, 1 - exp(-t): how fast a crash is noticed does not depend on the size of the cluster. " +
			"Among ten members it is a little faster, because each of them comes round within nine periods. " +
			"Where a quarter of the others are down fewer probe, and it takes 1/0.75 times as long.",
		X: Axis{Label: "periods since the crash"},
		Y: Axis{Label: "part of the crashed members"},
	}
	steps := Figure{
		Title: "The same with synchronous periods",
		Text: "The synchronous model of the SWIM paper: everybody sends its probe at the same moment. " +
			"A crashed member stays unprobed for a whole period with probability 1/e, so the bars follow a geometric distribution with a mean of 1.58 periods. " +
			"Among ten members it is 1.49 here and 1.53 in the paper, where each target is drawn anew: " +
			"probing in rounds avoids long waits, which matters in small clusters.",
		X: Axis{Label: "periods until the first failed probe"},
		Y: Axis{Label: "part of the crashed members"},
	}
	for _, s := range probeTimeSetups(true) {
		waits := o["waits, "+s.name()]
		if len(waits) == 0 {
			continue
		}
		if s.lockstep {
			steps.Series = append(steps.Series, counted(fmt.Sprintf("N = %d", s.nodes), waits, 8))
		} else {
			f.Series = append(f.Series, distribution(s.name(), waits, points))
		}
	}
	f.Series = append(f.Series, exponential("1 - exp(-t)", 1), exponential("1 - exp(-0.75 t)", 0.75))
	geometric := steps.series("theory", MarkTheory)
	for i := range 8 {
		geometric.add(float64(i+1), math.Exp(-float64(i))*(1-math.Exp(-1)))
	}
	return []Figure{f, steps}
}

// exponential returns the cumulative exponential distribution.
func exponential(name string, rate float64) Series {
	s := Series{Name: name, Mark: MarkTheory}
	for i := range 80 {
		t := float64(i) / 10
		s.add(t, 1-math.Exp(-rate*t))
	}
	return s
}
