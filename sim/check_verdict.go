package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A suspicion is what the oracle has seen of a suspicion at one process.
type suspicion struct {
	id     ID
	inc    swim.Incarnation
	since  swim.Instant // by the clock of the process
	gone   swim.Instant // when the process had its first refusal
	closed bool         // it has had both
	// answered is how many requests of rule 4.7 the process had sent and seen answered when the
	// suspicion began.
	answered int
}

// followSuspicion notes when a suspicion begins, and checks the verdict that ends it.
func (o *oracle) followSuspicion(n *Node, c *swim.Change[ID]) {
	s, was, now := &n.seen, &c.Before, &c.After
	if c.Knows && now.State == swim.Suspect && !c.UnconfirmedNow {
		known, ok := s.suspicions[now.ID.Node]
		if isNew := !c.Knew || was.State != swim.Suspect || c.UnconfirmedBefore || was.ID != now.ID || was.Incarnation != now.Incarnation; isNew {
			known = suspicion{id: now.ID, inc: now.Incarnation, since: s.now, gone: s.now, answered: s.numAnswered(n.core)}
			ok = true
		}
		if was.Proof != swim.ProofRefused && now.Proof == swim.ProofRefused {
			known.gone = s.now
			o.checkProof(n, now.ID)
		}
		if ok {
			s.suspicions[now.ID.Node] = known
		}
		return
	}
	known, ok := s.suspicions[was.ID.Node]
	if !ok || !c.Knew {
		return
	}
	delete(s.suspicions, was.ID.Node)
	if !o.honest || !c.Knows || now.ID != known.id || now.Incarnation != known.inc || now.State != swim.Down && !c.UnconfirmedNow {
		return
	}
	if was.Proof == swim.ProofRefused && watchesStreams(&s.cfg) {
		o.checkGrace(n, &known, len(now.By))
	}
	if o.in.kind == inputTimer && !known.closed && !n.core.Reached(now.ID) && !s.asked[now.ID.Node] && s.lastRequests-known.answered < mostInVain {
		o.broken("S43", n, now.ID.Node, "%v declares %v down, which it has neither reached nor asked", s.id, now.ID)
	}
}

// checkProof checks that a process which holds streams takes a refusal for proof only after a
// stream was closed (S48). It may follow the proof of another member, or go on along the ring.
func (o *oracle) checkProof(n *Node, id ID) {
	s, l := &n.seen, o.life(id)
	if l == nil {
		s.knowsOfAnEnd = true
		return
	}
	if o.honest && watchesStreams(&s.cfg) && !s.knowsOfAnEnd && !l.refused {
		o.broken("S48", n, id.Node, "%v takes a refusal of %v for proof, although no stream was closed", s.id, id)
	}
	s.knowsOfAnEnd = true
	l.refused = true
}

// mostInVain is after how many unanswered requests of rule 4.7 a process may send no more.
const mostInVain = 3

// numAnswered returns how many requests of rule 4.7 have had an answer.
func (s *observed) numAnswered(core *Core) int {
	s.lastAsked = slices.DeleteFunc(s.lastAsked, core.Reached)
	return s.lastRequests - len(s.lastAsked)
}

// watchesStreams reports whether all rules of section 11 apply to a configuration.
func watchesStreams(cfg *swim.Config) bool {
	return cfg.HoldStreams && !cfg.IgnoreRefusals && cfg.LongestPause != swim.Off
}

// noteRefusals follows an input. It notes what may shorten a refused suspicion.
func (o *oracle) noteRefusals(n *Node) {
	s := &n.seen
	if known, ok := s.suspicions[o.in.dialed.Node]; ok && o.in.dial == swim.DialClosed && known.id == o.in.dialed {
		known.closed = true
		s.suspicions[known.id.Node] = known
	}
}

// checkGrace checks the verdict on a member whose process is gone (S41). It needs the grace, or
// both refusals and the verdict of another member. Within half a round trip it needs both refusals
// and two accusers.
func (o *oracle) checkGrace(n *Node, known *suspicion, accusers int) {
	s := &n.seen
	lasted, grace := s.now.Sub(known.since), s.cfg.RestartGrace
	if l := o.life(known.id); known.closed && l != nil && l.hasVerdict(known.inc) {
		grace = 0
	}
	early := lasted < s.cfg.RoundTrip/2
	if grace > 0 && s.now.Sub(known.gone) < grace || early && (!known.closed || accusers < 2) {
		o.broken("S41", n, known.id.Node, "%v declares %v down after %v of a grace of %v, with %d accusers; both refusals: %v",
			s.id, known.id, lasted, max(grace, 0), accusers, known.closed)
	}
	if early {
		o.coverage.hit(coverEarlyVerdict)
	}
}

// maxStrangerDials is how many members that were never reached a process may dial in a second.
// Rule 11.7.
const maxStrangerDials = 32

// dialled checks that few connections go to addresses that others have only named, and none without
// held streams (S42).
func (o *oracle) dialled(n *Node, to ID) {
	s := &n.seen
	if !o.w.Watch || n.core.Reached(to) {
		return
	}
	o.coverage.hit(coverStrangerDialled)
	if s.strangerDials == 0 || s.now.Sub(s.strangersSince) >= time.Second {
		s.strangerDials = 0
		s.strangersSince = s.now
	}
	if s.strangerDials++; s.strangerDials > maxStrangerDials || !s.cfg.HoldStreams {
		o.broken("S42", n, to.Node, "%v dials %v, which it never reached, as number %d in a second; it holds streams: %v", s.id, to, s.strangerDials, s.cfg.HoldStreams)
	}
}
