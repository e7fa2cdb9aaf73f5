package swim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// When a partition heals, two members that talk again find that each holds the other side
// down. On the other side that counts as an accusation, and has to reach the accused first.
// They refute it, and are back everywhere: on their own side they were never down.
const (
	maxAlerts      = 4096
	alertsPerRound = 32 // of gossip
	// leaveCheckers is how many members, on average, ask a member that left whether it did.
	leaveCheckers = 8
)

// notices holds what single members have to hear, and when they last did.
type notices[ID Identity[ID, Addr], Addr comparable] struct {
	recentlyDead []deadMember[ID] // members that have to hear that they are down
	leaves       []deadMember[ID] // members that left, and when to tell others
	alerts       []ID             // members that have to hear what a sync told us of them
	bridge       bridge[ID]
	sent         addressLog[Addr] // members that we told that they are down or wrong
}

// After a partition, bridge is a member of the other side that accused members of ours.
// We send it their refutations until gossip has spread them.
type bridge[ID any] struct {
	with  ID
	until Instant
}

// A deadMember is one of notices.recentlyDead or notices.leaves.
type deadMember[ID any] struct {
	id      ID
	until   Instant
	refuted bool        // it is back: it had refuted before it knew of the verdict
	verdict Incarnation // at which it was down, if it is back
}

// maxRecentlyDead bounds notices.recentlyDead.
const maxRecentlyDead = 16

// addDead remembers to notify a member again that it is down. The first packet may get lost,
// and only the member itself can come back.
func (n *notices[ID, Addr]) addDead(f deadMember[ID]) {
	if len(n.recentlyDead) == maxRecentlyDead {
		n.recentlyDead = slices.Delete(n.recentlyDead, 0, 1)
	}
	n.recentlyDead = append(n.recentlyDead, f)
}

// nextDead returns the next member to notify, each in turn, and its slot. A member that is
// back had refuted before it knew of the verdict. It comes once.
func (n *notices[ID, Addr]) nextDead(now Instant, m *members[ID, Addr]) (next deadMember[ID], slot uint32, any bool) {
	for len(n.recentlyDead) > 0 {
		next = n.recentlyDead[0]
		n.recentlyDead = slices.Delete(n.recentlyDead, 0, 1)
		slot, known := m.find(next.id.Addr())
		if !known || next.until < now || m.at(slot).id != next.id {
			continue
		}
		switch r := m.at(slot); {
		case r.state == Down && r.isReached():
			n.recentlyDead = append(n.recentlyDead, next)
			return next, slot, true
		case r.state == Alive && next.refuted:
			return next, slot, true
		}
	}
	return next, none, false
}

// notifyAgain tells one member in a period that it is down: after a mass failure, packets to
// all of them would be most of the traffic. A member that is back learns of the verdict by a
// turn-undead that asks nothing of it.
func (c *Core[ID, Addr]) notifyAgain() {
	next, slot, any := c.notices.nextDead(c.now, &c.members)
	switch {
	case !any:
	case c.members.at(slot).state == Alive:
		c.sendTurnUndead(next.id, next.verdict, next.id, c.cfg.MaxPacket)
	default:
		c.gossipWith(slot, headerOnly)
	}
}

// delayLeave lets others hear later that a member left. It does nothing if only an
// earlier identity of the address did.
func (n *notices[ID, Addr]) delayLeave(id ID, until Instant, m *members[ID, Addr], updates *backlog) {
	if slot, left := m.findLeft(id); left {
		updates.remove(m.roster, slot)
		n.leaves = append(n.leaves, deadMember[ID]{id: id, until: until})
	}
}

// queueLeaves queues the updates of members that left, when their time has come.
func (n *notices[ID, Addr]) queueLeaves(now Instant, m *members[ID, Addr], updates *backlog) {
	for len(n.leaves) > 0 && n.leaves[0].until <= now {
		id := n.leaves[0].id
		n.leaves = slices.Delete(n.leaves, 0, 1)
		if slot, left := m.findLeft(id); left {
			updates.push(m.roster, slot, prioDown)
		}
	}
}

// forget forgets an identity that the roster does not hold any more.
func (n *notices[ID, Addr]) forget(id ID) {
	n.leaves = slices.DeleteFunc(n.leaves, func(f deadMember[ID]) bool { return f.id == id })
}

// openBridge returns the slot of the bridge, if there is one.
func (n *notices[ID, Addr]) openBridge(now Instant, m *members[ID, Addr]) (slot uint32, open bool) {
	if n.bridge.until <= now {
		return none, false
	}
	return m.activeSlot(n.bridge.with)
}

// alert lets a member hear what others told us of it: that it is a suspect, or that it left,
// which somebody may have made up.
func (n *notices[ID, Addr]) alert(id ID) {
	if len(n.alerts) < maxAlerts {
		n.alerts = append(n.alerts, id)
	}
}

// nextAlert returns the slot of a random member to alert now. Others got the same alerts from
// the sync. A suspect that refuted meanwhile needs none, and each gets one in a period.
func (n *notices[ID, Addr]) nextAlert(now Instant, m *members[ID, Addr], period time.Duration, rnd *rand.Rand) (slot uint32, any bool) {
	for len(n.alerts) > 0 {
		i, last := int(below(rnd, uint64(len(n.alerts)))), len(n.alerts)-1
		id := n.alerts[i]
		n.alerts[i] = n.alerts[last]
		n.alerts = n.alerts[:last]
		slot, known := m.find(id.Addr())
		if !known || m.at(slot).id != id {
			continue
		}
		r := m.at(slot)
		if r.state == Left { // it is alerted once for each identity
			return slot, true
		}
		if r.state == Suspect && r.flags&inActive != 0 && !n.sent.recent(id.Addr(), now, period) {
			n.sent.add(id.Addr(), now)
			return slot, true
		}
	}
	return none, false
}

// sendAlerts sends some alerts.
func (c *Core[ID, Addr]) sendAlerts() {
	for sent := 0; sent < alertsPerRound && c.self.phase == phaseActive; sent++ {
		slot, any := c.notices.nextAlert(c.now, &c.members, c.cfg.Period, c.rnd)
		if !any {
			return
		}
		c.alertSuspect(slot)
	}
}

// unconfirmedPerRound is how many unconfirmed members are alerted in one round of
// gossip.
const unconfirmedPerRound = 8

// noteBadNetwork notes that a probe failed, that a member became unconfirmed, or that
// an unconfirmed one is back. For a while our own network may be bad, or good again.
func (c *Core[ID, Addr]) noteBadNetwork() { c.detector.badNetwork = c.now.Add(c.longestSuspicion()) }

// alertsUnconfirmed reports whether unconfirmed members are to be alerted.
func (c *Core[ID, Addr]) alertsUnconfirmed() bool {
	return c.members.byState[countUnconfirmed] > 0 && c.now < c.detector.badNetwork
}

// alertUnconfirmed tells some unconfirmed members of the suspicion, each at most once a
// period, so that they refute. They have no other reason to send us anything.
func (c *Core[ID, Addr]) alertUnconfirmed() {
	if !c.alertsUnconfirmed() {
		return
	}
	c.scratch.sample = c.members.sample(&c.members.lost, unconfirmedPerRound, c.rnd, c.scratch.sample, func(slot uint32) bool {
		r := c.members.at(slot)
		return r.flags&isUnconfirmed == 0 || c.notices.sent.recent(r.id.Addr(), c.now, c.cfg.Period)
	})
	for _, slot := range c.scratch.sample {
		c.alertSuspect(slot)
		c.notices.sent.add(c.members.at(slot).id.Addr(), c.now)
	}
}

// check returns an error if a table is beyond its limit.
func (n *notices[ID, Addr]) check() error {
	return cmp.Or(
		checkSize("recently dead", len(n.recentlyDead), maxRecentlyDead),
		checkSize("delayed leaves", len(n.leaves), maxDelayedLeaves),
		checkSize("alerts", len(n.alerts), maxAlerts),
		checkSize("notices sent", len(n.sent.entries), maxAddressLog),
	)
}
