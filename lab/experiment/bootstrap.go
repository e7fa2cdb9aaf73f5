package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// bootstrap is E12: many members join through one seed within ten seconds, and a
// single member joins a large cluster.
var bootstrap = Experiment{
	ID:       "E12",
	Title:    "time to join, for many members at once and for one",
	Source:   "Rapid (Suresh et al. 2018), figure 5 and table 1; requirements of operators",
	trials:   bootstrapTrials,
	conclude: concludeBootstrap,
}

// joinWindow is the time within which all members join.
const joinWindow = 10 * time.Second

var (
	bootstrapSizes = []int{1000, 1500, 2000}
	warmSizes      = []int{100, 1000}
)

func bootstrapTrials(full bool) []Trial {
	var trials longestFirst
	repeats := sized(full, 1, 5)
	for i, n := range bootstrapSizes {
		for repeat := range repeats {
			trials.add(n*n, func() Observations { return observeBootstrap(seedOf("E12", i, repeat), n) })
		}
	}
	for i, n := range warmSizes {
		for repeat := range repeats {
			trials.add(n*n/2, func() Observations { return observeJoiner(seedOf("E12", 100+i, repeat), n) })
		}
	}
	return trials.list()
}

func bootstrapName(what string, nodes int) string { return fmt.Sprintf("%s, N = %d", what, nodes) }

// observeBootstrap measures the time until all members know all, and how much their numbers of known
// members differ until then.
func observeBootstrap(seed uint64, nodes int) Observations {
	w := sim.New(seed, onLAN(holding(sim.LAN.Config)))
	w.Watch = false
	when := newRNG(seed, "joins")
	for range nodes {
		w.Add().Seeds = sim.Nodes(0)
	}
	w.Nodes()[0].Start(sim.Boot{})
	first := joinWindow
	for _, n := range w.Nodes()[1:] {
		at := when.duration(0, joinWindow)
		first = min(first, at)
		w.After(at, func() { n.Start(sim.Boot{}) })
	}
	o := Observations{}
	const step = 100 * time.Millisecond
	for !w.AllSee(nodes-1) && w.Now() < swim.Instant(2*time.Minute) {
		w.Run(step)
		if at := w.Now().Sub(0); at%(500*time.Millisecond) == 0 {
			o.add(bootstrapName("seconds", nodes), at.Seconds())
			o.add(bootstrapName("sizes", nodes), sizeGap(w))
		}
	}
	took := w.Now().Sub(0) - first
	if !w.AllSee(nodes - 1) {
		took = time.Hour
	}
	o.add(bootstrapName("complete", nodes), took.Seconds())
	sent := w.Traffic()
	o.add(bootstrapName("bytes", nodes), float64(sent.Bytes)/float64(nodes))
	return o
}

// sizeGap returns the difference between the largest and the smallest number of known members, in
// percent.
func sizeGap(w *sim.World) float64 {
	least, most := len(w.Nodes()), 0
	for _, n := range w.Nodes() {
		if n.Running() {
			least, most = min(least, n.Core().NumActive()), max(most, n.Core().NumActive())
		}
	}
	return 100 * float64(most-least) / float64(max(most, 1))
}

// observeJoiner lets a member join an existing cluster.
func observeJoiner(seed uint64, nodes int) Observations {
	w := sim.NewKnown(seed, onLAN(holding(sim.LAN.Config)), nodes)

	joiner := w.Add()
	joiner.Seeds = sim.Nodes(0)
	w.ReachOnFirstSend()
	w.Run(10 * time.Second)
	joiner.Start(sim.Boot{})
	from, knows, known := w.Now(), time.Hour, time.Hour
	for w.Now().Sub(from) < 10*time.Second && max(knows, known) == time.Hour {
		w.Run(time.Millisecond)
		if knows == time.Hour && joiner.Core().NumActive() == nodes {
			knows = w.Now().Sub(from)
		}
		if known == time.Hour && everybodyKnows(w, joiner) {
			known = w.Now().Sub(from)
		}
	}
	o := Observations{}
	o.add(bootstrapName("knows", nodes), knows.Seconds())
	o.add(bootstrapName("known", nodes), known.Seconds())
	return o
}

// everybodyKnows reports whether a node is active at all other running nodes.
func everybodyKnows(w *sim.World, one *sim.Node) bool {
	for _, n := range w.Nodes() {
		if m, known := n.Core().Member(one.Number()); n != one && n.Running() && !(known && m.Active()) {
			return false
		}
	}
	return true
}

func concludeBootstrap(o Observations, out *Outcome) {
	for _, n := range bootstrapSizes {
		times := o[bootstrapName("complete", n)]
		if len(times) == 0 {
			continue
		}
		out.atMost(bootstrapName("seconds from the first join until all know all", n), 13, 13, quantile(times, 1), len(times))
		out.shown(bootstrapName("bytes that a member sent until then", n), mean(o[bootstrapName("bytes", n)]), len(times))
	}
	for _, n := range warmSizes {
		knows, known := o[bootstrapName("knows", n)], o[bootstrapName("known", n)]
		if len(knows) == 0 {
			continue
		}
		out.atMost(bootstrapName("seconds until a joining member knows all", n), 1, 1, quantile(knows, 1), len(knows))
		out.atMost(bootstrapName("seconds until all know a joining member", n), 1, 1, quantile(known, 1), len(known))
	}
	f := Figure{
		Title: "Differences between member lists during a mass join",
		Text: "The difference between the most and the fewest members that a member knows, in percent of the most, over the time since the seed started. " +
			"All join within ten seconds.",
		X: Axis{Label: "seconds"},
		Y: Axis{Label: "percent"},
	}
	for _, n := range bootstrapSizes {
		x, y := o[bootstrapName("seconds", n)], o[bootstrapName("sizes", n)]
		if len(x) > 0 {
			cut := 1
			for cut < len(x) && x[cut] >= x[cut-1] { // until the next trial begins
				cut++
			}
			f.Series = append(f.Series, Series{Name: fmt.Sprintf("N = %d", n), Mark: MarkLine, X: x[:cut], Y: y[:cut]})
		}
	}
	out.Figures = append(out.Figures, f)
}
