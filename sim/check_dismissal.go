package sim

import "github.com/selkie-go/selkie/swim"

// A question is an announce of a roll call (rule 13.4).
type question struct {
	local swim.Instant // This is the time by the clock of the process.
	at    swim.Instant // This is the time of the world.
}

// noteQuestion records an announce, if it belongs to a roll call.
func (o *oracle) noteQuestion(n *Node, h *swim.Header[ID]) {
	s := &n.seen
	if s.questions != nil && o.in.endsProbe() && !h.Anybody && n.core.Reached(h.Dst) {
		s.questions[h.Dst] = append(s.questions[h.Dst], question{s.now, o.w.now})
	}
}

func (in *input) endsProbe() bool { return in.kind == inputTimer && in.timer == swim.TimerProbe }

// followDismissal checks a change that dismisses a member, and reports whether the changed record
// is that of a dismissed member. Such a record is no verdict, so S5 still finds it in a packet.
func (o *oracle) followDismissal(n *Node, c *swim.Change[ID]) (isDismissed bool) {
	s, id := &n.seen, c.After.ID
	if s.dismissed == nil || !c.Knew || !c.Knows || c.After.State != swim.Down {
		delete(s.dismissed, c.Before.ID)
		return false
	}
	if o.in.endsProbe() && c.Before.State.Active() {
		s.dismissed[id] = true
		delete(s.suspicions, id.Node)
		o.coverage.hit(coverDismissed)
		o.checkDismissal(n, id)
	}
	return s.dismissed[id]
}

// checkDismissal checks that a dismissed member was asked for as long as it may be silent, and that
// it does not run, unless a fault has hit the questions or their answers (S47).
func (o *oracle) checkDismissal(n *Node, id ID) {
	if !o.honest || id.Node >= uint32(len(o.w.nodes)) {
		return
	}
	asked, m := n.seen.questions[id], o.w.nodes[id.Node]
	if len(asked) < 2 || asked[len(asked)-1].local.Sub(asked[0].local) < n.seen.cfg.LongestPause {
		o.broken("S47", n, id.Node, "dismisses %v too early, after %d questions", id, len(asked))
	}
	if !m.takesPart() || m.core.Self().ID != id {
		return
	}
	for _, q := range asked {
		if !o.w.reporter.mayLeaveUnanswered(n, m, q.at) {
			o.broken("S47", n, id.Node, "dismisses %v, which runs and could answer at %v", id, q.at)
			return
		}
	}
}

// mayLeaveUnanswered reports whether a running member may not have answered a node's question.
func (c *reporter) mayLeaveUnanswered(n, m *Node, at swim.Instant) bool {
	p := c.promises
	if p == nil {
		return false
	}
	if c.of(m).started >= at || !p.bounds.hasRoom() {
		return true // Another process had the identity, or the member has no room for the node.
	}
	if c.w.now >= p.ends && (!p.healed.Has(n.number) || !p.healed.Has(m.number)) {
		return true // The second phase has cut one of them off.
	}
	from := at.Sub(p.begins)
	to := from + 2*p.delay
	return p.plan.touched(n.number, from, to) || p.plan.touched(m.number, from, to)
}
