package experiment

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// rumours spreads updates that no member confirms or refutes: each is about an unknown member that
// left, so it is not probed either. Many can spread at the same time, and all fit into one packet.
type rumours struct {
	w    *sim.World
	rng  rng
	list []rumour
}

// A rumour is one of these updates.
type rumour struct {
	began swim.Instant
	heard []swim.Instant // by node: the first arrival, or unheardOf
	sent  []int          // by node: the number of transmissions
}

// unheardOf marks a node that has not received the rumour.
const unheardOf swim.Instant = -1

// listen begins to track the rumours of a world.
func listen(w *sim.World, seed uint64) *rumours {
	r := &rumours{w: w, rng: newRNG(seed, "rumours")}
	w.OnPacket(r.onPacket)
	return r
}

// begin gives a new rumour to a random node.
func (r *rumours) begin() {
	n := r.w.Nodes()[r.rng.IntN(len(r.w.Nodes()))]
	about := sim.ID{Node: uint32(len(r.w.Nodes()) + len(r.list)), Life: 1}
	news := rumour{began: r.w.Now(), heard: slices.Repeat([]swim.Instant{unheardOf}, len(r.w.Nodes())), sent: make([]int, len(r.w.Nodes()))}
	news.heard[n.Number()] = r.w.Now()
	r.list = append(r.list, news)
	n.Apply([]swim.Update[sim.ID]{{Member: swim.Member[sim.ID]{ID: about, State: swim.Left}}}, true)
}

// spread starts count rumours at random moments, with a mean distance of apart. It
// then runs the world for the time last.
func (r *rumours) spread(count int, apart, last time.Duration) {
	for i := range count {
		r.w.After(time.Duration(i)*apart+r.rng.duration(0, apart), r.begin)
	}
	r.w.Run(time.Duration(count)*apart + last)
}

// onPacket records the rumours in a packet that a node reads or writes.
func (r *rumours) onPacket(n *sim.Node, p *swim.Packet[sim.ID], wrote bool) {
	for i := range p.Updates {
		u := &p.Updates[i]
		at := int(u.ID.Node) - len(r.w.Nodes())
		if at < 0 {
			continue
		}
		switch news := &r.list[at]; {
		case wrote && u.Sent:
			news.sent[n.Number()]++
		case !wrote && news.heard[n.Number()] == unheardOf:
			news.heard[n.Number()] = r.w.Now()
		}
	}
}

// shownRumours is the number of rumours whose arrival times are all kept, for figures.
const shownRumours = 20

// observe records the times of rumours in units of unit seconds: until half of the members knew them,
// until 99 % did, and until the last one did.
func (r *rumours) observe(o Observations, list []rumour, unit float64, name func(what string) string) {
	nodes := len(r.w.Nodes())
	for i := range list {
		times := list[i].after(unit)
		slices.Sort(times)
		o.add(name("t50"), times[min(len(times), (nodes+1)/2)-1])
		o.add(name("t99"), times[min(len(times)-1, nodes*99/100)])
		o.add(name("last"), times[len(times)-1])
		o.add(name("missed"), float64(nodes-len(times)))
		o.add(name("told"), list[i].average())
		if i < shownRumours {
			o.add(name("course"), times...)
		}
	}
}

// after returns the time that a rumour took to each member.
func (r *rumour) after(unit float64) []float64 {
	var times []float64
	for _, at := range r.heard {
		if at != unheardOf {
			times = append(times, at.Sub(r.began).Seconds()/unit)
		}
	}
	return times
}

// average returns how often a member passed a rumour on.
func (r *rumour) average() float64 {
	sent, members := 0, 0
	for i, at := range r.heard {
		if at != unheardOf {
			sent, members = sent+r.sent[i], members+1
		}
	}
	return float64(sent) / float64(members)
}
