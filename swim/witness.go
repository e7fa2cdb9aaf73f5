package swim

import "time"

// pingsPerRelay is how often a relay pings its target, evenly until its nack is due.
const pingsPerRelay = 3

// A relay pings its target several times. If the relaying member hears others, but not the
// target, it is a witness: its nack accuses the target. If all helpers of a probe do, that is
// a proof, see [ProofWitnessed].
type witness struct {
	since    Instant       // when the relay began
	inc      Incarnation   // of the target then
	every    time.Duration // between two pings
	nextPing Instant       // 0 after the last
	pings    int           // sent so far
	nacked   bool          // the nack was sent once
	accepted bool          // the target's port took a connection
}

// startWitness begins to watch the target of a relay that has to send a nack after a
// time.
func (s *relays[ID, Addr]) startWitness(r *relay[ID], target uint32, wait time.Duration) {
	if s.cfg.LongestPause == Off {
		return
	}
	every := wait / pingsPerRelay
	r.witness = witness{since: s.now, inc: s.members.at(target).inc, every: every, nextPing: s.now.Add(every), pings: 1}
	s.dial(s.members.at(target))
}

// pingAgain pings the target of a relay once more. If we heard nobody since the relay
// began, it pings the asker, too: silence means something only if we hear others.
func (s *relays[ID, Addr]) pingAgain(r *relay[ID], number uint32) {
	r.nextPing = s.now.Add(r.every)
	if r.pings++; r.pings == pingsPerRelay {
		r.nextPing = 0
	}
	target, active := s.members.activeSlot(r.target)
	if !active {
		r.witness = witness{} // it may be back before the nack, and was not pinged
		return
	}
	s.sender.send(target, Header[ID]{Dst: r.target, Message: MessageIndirectPing, Number: r.number, About: r.asker}, s.cfg.MaxPacket, headerOnly)
	if asker, active := s.members.activeSlot(r.asker); active && !s.health.heardSince(r.since) {
		// No later probe of ours has this number, which the ack could be taken for.
		s.sender.send(asker, Header[ID]{Dst: r.asker, Message: MessagePing, Number: number}, s.cfg.MaxPacket, headerOnly)
	}
}

// repeatNack returns when to send a nack again that is sent now, or 0. It may get lost,
// and an accusation needs the nacks of all helpers. The second one comes halfway to the
// end of the asker's probe.
func (r *witness) repeatNack(now Instant) Instant {
	if r.since == 0 || r.nacked {
		return 0
	}
	r.nacked = true
	return now.Add(r.every * pingsPerRelay / (2 * (nackParts - 1)))
}

// accuseAsWitness accuses the target of a relay if its silence means something, and
// reports whether it does. The asker tells the others. Rule 3.6.
func (s *relays[ID, Addr]) accuseAsWitness(r *relay[ID]) bool {
	target, active := s.members.activeSlot(r.target)
	switch {
	case !active || r.since == 0 || r.nextPing != 0 || r.accepted || s.members.at(target).inc != r.inc || s.members.times(target).heard > r.since:
		return false
	case s.members.wasConnecting(r.target, r.since):
		return false // rule 12.4
	case !s.health.isGoodSince(r.since) || s.self.isDeclaredDead():
		return false // it may be us
	}
	s.merger.suspectByProbe(target, s.members.at(target), r.inc, prioConfirm)
	return true
}
