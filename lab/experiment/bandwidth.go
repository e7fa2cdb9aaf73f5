package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/sim"
)

// bandwidth is E17: the payload of the datagrams that a member sends, in an idle cluster and after
// crashes.
var bandwidth = Experiment{
	ID:       "E17",
	Title:    "bytes that a member sends",
	Source:   "Rapid (Suresh et al. 2018), table 2; requirements of operators",
	trials:   bandwidthTrials,
	conclude: concludeBandwidth,
}

// A bandwidthSetup is a cluster that is measured for a minute.
type bandwidthSetup struct {
	seed           int // setups that are compared have the same
	nodes, crashes int
	mean, max      float64 // KB/s
	wire           sim.Wire
	probesOnly     bool // no streams are held

	heldMean, heldMax float64 // the limits where mean and max are missed
}

var bandwidthSetups = []bandwidthSetup{
	{nodes: 1000, mean: 0.12},
	{seed: 1, nodes: 10_000, mean: 0.12},
	{seed: 2, nodes: 1000, crashes: 10, mean: 0.25, max: 3, heldMean: 0.267, heldMax: 6.7, probesOnly: true},
	{seed: 3, nodes: 1000, mean: 0.22, wire: sim.WireSealed},
	{seed: 2, nodes: 1000, crashes: 10, mean: 0.25, max: 3, heldMean: 0.291, heldMax: 7},
}

func (d bandwidthSetup) name(what string) string {
	switch {
	case d.wire != sim.WirePlain:
		return fmt.Sprintf("%s, N = %d, idle, %v", what, d.nodes, d.wire)
	case d.probesOnly:
		return fmt.Sprintf("%s, N = %d, %d crashes, no held streams", what, d.nodes, d.crashes)
	case d.crashes == 0:
		return fmt.Sprintf("%s, N = %d, idle", what, d.nodes)
	}
	return fmt.Sprintf("%s, N = %d, %d crashes", what, d.nodes, d.crashes)
}

func bandwidthTrials(full bool) []Trial {
	var trials longestFirst
	for _, d := range bandwidthSetups {
		trials.add(d.nodes, alone(d.nodes, func() Observations { return d.observe(seedOf("E17", d.seed, 0)) }))
	}
	return trials.list()
}

// observe records the bytes that each member sends in each second.
func (d bandwidthSetup) observe(seed uint64) Observations {
	p := sim.LAN
	p.Wire, p.Config.HoldStreams = d.wire, !d.probesOnly
	w := sim.NewKnown(seed, p, d.nodes)

	w.ReachOnFirstSend()
	w.Run(20 * time.Second)
	for i := range d.crashes {
		w.After(time.Duration(i)*time.Second/10, w.Nodes()[i*d.nodes/d.crashes].Crash)
	}
	o := Observations{}
	before := make([]uint64, d.nodes)
	for i, n := range w.Nodes() {
		before[i] = n.Traffic.Bytes
	}
	for range 60 {
		w.Run(time.Second)
		for i, n := range w.Nodes() {
			if now := n.Traffic.Bytes; n.Running() {
				o.add(d.name("sent"), float64(now-before[i])/1000)
				before[i] = now
			}
		}
	}
	o.add(d.name("gone"), float64(counters(w).Down))
	return o
}

func concludeBandwidth(o Observations, out *Outcome) {
	f := Figure{
		Title: "What a member sends in a second",
		Text: "The distribution of kilobytes that a member sends in a second: in idle clusters of two sizes, in one where ten members crash, with and without held streams, and in an idle one with encryption. " +
			"An idle member of a large cluster sends as much as one of a small one.",
		X: Axis{Label: "KB in a second"},
		Y: Axis{Label: "part of the seconds"},
	}
	for _, d := range bandwidthSetups {
		sent := o[d.name("sent")]
		if len(sent) == 0 {
			continue
		}
		out.goal(d.name("KB/s that a member sends, mean"), d.mean, d.heldMean, mean(sent), len(sent))
		out.shown(d.name("KB/s that a member sends, p99"), quantile(sent, 0.99), len(sent))
		if most := quantile(sent, 1); d.max > 0 {
			out.goal(d.name("KB/s that a member sends, most"), d.max, d.heldMax, most, len(sent))
			expected := float64(d.crashes * (d.nodes - d.crashes))
			gone := sum(o[d.name("gone")])
			out.within(d.name("records of members that are down"), expected, expected, expected, gone, d.crashes)
		} else {
			out.shown(d.name("KB/s that a member sends, most"), most, len(sent))
		}
		f.Series = append(f.Series, distribution(d.name("")[2:], sent, 200))
	}
	out.Figures = append(out.Figures, f)
}
