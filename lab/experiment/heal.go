package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/sim"
)

// healing is E19: a cluster is split into halves that declare each other down, and then the network is
// whole again. All members must soon agree, and none may be reported down in its own half.
var healing = Experiment{
	ID:       "E19",
	Title:    "a partition heals",
	Source:   "requirements of operators",
	trials:   healTrials,
	conclude: concludeHeal,
}

// A split is a cluster that is partitioned for some time.
type split struct {
	nodes  int
	apart  time.Duration
	most   float64 // limit for healing, in seconds; with forget it is the bound of L7
	repeat int
	forget bool // the tombstones expire meanwhile, so only the seeds are contacted
}

func splits(full bool) []split {
	return []split{
		{nodes: 100, apart: 10 * time.Minute, most: 5, repeat: 3},
		{nodes: 1000, apart: 10 * time.Minute, most: 5, repeat: sized(full, 1, 5)},
		{nodes: 4, apart: 10 * time.Minute, most: 164.6, repeat: 10, forget: true},
		{nodes: 6, apart: 10 * time.Minute, most: 168.6, repeat: 10, forget: true},
		{nodes: 200, apart: 10 * time.Minute, most: 558.6, repeat: 2, forget: true},
	}
}

func (s split) name(what string) string {
	if s.forget {
		what += ", forgotten meanwhile"
	}
	return fmt.Sprintf("%s, N = %d", what, s.nodes)
}

func healTrials(full bool) []Trial {
	var trials longestFirst
	for i, s := range splits(full) {
		for repeat := range s.repeat {
			trials.add(s.nodes, func() Observations { return s.observe(seedOf("E19", i, repeat)) })
		}
	}
	return trials.list()
}

func (s split) observe(seed uint64) Observations {
	o := Observations{}
	p := sim.LAN
	if s.forget {
		p.Config.ForgetAfter = s.apart / 3
	}
	w := sim.NewKnown(seed, p, s.nodes)
	w.ReachOnFirstSend()
	if s.forget { // each half has a seed
		for _, n := range w.Nodes() {
			setSeeds(n, 0, 1)
		}
	}
	side := func(n uint32) uint32 { return n % 2 }
	wrong := 0
	onDown(w, func(n, about uint32) {
		if side(n) == side(about) {
			wrong++
		}
	})
	w.Run(10 * time.Second)
	var halves [2][]uint32
	for _, n := range w.Nodes() {
		halves[side(n.Number())] = append(halves[side(n.Number())], n.Number())
	}
	cut := w.Partition(halves[0], halves[1])
	w.Run(s.apart)
	apart := w.AllSee(s.nodes/2 - 1)
	cut.End()
	healed, before := w.Now(), w.Traffic()
	sees := make([]bool, s.nodes)
	for !w.AllSee(s.nodes-1) && w.Now().Sub(healed) < 5*time.Minute {
		w.Run(50 * time.Millisecond)
		for i, n := range w.Nodes() {
			if !sees[i] && n.Core().NumActive() == s.nodes-1 {
				sees[i] = true
				o.add(s.name("course"), w.Now().Sub(healed).Seconds())
			}
		}
	}
	took := w.Now().Sub(healed)
	o.add(s.name("bytes"), float64(w.Traffic().Bytes-before.Bytes)/float64(s.nodes))
	w.Run(30 * time.Second)
	if !apart || !w.AllSee(s.nodes-1) {
		took = time.Hour // the partition had no effect, or did not heal
	}
	o.add(s.name("healed"), took.Seconds())
	o.add(s.name("wrong"), float64(wrong))
	o.add(s.name("renewals"), float64(counters(w).Renewals)/float64(s.nodes))
	return o
}

func concludeHeal(o Observations, out *Outcome) {
	f := Figure{
		Title: "How a partition heals",
		Text: "The part of the members that list all others again, over the time since the partition ended. Before, each half of the cluster held the other one down for ten minutes. " +
			"First the halves make contact, and the accused members refute. Then most members know within a second, and digests find the rest.",
		X: Axis{Label: "seconds"},
		Y: Axis{Label: "part of the members"},
	}
	for _, s := range splits(true) {
		times := o[s.name("healed")]
		if len(times) == 0 {
			continue
		}
		out.atMost(s.name("seconds until all have one view"), s.most, s.most, quantile(times, 1), len(times))
		out.atMost(s.name("members of the own half reported down"), 0, 0, sum(o[s.name("wrong")]), len(times))
		out.shown(s.name("bytes that a member sent until then"), mean(o[s.name("bytes")]), len(times))
		out.shown(s.name("renewals of a member"), mean(o[s.name("renewals")]), len(times))
		if !s.forget {
			f.Series = append(f.Series, distribution(fmt.Sprintf("N = %d", s.nodes), o[s.name("course")], 80))
		}
	}
	out.Figures = append(out.Figures, f)
}
