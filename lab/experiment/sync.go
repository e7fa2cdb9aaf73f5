package experiment

import (
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// syncCost is E18: the packets that two members need to find and exchange their differences. The cost
// should depend on the number of differences, not of members. Half of the differences are on each
// side. A member with newer metadata is two differences, an old version and a new one.
var syncCost = Experiment{
	ID:       "E18",
	Title:    "what a reconciliation costs",
	Source:   "Practical Rateless Set Reconciliation (2024), for the number of cells",
	trials:   syncTrials,
	conclude: concludeSync,
}

var (
	syncSizes       = []int{1000, 10_000, 100_000}
	syncDifferences = []int{0, 2, 4, 10, 20, 50, 100, 300, 1000}
)

// theoryCells is how many cells are needed on average.
var theoryCells = map[int]float64{2: 3.2, 4: 7, 10: 17.4, 20: 33, 50: 76, 100: 146, 300: 423, 1000: 1378}

func syncName(what string, nodes, d int) string {
	return fmt.Sprintf("%s, N = %d, d = %d", what, nodes, d)
}

func syncTrials(full bool) []Trial {
	var trials longestFirst
	for i, n := range syncSizes {
		draws := max(10, 200_000/n) * sized(full, 1, 10)
		trials.add(n*draws, func() Observations { return observeSync(seedOf("E18", i, 0), n, draws) })
	}
	return trials.list()
}

// observeSync lets two members with many common records differ in some of them, again and again.
func observeSync(seed uint64, members, draws int) Observations {
	w := sim.New(seed, sim.Profile{Name: "pair", Config: silentButForSync(), Links: sim.LAN.Links})
	w.Watch = false
	w.Add().Seeds = nil
	w.Add().Seeds = nil
	known := make([]swim.Update[sim.ID], members)
	for i := range known {
		known[i].ID = sim.ID{Node: uint32(i), Life: 1}
	}
	for _, n := range w.Nodes() {
		n.Start(sim.Boot{Known: known})
	}
	w.ReachOnFirstSend()
	rnd := newRNG(seed, "differences")
	o := Observations{}
	for _, d := range syncDifferences {
		if d >= members {
			break // the members would exchange whole lists
		}
		for range draws {
			for range d / 2 {
				at := 2 + rnd.IntN(members-2)
				known[at].Metadata++
				w.Nodes()[rnd.IntN(2)].Apply(known[at:at+1], false)
			}
			w.Run(time.Second) // reconciliations are rate-limited
			reconcile(w, o, members, d)
		}
	}
	return o
}

// silentButForSync is a configuration without probes and gossip.
func silentButForSync() swim.Config {
	cfg := swim.LAN(1)
	cfg.Period, cfg.RoundTrip, cfg.StallLimit = 24*time.Hour, 12*time.Hour, swim.Off
	cfg.Gossip.Every, cfg.Announce.Every, cfg.AnnounceDown.Every = swim.Off, swim.Off, swim.Off
	return cfg
}

// reconcile makes the first node compare its records with the second.
func reconcile(w *sim.World, o Observations, members, d int) {
	a, b := w.Nodes()[0], w.Nodes()[1]
	before := w.Traffic()
	was := a.Core().Stats().Sent[swim.MessageSync]
	a.Do(func(c *sim.Core, rt swim.Runtime[sim.ID]) error { return c.Sync(b.Core().Self().ID, rt) })
	for range 200 {
		sent := w.Traffic().Packets
		w.Run(5 * time.Millisecond)
		if w.Traffic().Packets == sent {
			break
		}
	}
	o.add(syncName("bytes", members, d), float64(w.Traffic().Bytes-before.Bytes))
	o.add(syncName("trips", members, d), float64(a.Core().Stats().Sent[swim.MessageSync]-was))
	differ := 0.0
	if !slices.EqualFunc(slices.SortedFunc(a.Core().Active(), byNode), slices.SortedFunc(b.Core().Active(), byNode),
		func(x, y swim.Member[sim.ID]) bool {
			return x.ID == y.ID && x.Metadata == y.Metadata || x.ID.Node < 2 && y.ID.Node < 2
		}) {
		differ = 1
	}
	o.add(syncName("differ", members, d), differ)
}

func byNode(x, y swim.Member[sim.ID]) int { return int(x.ID.Node) - int(y.ID.Node) }

func concludeSync(o Observations, out *Outcome) {
	f := Figure{
		Title: "What a reconciliation costs",
		Text: "Bytes of all packets that two members exchange until they know the same, over the number of differences, for three numbers of members: the lines lie on each other. " +
			"The dashed line is the size of the cells alone, on average.",
		X: Axis{Label: "differences", Log: true},
		Y: Axis{Label: "bytes", Log: true},
	}
	smallest := map[int]float64{} // by differences: the mean bytes at the smallest size
	for _, n := range syncSizes {
		line := f.series(fmt.Sprintf("N = %d", n), MarkLine)
		for _, d := range syncDifferences {
			bytes := o[syncName("bytes", n, d)]
			if len(bytes) == 0 {
				continue
			}
			out.atMost(syncName("reconciliations after which the two differ", n, d), 0, 0, sum(o[syncName("differ", n, d)]), len(bytes))
			if small, any := smallest[d]; !any {
				smallest[d] = mean(bytes)
				out.shown(syncName("bytes", n, d), mean(bytes), len(bytes))
			} else {
				out.near(syncName("bytes", n, d), small, 10, mean(bytes), len(bytes))
			}
			out.shown(syncName("round trips", n, d), mean(o[syncName("trips", n, d)]), len(bytes))
			if d > 0 {
				line.add(float64(d), mean(bytes))
			}
		}
	}
	theory := f.series("cells alone", MarkTheory)
	for _, d := range syncDifferences[1:] {
		theory.add(float64(d), 13*theoryCells[d])
	}
	out.Figures = append(out.Figures, f)
}
