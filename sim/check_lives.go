package sim

import (
	"cmp"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A life is one identity of an address, with everything that was truly said about it.
type life struct {
	number    uint32
	processes int              // more than one if a clock went back
	cluster   int              // of its latest process
	inc       swim.Incarnation // the highest that it has used
	meta      uint64           // the highest version of its metadata
	left      bool             // its owner made it leave
	over      bool             // it knows that it is down
	refused   bool             // some process has taken a refusal for proof that it is gone

	accusations []accusation
	verdicts    []swim.Incarnation // incarnations at which it was declared down
}

// life returns an identity, or nil if it never existed.
func (o *oracle) life(id ID) *life {
	if id.Node >= uint32(len(o.lives)) {
		return nil
	}
	all := o.lives[id.Node]
	if last := len(all) - 1; last >= 0 && all[last].number == id.Life {
		return all[last]
	}
	if at, ok := o.find(id); ok {
		return all[at]
	}
	return nil
}

// find returns the index of an identity, or where to insert it.
func (o *oracle) find(id ID) (int, bool) {
	return slices.BinarySearchFunc(o.lives[id.Node], id.Life, func(l *life, number uint32) int {
		return cmp.Compare(l.number, number)
	})
}

// addLife returns an identity, and adds it if necessary.
func (o *oracle) addLife(id ID) *life {
	if l := o.life(id); l != nil {
		return l
	}
	if id.Node >= uint32(len(o.w.nodes)) {
		return &life{number: id.Life} // no node has this address
	}
	for len(o.lives) < len(o.w.nodes) {
		o.lives = append(o.lives, nil)
	}
	at, _ := o.find(id)
	l := &life{number: id.Life}
	o.lives[id.Node] = slices.Insert(o.lives[id.Node], at, l)
	return l
}

// noteStart records that a process uses an identity.
func (o *oracle) noteStart(id ID, cluster int) *life {
	l := o.addLife(id)
	l.processes++
	l.cluster = cluster
	return l
}

// shared reports whether several processes used this identity, because a clock or a disk
// was lost. Each of them counted its incarnations from zero, so some promises do not
// apply.
func (l *life) shared() bool { return l.processes > 1 }

// learn takes a record for true.
func (o *oracle) learn(u *swim.Update[ID]) {
	if !o.w.Watch {
		return
	}
	l := o.addLife(u.ID)
	l.inc, l.meta = max(l.inc, u.Incarnation), max(l.meta, u.Metadata)
	switch u.State {
	case swim.Left:
		l.left = true
	case swim.Down:
		l.addVerdict(u.Incarnation)
		fallthrough
	case swim.Suspect:
		l.addAccusation(accusation{inc: u.Incarnation})
		for _, by := range u.By {
			o.addLife(by)
			l.addAccusation(accusation{by: by, inc: u.Incarnation})
		}
	}
}

// noteIdentity records that a process has a new identity. Without its owner it may only
// take the next one after an identity that existed.
func (o *oracle) noteIdentity(n *Node, id ID) {
	s := &n.seen
	if o.honest && o.in.kind != inputOwner {
		switch {
		case s.state != swim.Alive && !s.life.shared():
			o.broken("S24", n, id.Node, "%v left or is down for good, but renews as %v", s.id, id)
		case id.Node != s.id.Node || id.Life <= s.id.Life:
			o.broken("S4", n, id.Node, "%v renews as %v", s.id, id)
		case o.life(ID{id.Node, id.Life - 1}) == nil && (!o.w.ported || o.life(ID{id.Node, id.Life - 2}) == nil) && o.w.profile.Wire != WireFoca: // foca does not tell the latest identity
			o.broken("S4", n, id.Node, "%v renews above %v, which never existed", id, ID{id.Node, id.Life - 1})
		}
	}
	if id.Node != s.id.Node {
		s.heard = 0 // applies to the old address
		s.life.left = true
	}
	s.renewal.moved(id.Node)
	s.life.over = true // a later one exists
	s.id, s.inc, s.state = id, 0, swim.Alive
	s.life = o.noteStart(id, n.Cluster)
	s.probe = probeState{}
	o.in.became, o.in.inc = true, 0
	o.coverage.hit(coverRenewed)
}

// checkHeader checks what a header says about the sender and about others.
func (o *oracle) checkHeader(n *Node, h *swim.Header[ID]) {
	if h.Src != n.seen.id {
		o.noteIdentity(n, h.Src)
	}
	o.checkIncarnation(n, h.SrcIncarnation, h.SrcMetadata)
	o.checkLeft(n, h)
	if h.Message.HasAbout() {
		o.checkExists(n, h.About)
		if h.Message == swim.MessageTurnUndead && h.About == h.Dst {
			o.checkIncarnationUsed(n, h.About, h.AboutIncarnation)
		}
	}
}

// checkExists checks that an identity has existed (S4). Life 0 stands for any identity of
// the address.
func (o *oracle) checkExists(n *Node, id ID) *life {
	l := o.life(id)
	switch {
	case l != nil:
	case !o.honest:
		l = o.addLife(id)
	case id.Life != 0:
		o.broken("S4", n, id.Node, "has a record of %v, which never existed", id)
	}
	return l
}

// checkIncarnationUsed checks that a member has used an incarnation (S3).
func (o *oracle) checkIncarnationUsed(n *Node, id ID, inc swim.Incarnation) {
	if l := o.life(id); l != nil && inc > l.inc {
		if o.honest {
			o.broken("S3", n, id.Node, "has a record of %v at incarnation %d, but the member used at most %d", id, inc, l.inc)
		}
		l.inc = inc
	}
}

// checkRecord checks a record that a node holds or sends.
func (o *oracle) checkRecord(n *Node, u *swim.Update[ID]) {
	if !o.honest {
		o.learn(u)
		return
	}
	l := o.checkExists(n, u.ID)
	if l == nil {
		return
	}
	if u.Incarnation > l.inc {
		o.checkIncarnationUsed(n, u.ID, u.Incarnation)
	}
	if u.Metadata > l.meta {
		o.broken("S3", n, u.ID.Node, "has metadata version %d of %v, but the member used at most %d", u.Metadata, u.ID, l.meta)
		l.meta = u.Metadata
	}
	switch u.State {
	case swim.Left:
		if !l.left {
			o.broken("S24", n, u.ID.Node, "has a record that %v left, but it did not", u.ID)
			l.left = true
		}
	case swim.Suspect, swim.Down:
		o.checkSuspicion(l, u)
	}
}

// checkPacket checks all records of a packet.
func (o *oracle) checkPacket(n *Node, p *swim.Packet[ID]) {
	for i := range p.Updates {
		if u := &p.Updates[i]; u.Sent {
			o.checkRecord(n, u)
		}
	}
}
