package swim

import (
	"slices"
	"time"
)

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
func (c *Core[ID, Addr]) startWitness(r *relay[ID], target uint32, wait time.Duration) {
	if c.cfg.LongestPause == Off {
		return
	}
	every := wait / pingsPerRelay
	r.witness = witness{since: c.now, inc: c.members.at(target).inc, every: every, nextPing: c.now.Add(every), pings: 1}
	c.dial(c.members.at(target))
}

// pingAgain pings the target of a relay once more. If we heard nobody since the relay
// began, it pings the asker, too: silence means something only if we hear others.
func (c *Core[ID, Addr]) pingAgain(r *relay[ID]) {
	r.nextPing = c.now.Add(r.every)
	if r.pings++; r.pings == pingsPerRelay {
		r.nextPing = 0
	}
	target, active := c.members.activeSlot(r.target)
	if !active {
		r.witness = witness{} // it may be back before the nack, and was not pinged
		return
	}
	c.send(target, Header[ID]{Dst: r.target, Message: MessageIndirectPing, Number: r.number, About: r.asker}, c.cfg.MaxPacket, headerOnly)
	if asker, active := c.members.activeSlot(r.asker); active && c.detector.pause.lastHeard <= r.since {
		// No later probe of ours has this number, which the ack could be taken for.
		c.send(asker, Header[ID]{Dst: r.asker, Message: MessagePing, Number: c.detector.probe.number}, c.cfg.MaxPacket, headerOnly)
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
	return now.Add(r.every * pingsPerRelay / 8)
}

// accuseAsWitness accuses the target of a relay if its silence means something, and
// reports whether it does. The asker tells the others.
func (c *Core[ID, Addr]) accuseAsWitness(r *relay[ID]) bool {
	target, active := c.members.activeSlot(r.target)
	switch {
	case !active || r.since == 0 || r.nextPing != 0 || r.accepted || c.members.at(target).inc != r.inc || c.members.times(target).heard > r.since:
		return false
	case c.detector.health.score > 0 || c.detector.pause.lastHeard <= r.since || c.now < c.noVerdictsBefore() || c.isOverdue() || c.self.renewal.wanted:
		return false // it may be us
	}
	c.suspectByProbe(target, c.members.at(target), r.inc, prioConfirm)
	return true
}

// nackAccuses reports whether a nack accuses the target. Then it begins with the sender's
// record of the target. That may name others: it has room for [MaxAccusers].
func (c *Core[ID, Addr]) nackAccuses(h *Header[ID]) bool {
	if c.cfg.LongestPause == Off || len(c.in.Updates) == 0 {
		return false
	}
	u := &c.in.Updates[0]
	return u.ID == h.About && u.Incarnation == c.detector.probe.inc && (u.State == Suspect || u.State == Down)
}

// accuseIfUnanimous accuses the target of the running probe before the probe's time is
// over, if all helpers accuse it.
func (c *Core[ID, Addr]) accuseIfUnanimous() {
	p := &c.detector.probe
	if p.acked || p.portAccepted || c.self.renewal.wanted || slices.ContainsFunc(p.helpers, func(h helper[ID]) bool { return !h.accuses }) {
		return
	}
	if target, active := c.members.activeSlot(p.target); active && c.members.at(target).inc == p.inc {
		r := c.members.at(target)
		c.suspectByProbe(target, r, p.inc, prioSuspect)
		c.strengthenProof(target, r, ProofWitnessed)
	}
}
