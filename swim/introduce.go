package swim

import "slices"

// introductions test the addresses of members that were never reached. Others may name any address,
// also of a host that never heard of us. Until a member there has answered us, the address gets only
// introductions, which are small packets, and few of them.
type introductions[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members    *members[ID, Addr]
	health     *health[ID, Addr]
	self       *self[ID, Addr]
	suspicions *suspicions[ID, Addr]
	contacts   *contacts[ID, Addr]
	partners   *partners[ID, Addr]
	sender     *sender[ID, Addr]
	merger     *merger[ID, Addr]
	join       *joiner[ID, Addr]

	list []introduction[ID] // that wait for an answer, the oldest first
}

// An introduction asks a member that was never reached whether it is there.
type introduction[ID any] struct {
	id     ID
	inc    Incarnation // of the member then
	at     Instant
	gossip bool // a round of gossip chose the member, and its packet waits for the answer
}

const (
	// maxIntroductions is how many introductions may wait for an answer.
	maxIntroductions = 6
	// congestedIntroductions replaces it while answers are late.
	congestedIntroductions = 3
	// introductionSize is the least size of an introduction. With short identities, it also leaves
	// room for a record in the answer.
	introductionSize = 40
)

// limit returns how many introductions may wait for an answer. In a mass join they cause most of the packets. So the
// list of a large cluster is read first, and the later the answers are, the fewer are sent. Rule 4.16.
func (t *introductions[ID, Addr]) limit(forGossip bool) int {
	switch {
	case t.join.isReadingLongList():
		return 0
	case t.health.congestion() == 0:
		return maxIntroductions
	case forGossip:
		return congestedIntroductions
	}
	return 1
}

// introduce asks a member that was never reached whether it is there, by a small announce. It
// does so ever more rarely, as long as the member does not answer. It reports whether it has asked. Rule 3.11.
func (t *introductions[ID, Addr]) introduce(to uint32, gossip bool) bool {
	switch r := t.members.at(to); {
	case r.isReached() || len(t.list) >= t.limit(gossip):
	case t.suspicions.weAccuse(r) || (t.suspicions.hasEnoughAccusers(r) && !t.mayConfirm(r)):
		// Members that reached it tell it of the suspicion.
	case t.contacts.tryRequest(r.id, t.cfg.Period):
		t.send(r, gossip)
		return true
	}
	return false
}

// mayConfirm reports whether an unanswered introduction would shorten a suspicion. Where
// connections are saved, too few survivors of an outage may have reached the suspect. Rule 12.3.
func (t *introductions[ID, Addr]) mayConfirm(r *record[ID]) bool {
	return r.takesNotices() && t.members.savesConnections() && t.suspicions.lacksConfirmations(r)
}

func (t *introductions[ID, Addr]) send(to *record[ID], gossip bool) {
	t.list = append(t.list, introduction[ID]{to.id, to.inc, t.now, gossip})
	_ = t.sender.sendPadded(Header[ID]{Dst: to.id, Message: MessageAnnounce}, introductionSize) // the sender counts its errors
}

// noteAnswer notes that a member answered us, so that its address is right. It reports whether a
// gossip waited for that.
func (t *introductions[ID, Addr]) noteAnswer(r *record[ID]) (gossipWaits bool) {
	wasReached := r.isReached()
	r.flags |= isVerified
	if wasReached {
		return false
	}
	for _, i := range t.list {
		if i.id != r.id {
			continue
		}
		gossipWaits = gossipWaits || i.gossip
		t.health.noteIntroductionTime(t.now.Sub(i.at))
	}
	t.list = slices.DeleteFunc(t.list, func(i introduction[ID]) bool { return i.id == r.id })
	t.members.noteAlive(r)
	return gossipWaits
}

// gossipAfterAnswers lets a gossip follow the answer to each open introduction, and reports whether there is any.
func (t *introductions[ID, Addr]) gossipAfterAnswers() bool {
	for i := range t.list {
		t.list[i].gossip = true
	}
	return len(t.list) > 0
}

// expire suspects the members that have not answered an introduction for as long as a
// probe takes, but none that still speaks to us: the network may only lose
// what we send.
func (t *introductions[ID, Addr]) expire() {
	for len(t.list) > 0 && t.now.Sub(t.list[0].at) >= t.health.scale(t.cfg.Period) {
		i := t.list[0]
		t.list = slices.Delete(t.list, 0, 1)
		switch slot, active := t.members.activeSlot(i.id); {
		case !active || t.members.at(slot).isReached() || t.self.isDeclaredDead():
		case t.partners.excuse(i.id, i.at): // the driver may have dropped a packet that waited so long
			t.send(t.members.at(slot), i.gossip)
		case !t.members.speaks(slot):
			t.merger.suspectByProbe(slot, t.members.at(slot), i.inc, prioSuspect)
		}
	}
}

// cancel ends all introductions without a result.
func (t *introductions[ID, Addr]) cancel() { t.list = t.list[:0] }

// check returns an error if there are too many introductions.
func (t *introductions[ID, Addr]) check() error {
	return checkSize("introductions", len(t.list), maxIntroductions)
}
