package experiment

import (
	"fmt"
	"math"

	"github.com/selkie-go/selkie/sim"
)

// falseSuspicion is E4: how often a probe of a healthy member fails because of packet loss.
//
// A probe fails if the ping or its ack is lost, and for each of the k relays at least one of four
// packets. So each relay makes failures rarer by the same factor.
var falseSuspicion = Experiment{
	ID:       "E4",
	Title:    "failed probes of healthy members",
	Source:   "SWIM, section 3.1",
	trials:   suspicionTrials,
	conclude: concludeSuspicion,
}

// A lossySetup has a loss rate, a number of relays and a number of probes. The probes
// are enough for 700 failures, so the tolerance of 10 % is 2.5 standard errors. If
// failures are too rare for that, only an upper bound is checked.
type lossySetup struct {
	loss    float64
	helpers int
	probes  int
	parts   int // trials that the probes are divided among
	rare    bool
}

var lossySetups = []lossySetup{
	{loss: 0.01, helpers: 1, probes: 900_000, parts: 3},
	{loss: 0.01, helpers: 2, probes: 200_000, parts: 1, rare: true},
	{loss: 0.01, helpers: 3, probes: 200_000, parts: 1, rare: true},
	{loss: 0.05, helpers: 1, probes: 60_000, parts: 1},
	{loss: 0.05, helpers: 2, probes: 300_000, parts: 1},
	{loss: 0.05, helpers: 3, probes: 1_200_000, parts: 4},
	{loss: 0.10, helpers: 1, probes: 40_000, parts: 1},
	{loss: 0.10, helpers: 2, probes: 60_000, parts: 1},
	{loss: 0.10, helpers: 3, probes: 150_000, parts: 1},
}

// suspicionNodes is the number of members. The result does not depend on it.
const suspicionNodes = 100

func suspicionTrials(bool) []Trial {
	var trials longestFirst
	for i, l := range lossySetups {
		for part := range l.parts {
			trials.add(l.probes/l.parts, func() Observations {
				return l.observe(seedOf("E4", i, part), suspicionNodes, l.probes/l.parts)
			})
		}
	}
	return trials.list()
}

func (l lossySetup) name() string { return fmt.Sprintf("loss %g %%, k = %d", 100*l.loss, l.helpers) }

// observe counts all probes and the failed ones.
func (l lossySetup) observe(seed uint64, n, probes int) Observations {
	p := terse(undecided(sim.Paper))
	p.Config.IndirectProbes = l.helpers
	w := sim.NewKnown(seed, p, n)
	w.ReachOnFirstSend()
	w.Impair("loss", nil, nil, sim.Link{Loss: l.loss})
	w.Run(periods(p, 2)) // by then a probe has ended at each member
	before := counters(w)
	w.Run(periods(p, probes/n))
	after := counters(w)
	return Observations{
		"probes, " + l.name(): {float64(after.Probes - before.Probes)},
		"failed, " + l.name(): {float64(after.ProbesFailed - before.ProbesFailed)},
	}
}

// theory is the probability that a probe fails.
func (l lossySetup) theory() float64 {
	q := 1 - l.loss // a packet arrives
	return (1 - q*q) * math.Pow(1-q*q*q*q, float64(l.helpers))
}

func concludeSuspicion(o Observations, out *Outcome) {
	f := Figure{
		Title: "Probes of healthy members that fail",
		Text: "The part of all probes of healthy members that fail, over the number of relays. " +
			"Each relay makes failures rarer by a constant factor, so the points lie on straight lines on this scale; the dashed lines are theory. " +
			"A failed probe raises a suspicion, which the member can refute: it is not yet a wrong verdict.",
		X: Axis{Label: "relays"},
		Y: Axis{Label: "failed probes by all probes", Log: true},
	}
	for _, l := range lossySetups {
		probes, failed := sum(o["probes, "+l.name()]), sum(o["failed, "+l.name()])
		if probes == 0 {
			continue
		}
		expected := l.theory()
		if l.rare {
			// The value that 99 of 100 runs do not exceed, according to theory.
			most := math.Ceil(1e6*poissonUpper(poissonQuantile(expected*probes, 0.99))/probes) / 1e6
			out.atMost("failed probes by all probes, "+l.name()+", 95 % upper bound", expected, most, poissonUpper(int(failed))/probes, int(probes))
		} else {
			out.near("failed probes by all probes, "+l.name(), expected, 10, failed/probes, int(probes))
		}
		name := fmt.Sprintf("loss %g %%", 100*l.loss)
		points := f.series(name, MarkPoints)
		if failed > 0 { // zero has no place on a logarithmic axis
			points.add(float64(l.helpers), failed/probes)
		}
		f.series(name+", theory", MarkTheory).add(float64(l.helpers), expected)
	}
	out.Figures = append(out.Figures, f)
}

// poissonQuantile returns a quantile of the Poisson distribution with a mean.
func poissonQuantile(mean, part float64) int {
	events := 0
	for atMost(events, mean) < part {
		events++
	}
	return events
}
