package sim

import "github.com/selkie-go/selkie/swim"

// A refutation is what a packet says about its receiver, and the incarnation that the
// receiver may use to refute it.
type refutation struct {
	mentioned bool // the packet has a record of the receiver
	suspected bool // the receiver is suspect, and should gossip at once
	down      bool // the receiver is down, or its address has a later identity
	inc       swim.Incarnation
	highest   swim.Incarnation // highest incarnation that the wire can express
	final     bool             // a verdict counts at every incarnation
	newest    uint32           // the highest later life of the address, if any
}

// note adds a record about the receiver's address.
func (d *refutation) note(s *observed, u *swim.Update[ID]) {
	d.mentioned = true
	switch {
	case u.ID.Supersedes(s.id):
		d.newest = max(d.newest, u.ID.Life)
		d.down = true
	case u.ID != s.id:
	case u.Incarnation > d.inc && u.Incarnation-d.inc > 1<<16, u.Metadata > s.life.meta && u.Metadata-s.life.meta > 1<<16:
		d.down = true // too far ahead to refute (rule 2.5)
	case u.State == swim.Left || u.State == swim.Down && (u.Incarnation >= d.inc || d.final):
		d.down = true
	case u.State == swim.Suspect && u.Incarnation >= d.inc, u.State == swim.Alive && u.Incarnation > d.inc:
		d.suspected = d.suspected || u.State == swim.Suspect
		if d.down || s.life.over && !s.life.shared() {
			return // a member that is down does not refute
		}
		if u.Incarnation < d.highest {
			d.inc = u.Incarnation + 1
		} else {
			d.down = true
		}
	}
}

// noteLaterLife adds a packet for a later identity of the receiver's address.
func (d *refutation) noteLaterLife(by ID) { d.mentioned, d.down, d.newest = true, true, by.Life }

// noteTurnUndead adds a turn-undead for the receiver.
func (d *refutation) noteTurnUndead(h *swim.Header[ID]) {
	switch {
	case h.About.Node != h.Dst.Node || h.AboutIncarnation < d.inc:
		return
	case h.About.Supersedes(h.Dst):
		d.newest = h.About.Life
	}
	d.mentioned, d.down = true, true
}

// checkIncarnation checks that a member raises its incarnation once for each accusation,
// and not after it learnt that it is down (S19). It never lowers it (S3).
func (o *oracle) checkIncarnation(n *Node, inc swim.Incarnation, meta uint64) {
	s := &n.seen
	s.life.meta = max(s.life.meta, meta)
	if inc == s.inc {
		return
	}
	if o.honest {
		switch {
		case inc < s.inc:
			o.broken("S3", n, s.id.Node, "%v went from incarnation %d to %d", s.id, s.inc, inc)
		case s.life.over && !s.life.shared():
			o.broken("S19", n, s.id.Node, "%v knows that it is down at incarnation %d, but goes to %d", s.id, s.inc, inc)
		case o.in.kind != inputOwner && inc != o.in.inc:
			o.broken("S19", n, s.id.Node, "%v went from incarnation %d to %d without an accusation", s.id, s.inc, inc)
		}
	}
	s.inc = inc
	s.life.inc = max(s.life.inc, inc)
	o.coverage.hit(coverRefuted)
}

// checkRefutation checks how a member reacts to what a packet says about it.
func (o *oracle) checkRefutation(n *Node) {
	s, in := &n.seen, &o.in
	if s.state != swim.Alive || in.became {
		return
	}
	if in.newest > s.id.Life && !s.life.over { // otherwise a renewal is already due
		o.checkSuccession(n, in.newest)
	}
	if in.down {
		s.life.over = true
		o.coverage.hit(coverDeclaredDown)
	}
}
