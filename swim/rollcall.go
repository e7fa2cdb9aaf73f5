package swim

import "time"

// A rollCall dismisses the doubted members that are gone. Probes would take minutes for that,
// because no relay confirms the suspicion of a member that it does not list. The list of a peer is
// not enough either, because the peer may have been cut off, or may only remember the member too.
// So each member is asked itself, for as long as it may be silent. Rule 13.4.
type rollCall[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members    *members[ID, Addr]
	suspicions *suspicions[ID, Addr]
	contacts   *contacts[ID, Addr]
	sender     *sender[ID, Addr]
	merger     *merger[ID, Addr]

	// isAgreed says that a peer has listed exactly the members that we do not doubt, since the
	// previous probe.
	isAgreed bool

	silent      []ID    // These members are being asked. It is empty unless a roll call is running.
	first, last Instant // These are the times of the first and the latest question.
	missing     int     // This many members were missing at the first question.
}

// maxRollCall is how many members are asked at a time.
const maxRollCall = 32

// rollCallTime returns for how long a member is asked. That leaves time for three questions.
func (c *Config) rollCallTime() time.Duration { return max(c.LongestPause, 2*c.Period) }

// noteDigest takes the digest in the answer to a probe.
func (c *rollCall[ID, Addr]) noteDigest(theirs Digest) {
	ours := c.members.currentDigest()
	isAnyDoubted := int(ours.Members) < 1+c.members.numActive()+c.members.numUnconfirmed()
	c.isAgreed = isAnyDoubted && ours.equal(theirs)
}

// advance is called between two probes. It asks the silent members, or dismisses them once they
// have had their time.
func (c *rollCall[ID, Addr]) advance() {
	isAgreed := c.isAgreed
	c.isAgreed = false
	if !isAgreed || c.now < c.suspicions.awaitEnd {
		return
	}
	missing, present := c.members.countMissing()
	if missing >= present {
		return // This may be a partition.
	}
	if len(c.silent) == 0 || missing < c.missing { // If one has returned, others may be restarting.
		c.start(missing)
	}
	if c.last.Sub(c.first) < c.cfg.rollCallTime() {
		c.ask()
	} else {
		c.dismiss()
	}
}

// start chooses the members to ask. An address that never answered gets only introductions.
func (c *rollCall[ID, Addr]) start(missing int) {
	c.silent = c.silent[:0]
	c.first = c.now
	c.last = c.now
	c.missing = missing
	for _, slot := range c.members.active.slots {
		if r := c.members.at(slot); r.isDoubted() && r.isReached() && len(c.silent) < maxRollCall {
			c.silent = append(c.silent, r.id)
		}
	}
}

// ask sends a short announce to each silent member, whose answer would end the doubt.
func (c *rollCall[ID, Addr]) ask() {
	c.last = c.now
	for _, id := range c.silent {
		if _, isSilent := c.find(id); isSilent {
			c.contacts.noteRequest(id)
			_ = c.sender.sendPadded(Header[ID]{Dst: id, Message: MessageAnnounce}, introductionSize) // It counts its errors.
		}
	}
}

// dismiss ends the roll call, and gives up the members that are still silent.
func (c *rollCall[ID, Addr]) dismiss() {
	silent := c.silent
	c.cancel()
	for _, id := range silent {
		if slot, isSilent := c.find(id); isSilent {
			c.merger.dismiss(slot, c.members.at(slot), false)
		}
	}
}

// find returns the slot of a member, and reports whether it is still active and doubted.
func (c *rollCall[ID, Addr]) find(id ID) (slot uint32, isSilent bool) {
	slot, isActive := c.members.activeSlot(id)
	return slot, isActive && c.members.at(slot).isDoubted()
}

// cancel ends the roll call without a result.
func (c *rollCall[ID, Addr]) cancel() {
	c.silent = nil
	c.isAgreed = false
}
