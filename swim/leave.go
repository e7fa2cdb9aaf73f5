package swim

import (
	"slices"
	"time"
)

// A leaver pings random members after [Core.Leave], until enough of them have acked. The header of
// each ping says that we left.
type leaver[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members       *members[ID, Addr]
	self          *self[ID, Addr]
	contacts      *contacts[ID, Addr]
	partners      *partners[ID, Addr]
	queue         *queue[ID, Addr]
	sender        *sender[ID, Addr]
	introductions *introductions[ID, Addr]
	detector      *detector[ID, Addr]

	until  Instant
	first  uint32 // number of the first ping
	acked  []ID
	rounds int // of pings, so far
}

// In a [Limits.Terse] format only the member itself can say that it left. Others can only say
// that it is down. So it tells all members, up to a bound, in some rounds.
const (
	maxLeaveReceivers = 512
	leaveRounds       = 3
)

// start begins to leave. Without an active member that ends at once.
func (l *leaver[ID, Addr]) start() {
	ran, wasActive := l.self.running(), l.self.isActive()
	l.self.becomeLeaving()
	if ran {
		l.withdrawAnnounces()
	}
	if !wasActive {
		l.finish()
		return
	}
	l.until, l.first = l.now.Add(l.cfg.LeaveTimeout), l.limits.number(l.detector.number())
	l.acked, l.rounds = nil, 0
	l.repeatDepartures()
	l.ping()
}

// repeatDepartures queues the members that have left lately for our pings. If gossip has missed a member and the whole
// cluster stops, nobody remains to reconcile with it, and it would report them as down. Rule 7.1.
func (l *leaver[ID, Addr]) repeatDepartures() {
	recent := l.now.Add(l.cfg.keepTime() - l.cfg.LeaveTimeout)
	for slot, r := range l.members.each {
		if r.state == Left && !l.limits.Terse && l.members.times(slot).until > recent {
			l.queue.push(slot, priorityOf(r))
		}
	}
}

// withdrawAnnounces tells the addresses that have not answered our announces that we
// left. They may hold us for a member by now, and we know nobody that would tell them.
func (l *leaver[ID, Addr]) withdrawAnnounces() {
	if l.limits.Unsynced {
		return // that format cannot express it
	}
	for _, id := range l.contacts.unansweredSince(l.now.Add(-l.cfg.LeaveTimeout)) {
		l.sender.send(none, Header[ID]{Dst: id, Message: MessageAnnounce}, l.cfg.MaxPacket, headerOnly)
	}
}

// ping pings some random members. Their acks say that they know that we left. Rule 7.1.
func (l *leaver[ID, Addr]) ping() {
	if l.now >= l.until || l.members.numActive() == 0 || l.limits.Terse && l.rounds == leaveRounds {
		l.finish()
		return
	}
	l.rounds++
	l.timers.arm(TimerGossip, l.now, min(l.cfg.leaveInterval(), l.until.Sub(l.now)))
	number := l.detector.nextNumber()
	hasAcked := func(slot uint32) bool { return slices.Contains(l.acked, l.members.at(slot).id) }
	pick := l.members.pick
	if l.rounds == 1 { // later rounds go beyond our circle, which may be leaving too (rule 12.2)
		pick = l.partners.pick
	}
	for _, slot := range pick(l.acksNeeded(), hasAcked) {
		l.sender.send(slot, Header[ID]{Dst: l.members.at(slot).id, Message: MessagePing, Number: number}, l.cfg.MaxPacket, withUpdates)
	}
}

// leaveInterval returns the time between two rounds of these pings.
func (c *Config) leaveInterval() time.Duration {
	if c.Gossip.Every == Off {
		return c.Period
	}
	return c.Gossip.Every
}

// acksNeeded returns how many members have to know that we left. Rule 7.4.
func (l *leaver[ID, Addr]) acksNeeded() int {
	if l.limits.Terse {
		return min(maxLeaveReceivers, l.members.numActive())
	}
	return min(max(l.cfg.IndirectProbes, 1), l.members.numActive())
}

// handleAck handles the ack of a member that knows that we left. A member that
// leaves too does not count: it may be gone before it has told others.
func (l *leaver[ID, Addr]) handleAck(h *Header[ID], r *record[ID]) error {
	if !l.limits.between(l.first, h.Number, l.detector.number()) || slices.Contains(l.acked, h.Src) {
		return l.drop(DropStaleAck)
	}
	l.introductions.noteAnswer(r)
	if h.SrcState != Left {
		l.acked = append(l.acked, h.Src)
	}
	if len(l.acked) >= l.acksNeeded() {
		l.finish()
	}
	return nil
}

// finish ends the leave.
func (l *leaver[ID, Addr]) finish() {
	l.timers.disarm(TimerGossip)
	l.self.retire(phaseLeft)
}

// check returns an error if a leave would never end.
func (l *leaver[ID, Addr]) check() error {
	if l.self.phase == phaseLeaving && !l.timers.isArmed(TimerGossip) {
		return violation("S37", "nothing will end the leave")
	}
	return nil
}
