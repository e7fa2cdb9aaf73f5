package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// gossipLayer is E7: how fast gossip spreads with the usual constants: to 3 members every 200 ms,
// 4·ceil(log10(N+1)) times.
//
// In the published model, members gossip all the time. Here gossip stops without
// updates, and its first round comes an interval after a new one. So there are three
// measurements: in a cluster that always has updates, which is the model, in one that
// was at rest, and with early rounds.
var gossipLayer = Experiment{
	ID:       "E7",
	Title:    "spread of updates by gossip",
	Source:   "a simulation of the model, with the constants of memberlist",
	Variants: true,
	trials:   gossipTrials,
	conclude: concludeGossip,
}

// A gossipSetup is a cluster with rumours, and the expected times in seconds.
type gossipSetup struct {
	nodes, rumours   int
	t99, last, lossy float64 // lossy is last at 25 % loss
	transmissions    float64
}

func gossipSetups(full bool) []gossipSetup {
	list := []gossipSetup{
		{nodes: 100, rumours: 600, t99: 0.69, last: 0.69, lossy: 0.92, transmissions: 12},
		{nodes: 1000, rumours: 200, t99: 0.80, last: 0.98, lossy: 1.31, transmissions: 16},
	}
	if full {
		list = append(list, gossipSetup{nodes: 10_000, rumours: 100, t99: 0.97, last: 1.31, lossy: 1.73, transmissions: 20})
	}
	return list
}

// A gossipMode is the state of the cluster when a rumour begins.
type gossipMode struct {
	name    string
	apart   time.Duration // mean time between two rumours
	part    int           // divides the number of rumours
	variant variant
}

var (
	busy   = gossipMode{name: "constant updates", apart: 100 * time.Millisecond, part: 1, variant: variant{without: mutate.EarlyGossip}}
	rested = gossipMode{name: "at rest before", apart: 5 * time.Second, part: 5, variant: variant{without: mutate.EarlyGossip}}
	eager  = gossipMode{name: "eager", apart: 5 * time.Second, part: 5} // members pass on new updates at once
)

var gossipLosses = []float64{0, 0.25}

func gossipName(what string, nodes int, loss float64, m gossipMode) string {
	return fmt.Sprintf("%s, N = %d, loss %g %%, %s", what, nodes, 100*loss, m.name)
}

func gossipTrials(full bool) []Trial {
	var trials longestFirst
	for i, g := range gossipSetups(full) {
		for j, m := range []gossipMode{busy, rested, eager} {
			trials.add(g.nodes*g.rumours, alone(g.nodes, m.variant.trial(func() Observations { return g.observe(seedOf("E7", i, j), m) })))
		}
	}
	return trials.list()
}

// gossipOnly is a profile without probes for a day, so only gossip is sent.
func gossipOnly() sim.Profile {
	cfg := sim.Paper.Config
	cfg.Period, cfg.RoundTrip = 24*time.Hour, 12*time.Hour
	cfg.Gossip = swim.Task{Every: 200 * time.Millisecond, Num: 3}
	cfg.Transmissions = swim.Scale{Factor: 4, Base: swim.Base10, Least: 4}
	return sim.Profile{Name: "gossip", Config: cfg, Links: [][]sim.Link{{{}}}}
}

// observe spreads rumours. In a busy cluster the first and last ones only provide the
// load, and are not measured.
func (g gossipSetup) observe(seed uint64, m gossipMode) Observations {
	const last = 10 * time.Second
	o := Observations{}
	p := gossipOnly()
	w := sim.NewKnown(seed, p, g.nodes)
	r := listen(w, seed)
	for _, loss := range gossipLosses {
		lossy := w.Impair("loss", nil, nil, sim.Link{Loss: loss})
		first, warm := len(r.list), 0
		if m == busy {
			warm = 30
		}
		r.spread(g.rumours/m.part+2*warm, m.apart, last)
		r.observe(o, r.list[first+warm:len(r.list)-warm], 1, func(what string) string { return gossipName(what, g.nodes, loss, m) })
		lossy.End()
	}
	return o
}

func concludeGossip(o Observations, out *Outcome) {
	for _, m := range []gossipMode{busy, rested, eager} {
		for _, g := range gossipSetups(true) {
			for _, loss := range gossipLosses {
				g.conclude(o, out, loss, m)
			}
		}
	}
	out.Figures = append(out.Figures, gossipCourse(o), gossipGrowth(o))
}

// conclude compares the values of the model, and shows the others.
func (g gossipSetup) conclude(o Observations, out *Outcome, loss float64, m gossipMode) {
	of := func(what string) []float64 { return o[gossipName(what, g.nodes, loss, m)] }
	metric := func(what string) string { return gossipName(what, g.nodes, loss, m) }
	count, all := len(of("last")), mean(of("last"))
	switch {
	case count == 0:
		return
	case m == eager && loss == 0:
		out.atMost(metric("seconds until fewer than 1 % do not know"), 0.25, 0.25, mean(of("t99")), count)
		out.shown(metric("seconds until all know"), all, count)
	case m != busy:
		out.shown(metric("seconds until fewer than 1 % do not know"), mean(of("t99")), count)
		out.shown(metric("seconds until all know"), all, count)
	case loss > 0:
		out.near(metric("seconds until all know"), g.lossy, 10, all, count)
	default:
		out.near(metric("seconds until fewer than 1 % do not know"), g.t99, 10, mean(of("t99")), count)
		out.near(metric("seconds until all know"), g.last, 10, all, count)
	}
	out.within(metric("transmissions per member"), g.transmissions, g.transmissions, g.transmissions, mean(of("told")), count*g.nodes)
	out.shown(metric("part of the members that never hear"), mean(of("missed"))/float64(g.nodes), count*g.nodes)
}

// gossipCourse returns a figure of how many members know a rumour over time.
func gossipCourse(o Observations) Figure {
	f := Figure{
		Title: "How updates spread by gossip",
		Text: "The part of the members that know an update, over the time since the first one learnt it, averaged over several updates. " +
			"Each member sends it to three others every 200 ms. In a cluster that was idle, a receiver waits a full interval before it gossips, so the curve has steps.",
		X: Axis{Label: "seconds"},
		Y: Axis{Label: "part of the members that know"},
	}
	for _, m := range []gossipMode{busy, rested, eager} {
		for _, g := range gossipSetups(true) {
			if course := o[gossipName("course", g.nodes, 0, m)]; len(course) > 0 {
				f.Series = append(f.Series, distribution(fmt.Sprintf("N = %d, %s", g.nodes, m.name), course, 80))
			}
		}
	}
	return f
}

// gossipGrowth shows how the times grow with the number of members.
func gossipGrowth(o Observations) Figure {
	f := Figure{
		Title: "Time that gossip takes over the size of the cluster",
		Text: "Seconds until all members know, with and without loss. They grow with the logarithm of the number of members. " +
			"The dashed lines are from a simulation of the model, in which all gossip all the time.",
		X: Axis{Label: "members", Log: true},
		Y: Axis{Label: "seconds"},
	}
	for _, loss := range gossipLosses {
		name := fmt.Sprintf("loss %g %%", 100*loss)
		measured, model := Series{Name: name, Mark: MarkLine}, Series{Name: name + ", model", Mark: MarkTheory}
		quiet := Series{Name: name + ", " + rested.name, Mark: MarkLine}
		for _, g := range gossipSetups(true) {
			expected := g.last
			if loss > 0 {
				expected = g.lossy
			}
			model.add(float64(g.nodes), expected)
			if times := o[gossipName("last", g.nodes, loss, busy)]; len(times) > 0 {
				measured.add(float64(g.nodes), mean(times))
			}
			if times := o[gossipName("last", g.nodes, loss, rested)]; len(times) > 0 {
				quiet.add(float64(g.nodes), mean(times))
			}
		}
		f.Series = append(f.Series, measured, model, quiet)
	}
	return f
}
