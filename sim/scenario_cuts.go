package sim

import (
	"fmt"
	"time"
)

// Some links fail for good, but at least one member still reaches all others. Rules 3.14 and 4.17.
var partialCuts = script{
	name:    "partial-cuts",
	text:    "Links are cut between two of three zones, between halves with one bridge, and around a member with one link. Nobody is declared down, and the suspicions end (L24).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		for _, size := range []int{5, safeFromTheStart, 24} {
			w.form(size - len(w.nodes))
			for turn, cut := range cutShapes {
				if cut.isOneWay && size > safeFromTheStart {
					continue // L24 does not cover this, which can cause a late verdict.
				}
				w.Run(settlingTime + time.Duration(2*size)*time.Second)
				w.awaitContacts()
				w.keepCut(cut, turn)
			}
		}
	},
}

const (
	// In clusters of more than safeFromTheStart members, and to a cut in one direction, L24 applies
	// only after searchTime, because random choices may miss the only bridge at first.
	safeFromTheStart = 10
	searchTime       = 30 * time.Second
)

// A cutShape says which packets are lost between members, by their places. The member in place 0
// reaches all others.
type cutShape struct {
	name  string
	loses func(from, to int) bool
	// becomesCalm says that all members soon find a bridge, because they often probe across the cut.
	becomesCalm bool
	isOneWay    bool
}

var cutShapes = []cutShape{
	{name: "two of three zones", becomesCalm: true, loses: func(from, to int) bool { return from%3+to%3 == 3 }},
	{name: "one bridge", becomesCalm: true, loses: func(from, to int) bool { return min(from, to) > 0 && from%2 != to%2 }},
	{name: "one direction", isOneWay: true, loses: func(from, to int) bool { return from > 0 && from%2 == 0 && to%2 == 1 }},
	{name: "one link", loses: func(from, to int) bool { return min(from, to) == 1 }},
}

// awaitContacts gives the members one more round of probes, if they need it to reach each other. A
// member that joins during a round may have its turn only at the end of the next one.
func (w *scenarioWorld) awaitContacts() {
	round := time.Duration(2*len(w.nodes)) * time.Second
	w.check("L24", w.RunUntil(round, w.haveAllMet), "the members have not all reached each other")
}

func (w *scenarioWorld) haveAllMet() bool {
	for _, n := range w.nodes {
		for _, peer := range w.nodes {
			if peer != n && !n.core.Reached(peer.core.Self().ID) {
				return false
			}
		}
	}
	return true
}

// cutLinks begins a cut. The places are rotated by turn, so that the relay that members remember
// from the previous cut is the wrong one.
func (w *scenarioWorld) cutLinks(shape cutShape, turn int) (cuts []*Impairment) {
	size := len(w.nodes)
	for from := range size {
		beyond := Set{}
		for to := range size {
			if from != to && shape.loses((from+turn)%size, (to+turn)%size) {
				beyond = append(beyond, uint32(to))
			}
		}
		cuts = append(cuts, w.Impair(fmt.Sprint(shape.name, " ", from), Nodes(uint32(from)), beyond, Link{Cut: true}))
	}
	return cuts
}

// keepCut checks L24 during three minutes of a cut, and heals it.
func (w *scenarioWorld) keepCut(shape cutShape, turn int) {
	size := len(w.nodes)
	cuts := w.cutLinks(shape, turn)
	if size > safeFromTheStart {
		w.Run(searchTime)
	}
	calmFrom := w.now.Add(150 * time.Second)
	if shape.isOneWay {
		w.Run(searchTime)
	}
	heard := w.countNotifications(nil, nil)
	w.Run(calmFrom.Sub(w.now))
	refuted := w.refutations()
	w.Run(30 * time.Second)
	w.check("L24", heard.downs == 0, "%d downs among %d with %s, the last: %s", heard.downs, size, shape.name, heard.last)
	w.check("L24", !shape.becomesCalm || w.refutations() == refuted, "the suspicions go on among %d with %s", size, shape.name)

	for _, cut := range cuts {
		cut.End()
	}
	w.mustAgree("L3", 2*time.Minute)
}

func (w *scenarioWorld) refutations() (sum uint64) {
	for _, n := range w.nodes {
		sum += n.core.Stats().Refutations
	}
	return sum
}
