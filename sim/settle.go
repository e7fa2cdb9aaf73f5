package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// form gives the nodes time to find each other: the Form of the plan, or J' of L5 if that
// is longer.
func (r *PlanRun) form() {
	w, p := r.World, &r.promises
	p.accurate = never
	if p.bounds.slow.AnnounceDown.Every == swim.Off {
		// The cores do not contact their seeds, so the owners announce them.
		for _, n := range w.nodes[min(1, len(w.nodes)):] {
			n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Announce(ID{Node: 0}, rt) })
		}
	}
	all := slices.Clone(w.nodes)
	wrong := func() string { return disagreement(all) }
	began := w.now
	if p.holds("L5") {
		p.checked("L5")
		if w.RunUntil(p.bounds.knows(), func() bool { return wrong() == "" }) {
			p.about["L5"].Took = w.now.Sub(began)
		} else {
			w.oracle.broken("L5", w.nodes[0], 0, "after %v: %s", p.bounds.knows(), wrong())
		}
	}
	w.Run(max(0, r.plan.Form-w.now.Sub(began)))
}

// fail is the first phase, with the faults of the plan.
func (r *PlanRun) fail() {
	w, p := r.World, &r.promises
	p.begins = w.now
	if at := r.plan.harmAt(); at < time.Duration(never) {
		p.accurate = w.now.Add(at)
	}
	for _, f := range r.plan.Faults {
		w.After(f.At, func() { r.begin(f) })
	}
	w.Run(r.plan.For)
}

// settle is the second phase. It heals the nodes of Plan.Healed and cuts off all
// others. The healed nodes must agree in time, and become quiet.
func (r *PlanRun) settle() {
	w, p := r.World, &r.promises
	p.healed = r.plan.Healed
	p.accurate, p.ends = min(p.accurate, w.now), w.now
	r.heal(p.healed)
	w.Run(r.plan.setBack())
	r.cutOff()
	w.dropLate(2 * p.bounds.slow.Period)
	w.healTimers(p.healed)
	if r.plan.Restart {
		for _, n := range w.nodes {
			if p.healed.Has(n.number) && !n.takesPart() {
				n.Start(Boot{})
			}
		}
	}
	live := r.living()
	for _, n := range live {
		n.setSeeds() // misuse may have changed them
	}
	if len(live) == 0 {
		p.not("no healed node is alive", "L3", "L6", "L7", "L8", "L10", "L16")
	}
	held := entriesOf(live)
	r.rebound(live)
	if why := r.unconnected(live); why != "" {
		p.not(why, "L3", "L6", "L7", "L8", "L10", "L16")
	}
	if !p.holds("L3") {
		p.not("agreement is not promised", "L6", "L7", "L8", "L10", "L16")
		return
	}
	if r.agree(live) && r.checkMaps(live, held) && r.checkMetadata(live) {
		r.checkRest(live)
	}
}

// setBack returns how far clocks were set back. For the core of such a node no time
// passes until the clock has caught up (rule 4.12), so the fault ends only then.
func (p *Plan) setBack() time.Duration {
	var back time.Duration
	for i := range p.Faults {
		f := &p.Faults[i]
		if f.Kind != FaultClockStep || f.Amount >= 0 {
			continue
		}
		times := time.Duration(1)
		if f.Every > 0 {
			times += f.For / f.Every
		}
		back += times * time.Duration(-f.Amount)
	}
	return min(back, longest)
}

// cutOff cuts all paths between the healed nodes and the others. That includes the packets in slow
// queues, which could otherwise reach the healed nodes for a long time.
func (r *PlanRun) cutOff() {
	others := r.World.others(r.plan.Healed)
	if len(others) > 0 {
		for _, i := range r.World.impairments {
			i.dropQueued(others, r.plan.Healed)
		}
		r.World.Impair("outside, from", others, r.plan.Healed, Link{Cut: true})
		r.World.Impair("outside, to", r.plan.Healed, others, Link{Cut: true})
	}
}

// living returns the healed nodes that take part.
func (r *PlanRun) living() []*Node {
	var live []*Node
	for _, n := range r.World.nodes {
		if r.plan.Healed.Has(n.number) && n.takesPart() {
			live = append(live, n)
		}
	}
	return live
}

// rebound computes the time limits again, from the current configurations and the number
// of renewals.
func (r *PlanRun) rebound(live []*Node) {
	p := &r.promises
	if len(live) == 0 {
		return
	}
	seeds := 0
	for _, n := range live {
		seeds = max(seeds, len(n.Seeds))
	}
	nodes := len(r.World.nodes)
	for _, n := range live {
		// Made-up members are probed too.
		nodes = max(nodes, n.core.NumActive()+1)
	}
	b := boundsOf(r.World.profile.Wire, nodes, seeds, configs(live)...)
	for _, n := range live {
		stats := n.core.Stats()
		b.lost = max(b.lost, stats.Down+stats.Unconfirmed)
		b.conflicts = b.conflicts || stats.Renewals >= 32
	}
	p.punctual = b
	b.allowFor(r.plan.Late.most())
	p.bounds = b
	bound := b.agree()
	if p.holds("L10") {
		bound *= 2
	}
	for _, name := range []string{"L3", "L6", "L7", "L10"} {
		p.about[name].Bound = bound
	}
	p.about["L8"].Bound = b.reach() + b.suspicion()
	if !b.hasRoom() {
		p.not("the member limit may be reached", "L3")
	}
	if b.slow.Announce.Every == swim.Off {
		p.not("members request no feeds", "L3")
	}
	if b.slow.AnnounceDown.Every == swim.Off && r.plan.harmAt() < r.plan.For {
		p.not("lost members are not contacted", "L3")
	}
}

// finds reports whether a node will contact another one and is accepted. For that one of
// them must know the current identity of the other. An identity at a reused address is
// unknown (rule 6.4).
func finds(n, m *Node, forgets bool) bool {
	known, ok := n.core.Member(m.number)
	if !ok || known.State == swim.Left {
		return false
	}
	if known.State == swim.Down && (forgets || !n.core.Reached(known.ID)) {
		return false // it is not contacted (rules 1.6 and 3.11)
	}
	back, knows := m.core.Member(n.number)
	return known.ID == m.core.Self().ID || knows && back.ID == n.core.Self().ID
}

// unconnected returns why the healed nodes may never find each other (L7): some have
// no way to the others as members, as lost members or as seeds. It is empty if all are
// connected.
func (r *PlanRun) unconnected(live []*Node) string {
	for _, n := range live {
		if n.core.Self().ID.Node != n.number {
			return "a process uses the address of another"
		}
	}
	forgets := r.promises.bounds.slow.ForgetAfter <= r.promises.about["L3"].Bound
	group := make([]int, len(live))
	for i := range group {
		group[i] = i
	}
	for i, n := range live {
		for j, m := range live {
			if r.asksSeed(n, m) || finds(n, m, forgets) {
				from, to := group[j], group[i]
				for k := range group {
					if group[k] == from {
						group[k] = to
					}
				}
			}
		}
	}
	for _, g := range group {
		if g != group[0] {
			return "some healed nodes have no contact to the others"
		}
	}
	return ""
}

// agree checks L3, L6 and L7, or L10 after lies. All running healed nodes must hold
// the same members in time, and have nothing left to gossip.
func (r *PlanRun) agree(live []*Node) bool {
	w, p := r.World, &r.promises
	began, bound := w.now, p.about["L3"].Bound
	name := "L3"
	switch {
	case p.holds("L10"):
		name = "L10"
	case anyLost(live):
		name = "L7"
	}
	wrong := func() string {
		if why := disagreement(live); why != "" {
			return why
		}
		return unsettled(live)
	}
	so := w.RunUntil(bound, func() bool { return wrong() == "" })
	for _, also := range []string{"L3", "L6", "L7", "L10"} {
		if p.holds(also) && (also == "L3" || also == name || also == "L6" && name == "L7") {
			p.checked(also)
			p.about[also].Took = w.now.Sub(began)
		}
	}
	if !so {
		w.oracle.broken(name, live[0], live[0].number, "%v after the last fault: %s", bound, wrong())
	} else if name == "L10" && len(live) == len(w.nodes) && !madeUp(live) {
		// Otherwise records of made-up members still exist.
		w.oracle.trustAgain()
	}
	return so
}

// madeUp reports whether a node remembers a member at an address that does not exist.
func madeUp(live []*Node) bool {
	for _, n := range live {
		for u := range n.core.State() {
			for _, id := range append([]ID{u.ID}, u.By...) {
				if id.Node >= uint32(len(n.world.nodes)) {
					return true
				}
			}
		}
	}
	return false
}

// anyLost reports whether a healed node holds another one down.
func anyLost(live []*Node) bool {
	for _, n := range live {
		for _, m := range live {
			if got, known := n.core.Member(m.number); known && got.State == swim.Down {
				return true
			}
		}
	}
	return false
}

// disagreement describes a wrong record, or is empty. Each running node must list
// exactly the others as active, with their current identities.
func disagreement(live []*Node) string {
	for _, n := range live {
		if n.core.NumActive() != len(live)-1 {
			return fmt.Sprintf("%d holds %d members active, not %d", n.number, n.core.NumActive(), len(live)-1)
		}
	}
	for _, n := range live {
		for _, m := range live {
			if m == n {
				continue
			}
			self := m.core.Self()
			got, _ := n.core.Member(m.number)
			// A process can reuse an identity that the others remember with newer
			// metadata. The process may then choose a higher version (rule 2.6), but
			// members do not tell it, because it is alive. So the metadata can differ.
			// Rule 2.7 requires a new identity for each process.
			stale := got.Metadata != self.Metadata && !m.world.reporter.of(m).reused
			if got.ID != self.ID || got.State != swim.Alive || stale {
				return fmt.Sprintf("%d holds [%v metadata %d] of [%v metadata %d]", n.number, got, got.Metadata, self, self.Metadata)
			}
		}
	}
	return ""
}

// unsettled describes a node that still has updates to send, or suspects a member. It is
// empty if there is none.
func unsettled(live []*Node) string {
	if len(live) == 1 {
		return ""
	}
	for _, n := range live {
		if s := n.core.Stats(); s.Backlog > 0 || s.Suspect > 0 || s.Broadcasts > 0 {
			return fmt.Sprintf("%d has %d updates and %d payloads to send, and %d suspects", n.number, s.Backlog, s.Broadcasts, s.Suspect)
		}
	}
	return ""
}
