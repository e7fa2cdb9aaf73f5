package experiment

import (
	"fmt"
	"math"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// infection is E5: how fast updates spread with pings and acks only, as in the SWIM paper.
//
// Each member that knows an update sends it with every ping and ack, up to a limit. So their number
// grows by a factor of about e² in a period, at first.
var infection = Experiment{
	ID:       "E5",
	Title:    "spread of updates with probes",
	Source:   "SWIM, figure 3b, and a simulation of the model",
	trials:   infectionTrials,
	conclude: concludeInfection,
}

// An infectionSetup is a cluster with rumours that spread with probes, and the
// expected times in periods.
type infectionSetup struct {
	nodes           int
	rumours, atLoss int // number of rumours without and with loss
	parts           int // trials that the rumours are divided among
	helpers         int // relays of the model with packet loss
	t50, t99, last  float64
	lossy           float64 // last at 10 % loss
	instead         float64 // replaces lossy if the published value is wrong
}

// infections are published values, from few runs of the model. An exact program of the model (see the
// tests) gets 2.08 instead of 2.3 for ten members, and 8.08 instead of 7.4 for a thousand at 10 %
// loss. This is just within ten percent, so many rumours are needed. For ten thousand members it gets
// 10.5 instead of 9.6, so the value of that program is expected there.
func infections(full bool) []infectionSetup {
	list := []infectionSetup{
		{nodes: 10, rumours: 32_000, atLoss: 8000, parts: 1, helpers: 6, t50: 1.1, t99: 2.3, last: 2.3, lossy: 2.7},
		{nodes: 56, rumours: 1000, atLoss: 1500, parts: 1, helpers: 6, t50: 2.5, t99: 4.1, last: 4.1, lossy: 4.4},
		{nodes: 1000, rumours: 240, atLoss: 800, parts: 2, helpers: 6, t50: 4.1, t99: 5.7, last: 6.3, lossy: 7.4},
	}
	if full {
		list = append(list, infectionSetup{nodes: 10_000, rumours: 30, atLoss: 60, parts: 1, helpers: 12, t50: 5.6, t99: 7.2, last: 8.0, lossy: 9.6, instead: 10.5})
	}
	return list
}

// A spreadMode has the loss rate, and the packets that carry rumours: pings and acks,
// as in the paper, or all packets of the protocol.
//
// In the model there are no other updates. To avoid suspicions, which would take room in the packets,
// there are more relays than usual. Among ten thousand members this is not enough: so many probes fail
// there that rumours have to wait for refutations.
type spreadMode struct {
	loss float64
	all  bool
}

var spreadModes = []spreadMode{{}, {loss: 0.1}, {loss: 0.1, all: true}}

// helpers returns the number of relays for an indirect probe.
func (c spreadMode) helpers(in infectionSetup) int {
	if c.loss > 0 && !c.all {
		return in.helpers
	}
	return sim.Paper.Config.IndirectProbes
}

// count returns the number of rumours. Values that are not compared need fewer.
func (c spreadMode) count(in infectionSetup) int {
	switch {
	case c.all:
		return in.atLoss / 8
	case c.loss > 0:
		return in.atLoss
	}
	return in.rumours
}

func (c spreadMode) name(what string, nodes int) string {
	name := fmt.Sprintf("%s, N = %d, loss %g %%", what, nodes, 100*c.loss)
	if c.all {
		name += ", updates in all packets"
	}
	return name
}

func infectionTrials(full bool) []Trial {
	var trials longestFirst
	for i, in := range infections(full) {
		for part := range in.parts {
			trials.add(in.nodes*(in.rumours+in.atLoss)/in.parts, alone(in.nodes, func() Observations {
				return in.observe(seedOf("E5", i, part))
			}))
		}
	}
	return trials.list()
}

// observe lets rumours spread, a dozen at a time, so that they do not delay each other. Each is sent
// about twice in a period.
func (in infectionSetup) observe(seed uint64) Observations {
	o := Observations{}
	p := undecided(sim.Paper)
	w := sim.NewKnown(seed, p, in.nodes)
	w.ReachOnFirstSend()
	w.Run(periods(p, 2)) // by then all have begun to probe
	r := listen(w, seed)
	apart := periods(p, limitOf(in.nodes)) / 2 / 12
	for _, c := range spreadModes {
		lossy := w.Impair("loss", nil, nil, sim.Link{Loss: c.loss})
		setRelays(w, c.helpers(in))
		w.Carries = func(m swim.Message) bool { return c.all || m == swim.MessagePing || m == swim.MessageAck }
		first := len(r.list)
		r.spread(c.count(in)/in.parts, apart, periods(p, 30))
		r.observe(o, r.list[first:], p.Config.Period.Seconds(), func(what string) string { return c.name(what, in.nodes) })
		lossy.End()
	}
	return o
}

// limitOf returns how often a member of a cluster sends a rumour.
func limitOf(nodes int) int { return 3 * int(math.Ceil(math.Log(float64(nodes+1)))) }

func concludeInfection(o Observations, out *Outcome) {
	for _, in := range infections(true) {
		for _, c := range spreadModes {
			of := func(what string) []float64 { return o[c.name(what, in.nodes)] }
			count, all := len(of("last")), mean(of("last"))
			metric := func(what string) string { return c.name("periods until "+what, in.nodes) }
			switch {
			case count == 0: // it was not run
				continue
			case c.all:
				out.shown(metric("all know"), all, count)
			case c.loss > 0 && in.instead > 0:
				out.near(metric("all know"), in.instead, 10, all, count)
				out.beside(metric("all know")+", beside what was published", in.lossy, all, count)
			case c.loss > 0:
				out.near(metric("all know"), in.lossy, 10, all, count)
			default:
				out.near(metric("half know"), in.t50, 10, mean(of("t50")), count)
				out.near(metric("fewer than 1 % do not know"), in.t99, 10, mean(of("t99")), count)
				out.near(metric("all know"), in.last, 10, all, count)
				if in.nodes == 56 {
					out.within("periods until half know, N = 56, median", 2, 1, 3, quantile(of("t50"), 0.5), count)
				}
			}
			out.atMost(c.name("part of the members that never hear", in.nodes), 0, 1e-3, mean(of("missed"))/float64(in.nodes), count*in.nodes)
		}
	}
	out.Figures = append(out.Figures, infectionCourse(o), infectionGrowth(o))
}

// infectionCourse returns a figure of how many members know a rumour over time.
func infectionCourse(o Observations) Figure {
	f := Figure{
		Title: "How updates spread with probes",
		Text: "The part of the members that know an update, over the periods since the first one learnt it, averaged over several updates. " +
			"Each member passes it on with the pings and acks that it sends anyway. Ten times as many members take less than two periods more.",
		X: Axis{Label: "periods"},
		Y: Axis{Label: "part of the members that know"},
	}
	for _, in := range infections(true) {
		for _, c := range spreadModes {
			if course := o[c.name("course", in.nodes)]; len(course) > 0 && !c.all {
				f.Series = append(f.Series, distribution(fmt.Sprintf("N = %d, loss %g %%", in.nodes, 100*c.loss), course, 80))
			}
		}
	}
	return f
}

// infectionGrowth shows how the times grow with the number of members.
func infectionGrowth(o Observations) Figure {
	f := Figure{
		Title: "Time that updates take over the size of the cluster",
		Text: "Periods until half, nearly all and all of the members know, without loss. They grow with the logarithm of the number of members, so the lines are straight on this scale. " +
			"The dashed lines are from a simulation of the paper's model alone.",
		X: Axis{Label: "members", Log: true},
		Y: Axis{Label: "periods"},
	}
	for _, line := range []struct {
		what, name string
		expected   func(in infectionSetup) float64
	}{
		{"t50", "half", func(in infectionSetup) float64 { return in.t50 }},
		{"t99", "more than 99 %", func(in infectionSetup) float64 { return in.t99 }},
		{"last", "all", func(in infectionSetup) float64 { return in.last }},
	} {
		measured, model := Series{Name: line.name, Mark: MarkLine}, Series{Name: line.name + ", model", Mark: MarkTheory}
		for _, in := range infections(true) {
			model.add(float64(in.nodes), line.expected(in))
			if times := o[spreadMode{}.name(line.what, in.nodes)]; len(times) > 0 {
				measured.add(float64(in.nodes), mean(times))
			}
		}
		f.Series = append(f.Series, measured, model)
	}
	return f
}
