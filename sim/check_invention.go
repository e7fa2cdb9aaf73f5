package sim

import (
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// An accusation says that a member's probe of an identity failed.
type accusation struct {
	by  ID // zero if the record came without accusers
	inc swim.Incarnation
}

// addAccusation adds an accusation. The latest is last, because it is looked up most.
func (l *life) addAccusation(a accusation) {
	if !l.hasAccusation(a) {
		l.accusations = append(l.accusations, a)
	}
}

// hasAccusation reports whether the accusation exists.
func (l *life) hasAccusation(a accusation) bool {
	for i := len(l.accusations) - 1; i >= 0; i-- {
		if l.accusations[i] == a {
			return true
		}
	}
	return false
}

// addVerdict records that the identity was declared down at an incarnation.
func (l *life) addVerdict(inc swim.Incarnation) {
	if !l.hasVerdict(inc) {
		l.verdicts = append(l.verdicts, inc)
	}
}

// hasVerdict reports whether the identity was declared down at an incarnation.
func (l *life) hasVerdict(inc swim.Incarnation) bool {
	for i := len(l.verdicts) - 1; i >= 0; i-- {
		if l.verdicts[i] == inc {
			return true
		}
	}
	return false
}

// An unexplainedRecord is a record whose origin the oracle has not seen. It may be the
// current input, whose changes are known only at its end.
type unexplainedRecord struct {
	id  ID
	inc swim.Incarnation
	by  ID // the accuser; zero for a verdict
}

// isAccused reports whether a member accuses an identity, or the identity was accused
// without names.
//
// On the wire of foca a down member is down at every incarnation, and the accusers of all
// its records are merged. So an accusation at any incarnation counts.
func (o *oracle) isAccused(l *life, by ID, inc swim.Incarnation) bool {
	return l.hasAccusation(accusation{by: by, inc: inc}) || l.hasAccusation(accusation{inc: inc}) ||
		o.w.profile.Wire == WireFoca && slices.ContainsFunc(l.accusations, func(a accusation) bool { return a.by == by })
}

// isDown reports whether an identity is down at an incarnation. On the wire of foca a
// member that left is down too.
func (o *oracle) isDown(l *life, inc swim.Incarnation) bool {
	return l.hasVerdict(inc) || l.left && o.w.profile.Wire == WireFoca
}

// checkSuspicion checks that the accusers in a record really accuse the member, and that
// a down member was declared down (S5).
func (o *oracle) checkSuspicion(l *life, u *swim.Update[ID]) {
	for _, by := range u.By {
		if !o.isAccused(l, by, u.Incarnation) {
			o.in.unexplained = append(o.in.unexplained, unexplainedRecord{id: u.ID, inc: u.Incarnation, by: by})
		}
	}
	if u.State == swim.Down && !o.isDown(l, u.Incarnation) {
		o.in.unexplained = append(o.in.unexplained, unexplainedRecord{id: u.ID, inc: u.Incarnation})
	}
}

// checkUnexplained looks for the origin of records again, after the changes of the input
// are known.
func (o *oracle) checkUnexplained(n *Node) {
	for _, u := range o.in.unexplained {
		l := o.life(u.id)
		switch {
		case l == nil || !o.honest:
		case u.by != ID{}:
			if !o.isAccused(l, u.by, u.inc) {
				o.broken("S5", n, u.id.Node, "has a record that %v accuses %v at incarnation %d, but it never did", u.by, u.id, u.inc)
				l.addAccusation(accusation{by: u.by, inc: u.inc})
			}
		case !o.isDown(l, u.inc):
			o.broken("S5", n, u.id.Node, "has a record that %v is down at incarnation %d, but no member declared it down", u.id, u.inc)
			l.addVerdict(u.inc)
		}
	}
}

// changed is called for each change of a record.
func (o *oracle) changed(n *Node, c *swim.Change[ID]) {
	o.coverChange(n, c)
	isDismissed := o.followDismissal(n, c)
	if isDismissed {
		return
	}
	o.followSuspicion(n, c)
	if !c.Knows {
		return
	}
	now := &c.After
	if !o.honest || o.in.kind == inputOwner {
		o.learn(now)
		return
	}
	l := o.life(now.ID)
	if l != nil && (now.State == swim.Suspect || now.State == swim.Down) {
		o.noteAccusation(n, l, c)
		o.noteVerdict(n, l, c)
	}
	o.checkRecord(n, now)
}

// noteAccusation records that a node accuses a member. It checks that a probe at this
// incarnation failed, or that the process is gone.
func (o *oracle) noteAccusation(n *Node, l *life, c *swim.Change[ID]) {
	s, now := &n.seen, &c.After
	if !slices.Contains(now.By, s.id) || l.hasAccusation(accusation{by: s.id, inc: now.Incarnation}) {
		return
	}
	if p := &s.judged; o.mayAccuse(n, now.ID, now.Incarnation) == "" {
		o.broken("S5", n, now.ID.Node, "%v accuses %v at incarnation %d, but its last probe was of %v at %d, answered: %v",
			s.id, now.ID, now.Incarnation, p.target, p.inc, p.acked)
	}
	l.addAccusation(accusation{by: s.id, inc: now.Incarnation})
}

// noteVerdict records that a node declares a member down. It may do so in three cases:
// the suspicion timeout ended with two accusers; an unconfirmed down found a second
// accuser; an unconfirmed down was not refuted for as long as members are remembered.
func (o *oracle) noteVerdict(n *Node, l *life, c *swim.Change[ID]) {
	was, now := &c.Before, &c.After
	if now.State != swim.Down || o.isDown(l, now.Incarnation) {
		return
	}
	due := o.in.kind == inputTimer && o.in.timer == swim.TimerSuspicion
	suspected := c.Knew && was.ID == now.ID && was.State == swim.Suspect && was.Incarnation == now.Incarnation
	if suspected && c.UnconfirmedBefore && o.in.kind == inputTimer && o.in.timer == swim.TimerForget {
		l.addVerdict(now.Incarnation)
		return
	}
	if !suspected || !due && !c.UnconfirmedBefore || len(now.By) < 2 && o.w.profile.Wire != WireFoca {
		o.broken("S5", n, now.ID.Node, "%v declares %v down at incarnation %d, accused by %v; before: %v, unconfirmed: %v",
			n.seen.id, now.ID, now.Incarnation, now.By, was, c.UnconfirmedBefore)
	}
	l.addVerdict(now.Incarnation)
}
