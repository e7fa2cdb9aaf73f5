package swim

import "slices"

// PreferredRelay returns the alive member that has last relayed a probe between this member and a
// peer, if there is one. During a cut between some members it probably reaches both sides, so a
// driver that relays messages of its own should try it first. There is none while
// [Config.LongestPause] is off.
func (c *Core[ID, Addr]) PreferredRelay() (relay ID, ok bool) {
	slot, ok := c.relayChoice.preferredFor(none)
	if !ok {
		return relay, false
	}
	return c.members.at(slot).id, true
}

// relayChoice decides which members we ask to reach a peer for us. If only some links are cut, few
// members may reach both sides, and random choices miss them too often. So it remembers the relay
// that has last helped. Rules 3.4, 3.13 and 3.14.
type relayChoice[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members  *members[ID, Addr]
	health   *health[ID, Addr]
	partners *partners[ID, Addr]

	preferred    ID
	hasPreferred bool
	isProven     bool // It has forwarded an ack to us, and no probe has failed since.
	isSlow       bool // The latest relayed ack took longer than a head start.
}

// prefer remembers a relay that has helped.
func (c *relayChoice[ID, Addr]) prefer(relay *record[ID], isProven bool) {
	if relay.isReached() {
		c.preferred = relay.id
		c.hasPreferred = true
		c.isProven = isProven
	}
}

// noteAck takes the relay whose ack has settled our probe.
func (c *relayChoice[ID, Addr]) noteAck(relay *record[ID], isSlow bool) {
	c.prefer(relay, true)
	c.isSlow = isSlow
}

// noteRelayed takes a relay that has passed on a ping or an ack of a peer, outside our own probe.
// That was of no help if we have just heard the peer directly. A ping does not show that our own
// packets reach the relay, so it does not displace one that is proven.
func (c *relayChoice[ID, Addr]) noteRelayed(relay *record[ID], h *Header[ID]) {
	isAck := h.Message == MessageForwardedAck
	if c.isProven && !isAck {
		return
	}
	if slot, known := c.members.findID(h.About); known && !c.health.isSurvivor(slot) {
		c.prefer(relay, isAck)
	}
}

// noteFailedProbe notes that no relay has helped.
func (c *relayChoice[ID, Addr]) noteFailedProbe() { c.isProven = false }

// preferredFor returns the preferred relay, if it may be asked about a target.
func (c *relayChoice[ID, Addr]) preferredFor(target uint32) (slot uint32, found bool) {
	if !c.hasPreferred || c.cfg.LongestPause == Off {
		return none, false
	}
	slot, active := c.members.activeSlot(c.preferred)
	return slot, active && slot != target && c.isAlive(slot)
}

func (c *relayChoice[ID, Addr]) isAlive(slot uint32) bool { return c.members.at(slot).state == Alive }

func (c *relayChoice[ID, Addr]) isAliveSurvivor(slot uint32) bool {
	return c.isAlive(slot) && c.health.isSurvivor(slot)
}

// forHeadStart returns the relay that a probe asks before the others. A slow one would only take
// time from them.
func (c *relayChoice[ID, Addr]) forHeadStart(target uint32) (slot uint32, found bool) {
	if c.isSlow {
		return none, false
	}
	return c.preferredFor(target)
}

// forNotice returns the relay for a notice to a suspect.
func (c *relayChoice[ID, Addr]) forNotice(suspect uint32) (slot uint32, found bool) {
	if slot, found := c.preferredFor(suspect); found {
		return slot, true
	}
	needsSurvivor := c.health.prefersSurvivors()
	slots := c.partners.pick(1, func(slot uint32) bool {
		isFit := c.isAlive(slot) && c.members.at(slot).isReached()
		return !isFit || needsSurvivor && !c.health.isSurvivor(slot)
	})
	if len(slots) == 0 {
		return none, false
	}
	return slots[0], true
}

// appendHelpers draws the helpers of a probe. Suspects come last, because they may have the
// same trouble as the target.
func (c *relayChoice[ID, Addr]) appendHelpers(helpers []helper[ID], target uint32) []helper[ID] {
	if c.health.prefersSurvivors() {
		helpers = c.add(helpers, target, c.isAliveSurvivor)
	}
	helpers = c.add(helpers, target, c.isAlive)
	if c.members.numSuspects() > 0 {
		helpers = c.add(helpers, target, func(slot uint32) bool { return !c.isAlive(slot) })
	}
	return helpers
}

// add chooses the missing helpers among the eligible members.
func (c *relayChoice[ID, Addr]) add(helpers []helper[ID], target uint32, isEligible func(slot uint32) bool) []helper[ID] {
	missing := c.cfg.IndirectProbes - len(helpers)
	if missing <= 0 {
		return helpers
	}
	reject := func(slot uint32) bool {
		r := c.members.at(slot)
		isChosen := slices.ContainsFunc(helpers, func(h helper[ID]) bool { return h.id == r.id })
		return slot == target || isChosen || !r.isReached() || !isEligible(slot)
	}
	for _, slot := range c.partners.pick(missing, reject) {
		helpers = append(helpers, helper[ID]{id: c.members.at(slot).id})
	}
	return helpers
}
