package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// checkRest runs the cluster until it is quiet, and checks L8 and the end of L16. L2
// applies to the healed nodes from now on.
func (r *PlanRun) checkRest(live []*Node) {
	w, p := r.World, &r.promises
	w.Run(p.about["L8"].Bound)
	// Not earlier: a probe that began during the faults may have failed since.
	p.settled = w.now
	window := 20*p.bounds.slow.Period + p.bounds.round()
	before := r.measure(live)
	w.Run(window)
	p.checked("L8")
	p.checked("L16")
	if why := disagreement(live); why != "" {
		w.oracle.broken("L3", live[0], live[0].number, "agreed, but not for long: %s", why)
		return
	}
	r.checkQuiet(live, before, window)
	for _, n := range live {
		r.checkLeftovers(n)
		if p.holds("L9") {
			a := w.reporter.of(n)
			for i := range a.probing.last {
				w.reporter.checkProbeGap(n, uint32(i), &a.probing, &a.probing.last[i])
			}
		}
	}
}

// A measure is the traffic and the counters of a node at one time.
type measure struct {
	traffic Traffic
	stats   swim.Stats
	// missesSeed is true if one of the node's seeds is down or has left.
	missesSeed bool
}

func (r *PlanRun) measure(live []*Node) []measure {
	var all []measure
	for _, n := range live {
		all = append(all, measure{n.Traffic, n.core.Stats(), n.missesSeed()})
	}
	return all
}

// missesSeed reports whether the node has a record of a seed that is down or has left.
func (n *Node) missesSeed() bool {
	return slices.ContainsFunc(n.Seeds, func(seed uint32) bool {
		member, known := n.core.Member(seed)
		return known && (member.State == swim.Down || member.State == swim.Left)
	})
}

// checkQuiet checks L8: without changes there is no gossip, and the traffic does not
// depend on the size of the cluster. It also checks that each member still probes (L9).
func (r *PlanRun) checkQuiet(live []*Node, before []measure, window time.Duration) {
	w, b := r.World, &r.promises.bounds
	var bytes uint64
	for i, n := range live {
		s, was := n.core.Stats(), before[i].stats
		bytes += n.Traffic.Bytes - before[i].traffic.Bytes
		for _, m := range []swim.Message{swim.MessageGossip, swim.MessageBroadcast, swim.MessagePingReq} {
			sent := s.Sent[m] - was.Sent[m]
			if m == swim.MessageGossip && (was.Unconfirmed > 0 || s.Unconfirmed > 0) {
				// A member that only this node holds down is sent the suspicion at each
				// contact, until its record expires. That may happen within the window.
				sent -= min(sent, s.Sent[swim.MessageAnnounce]-was.Sent[swim.MessageAnnounce])
			}
			if sent > 0 {
				w.oracle.broken("L8", n, n.number, "sent %d %v packets within %v without changes", sent, m, window)
			}
		}
		if probes, due := s.Probes-was.Probes, uint64(window/b.slow.Period); len(live) > 1 && probes+1 < due {
			w.oracle.broken("L9", n, n.number, "probed %d times in %v", probes, window)
		}
	}
	rate := float64(bytes) / window.Seconds() / float64(len(live))
	most := r.promises.punctual.quietBytes(window, r.plan.Wire.added())
	if len(live) == 1 && before[0].missesSeed {
		most += r.promises.punctual.loneBytes(window, r.plan.Wire.added())
	}
	if rate > most {
		w.oracle.broken("L8", live[0], live[0].number, "%.0f bytes per member and second within %v without changes, more than %.0f", rate, window, most)
	}
}

// checkLeftovers checks the end of L16: a quiet node has no unfinished work.
func (r *PlanRun) checkLeftovers(n *Node) {
	w := r.World
	s := n.core.Stats()
	if alone := n.core.NumActive() == 0; s.Relays > 0 || s.Suspect > 0 || !alone && (s.Backlog > 0 || s.Broadcasts > 0) {
		w.oracle.broken("L16", n, n.number, "left over: %d relays, %d suspects, %d updates, %d payloads", s.Relays, s.Suspect, s.Backlog, s.Broadcasts)
	}
	if dead, known := len(w.nodes)-1-n.core.NumActive(), s.Down+s.Left+s.Unconfirmed; known > dead && r.plan.honest() {
		w.oracle.broken("L16", n, n.number, "remembers %d members that are gone, of %d", known, dead)
	}
	timers := w.timers(n)
	if most := timersAtRest + len(w.nodes); timers > most {
		w.oracle.broken("L16", n, n.number, "%d timer events are outstanding, more than %d", timers, most)
	}
}

// timersAtRest is the number of timer events that a quiet node may have, in addition to
// one for each member. It allows one of each kind, and as many that were replaced.
const timersAtRest = 14
