package sim

import "github.com/selkie-go/selkie/swim"

// rounds counts the probes of a process for L9. Each active member that has answered
// before is probed at least once in 2M-1 probes, where M is the number of active members.
// If every second probe goes to the neighbour on the ring, it is twice as many.
type rounds struct {
	number  uint32 // of the last probe; it does not wrap around
	ups     uint32 // how often a member became active
	last    []turn // by member
	hasLeft bool   // The process has not probed since it began to leave.
}

// A turn is the time of a member's last probe, or when it became active.
type turn struct {
	active  bool
	reached bool // it had answered by then; if not, it is skipped while it has two accusers
	number  uint32
	ups     uint32
	among   uint32 // number of active members then
}

// count sets the number of the last probe. The number of a packet can wrap around.
func (r *rounds) count(number uint32, limits swim.Limits) {
	r.number += (number - r.number) & limits.Number
}

func (r *rounds) of(member uint32) *turn {
	for int(member) >= len(r.last) {
		r.last = append(r.last, turn{})
	}
	return &r.last[member]
}

// begin returns a new turn for a member.
func (r *rounds) begin(n *Node, member ID) turn {
	return turn{active: true, reached: n.core.Reached(member), number: r.number, ups: r.ups, among: uint32(n.core.NumActive())}
}

// probes tracks the active members of a node.
func (c *reporter) probes(n *Node, note *swim.Notification[ID]) {
	if c.promises == nil {
		return // would need much memory
	}
	r := &c.of(n).probing
	if note.Kind == swim.NotifyUp {
		r.ups++ // made-up members are probed too
	}
	if note.Kind != swim.NotifyUp && note.Kind != swim.NotifyDown || note.Member.ID.Node >= uint32(len(c.w.nodes)) {
		return
	}
	t := r.of(note.Member.ID.Node)
	if note.Kind == swim.NotifyDown || n.core.Self().State != swim.Alive {
		t.active = false // a leaving member does not probe
		return
	}
	*t = r.begin(n, note.Member.ID)
}

// probed checks how long a member waited for its probe.
func (c *reporter) probed(n *Node, a *nodeHistory, h *swim.Header[ID]) {
	if c.promises == nil {
		return
	}
	r := &a.probing
	r.count(h.Number, c.w.codec.Limits())
	if r.hasLeft {
		r.resume()
	}
	if h.Dst.Node >= uint32(len(c.w.nodes)) {
		return
	}
	t := r.of(h.Dst.Node)
	c.checkProbeGap(n, h.Dst.Node, r, t)
	*t = r.begin(n, h.Dst)
	if n.seen.cfg.DeafLimit == swim.Off && n.core.Stats().Health > 0 {
		r.excuseSuspects(n)
	}
}

// excuseSuspects begins new turns for the suspects of a member that may skip them now. Rule 3.2.
func (r *rounds) excuseSuspects(n *Node) {
	for i := range r.last {
		if m, known := n.core.Member(uint32(i)); known && m.State == swim.Suspect && r.last[i].active {
			r.last[i] = r.begin(n, m.ID)
		}
	}
}

// stopProbes ends all turns of a process that leaves.
func (c *reporter) stopProbes(n *Node) {
	r := &c.of(n).probing
	r.hasLeft = true
	for i := range r.last {
		r.last[i].active = false
	}
}

// resume counts the first probe after a leave as one round. The numbers in between belong to the
// rounds of the leave, which take one even if they have nobody to ping.
func (r *rounds) resume() {
	r.hasLeft = false
	for i := range r.last {
		r.last[i].number = r.number - 1
	}
}

// checkProbeGap checks L9.
func (c *reporter) checkProbeGap(n *Node, member uint32, r *rounds, t *turn) {
	if p := c.promises; !p.holds("L9") || !t.active || !t.reached {
		return
	}
	c.promises.checked("L9")
	gap, among := r.number-t.number, t.among+r.ups-t.ups
	if most := c.promises.bounds.turns(max(among, 1)); gap > most {
		c.w.oracle.broken("L9", n, member, "not probed for %d rounds, among %d members", gap, among)
	}
}
