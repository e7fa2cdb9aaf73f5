package swim

import (
	"cmp"
	"slices"
	"time"
)

// contacts decides which addresses are asked for members, and when: lost members, and the addresses
// that our owner named. These are seeds, and the arguments of [Core.Announce]. A seed stays in the
// list. If the owner has set seeds, any other address is asked only until the member there is found.
// Otherwise it counts as a seed for as long as it has a record (rule 6.9).
type contacts[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members *members[ID, Addr]
	self    *self[ID, Addr]

	list []contact[ID]
	next int           // whose turn it is, after all lost members had theirs
	left int           // how many lost members are still to come in this round
	wait time.Duration // until the next contact, while no member is active; it grows

	usesSeeds bool // The owner has called [Core.SetSeeds].

	requests addressLog[Addr] // addresses that we asked, and whether they answered
	inVain   int              // calls of tryLastRequest since any address answered, or the core was quiet
	returned Instant          // when a lost member last came back while some were unconfirmed
}

type contact[ID any] struct {
	id       ID
	seed     bool
	wasFound bool // It stays only while its address has a record.
}

// maxContacts bounds the list.
const maxContacts = 1024

// find returns the index of the contact at the address of an identity, or -1.
func (c *contacts[ID, Addr]) find(id ID) int {
	return slices.IndexFunc(c.list, func(known contact[ID]) bool { return known.id.Addr() == id.Addr() })
}

// has reports whether our owner named the address of an identity, and wants any process there.
func (c *contacts[ID, Addr]) has(id ID) bool { return c.find(id) >= 0 }

// isRemembered reports whether an address counts as a seed only because our owner once announced us there.
func (c *contacts[ID, Addr]) isRemembered(id ID) bool {
	i := c.find(id)
	return i >= 0 && c.list[i].wasFound
}

// forgetFound drops the remembered addresses, or only those that have no record any more.
func (c *contacts[ID, Addr]) forgetFound(all bool) {
	c.list = slices.DeleteFunc(c.list, func(known contact[ID]) bool { return known.wasFound && (all || c.members.slotOf(known.id) == none) })
}

// add adds an announced address, or returns an error of [Core.Announce].
func (c *contacts[ID, Addr]) add(id ID) error {
	c.forgetFound(len(c.list) >= maxContacts)
	i := c.find(id)
	switch _, active := c.members.activeSlot(id); {
	case id.Addr() == c.self.addr:
		return c.drop(DropEcho)
	case !c.ids.encodable(id):
		return ErrEncode
	case active && i < 0 && !c.usesSeeds && len(c.list) < maxContacts:
		c.list = append(c.list, contact[ID]{id: id, wasFound: true})
	case active || (i >= 0 && !c.list[i].wasFound):
	case i >= 0:
		c.list[i] = contact[ID]{id: id}
	case len(c.list) >= maxContacts:
		return ErrFull
	default:
		c.list = append(c.list, contact[ID]{id: id})
	}
	return nil
}

// remove takes the address of an identity out of the list, unless it is a seed.
func (c *contacts[ID, Addr]) remove(id ID) {
	if i := c.find(id); i >= 0 && !c.list[i].seed {
		c.list = slices.Delete(c.list, i, i+1)
		if c.next > i {
			c.next--
		}
	}
}

// noteFound notes that the member at an address has been found.
func (c *contacts[ID, Addr]) noteFound(id ID) {
	if c.usesSeeds {
		c.remove(id)
	} else if i := c.find(id); i >= 0 {
		c.list[i].wasFound = true
	}
}

// setSeeds replaces the seeds, and leaves out our own address. It changes nothing if it
// returns an error of [Core.SetSeeds]. Rule 6.8.
func (c *contacts[ID, Addr]) setSeeds(seeds []ID) error {
	if !c.ids.encodable(seeds...) {
		return ErrEncode
	}
	others := 0
	for _, known := range c.list {
		if !known.seed && !known.wasFound {
			others++
		}
	}
	if len(seeds)+others > maxContacts {
		return ErrFull
	}
	c.list = slices.DeleteFunc(c.list, func(known contact[ID]) bool { return known.seed || known.wasFound })
	c.usesSeeds = true
	c.next = 0
	for _, id := range seeds {
		if i := c.find(id); i >= 0 {
			c.list[i].seed = true
		} else if id.Addr() != c.self.addr {
			c.list = append(c.list, contact[ID]{id: id, seed: true})
		}
	}
	c.rearm()
	return nil
}

// noteActive notes that a member is active from now on.
func (c *contacts[ID, Addr]) noteActive(id ID) {
	c.noteFound(id)
	c.requests.endBackoff(id.Addr())
}

// noteRestart notes that a newer identity has replaced an active member. A seed may have been
// asked many times while it was away. Other addresses keep their backoff, because a peer can make up
// any number of identities. Rule 3.11.
func (c *contacts[ID, Addr]) noteRestart(id ID) {
	if c.has(id) {
		c.requests.endBackoff(id.Addr())
	}
}

// nextLost returns the next address to ask: first members that went down lately, then the other
// lost members in random order, then seeds and other contacts that are not active. Rule 6.6.
func (c *contacts[ID, Addr]) nextLost() (next ID, any bool) {
	c.forgetFound(false)
	c.left = min(c.left, c.members.numLost())
	if next, any = c.nextInRound(); any {
		return next, true
	}
	c.left, c.next = c.members.numLost(), 0
	return c.nextInRound()
}

// nextInRound is nextLost until all had their turn.
func (c *contacts[ID, Addr]) nextInRound() (next ID, any bool) {
	for c.left > 0 || len(c.members.lost.soon) > 0 {
		c.left = max(0, c.left-1)
		slot, any := c.members.nextLost()
		if !any {
			break
		}
		if r := c.members.at(slot); r.takesNotices() { // others only named the rest
			return r.id, true
		}
	}
	for c.next < len(c.list) {
		id := c.list[c.next].id
		c.next++
		if c.isAbsent(id) {
			return id, true
		}
		if slot, known := c.members.find(id.Addr()); known && c.members.at(slot).isActive() {
			c.noteFound(id)
		}
	}
	return next, false
}

// lostOutOfTurn returns a lost member without advancing the round, so that no contact waits longer.
func (c *contacts[ID, Addr]) lostOutOfTurn() (id ID, found bool) {
	for range c.members.numLost() {
		slot, _ := c.members.nextLost()
		if r := c.members.at(slot); r.takesNotices() {
			return r.id, true
		}
	}
	return id, false
}

// isAbsent reports whether a contact has to be asked: its address is not ours, not that
// of an active member, and not that of a lost member that is asked anyway.
func (c *contacts[ID, Addr]) isAbsent(id ID) bool {
	if id.Addr() == c.self.addr {
		return false
	}
	slot, known := c.members.find(id.Addr())
	if !known {
		return true
	}
	r := c.members.at(slot)
	return !r.isActive() && (!r.isLost() || !r.takesNotices())
}

// isGoneSeed reports whether a contact is a seed whose member is down or has left.
func (c *contacts[ID, Addr]) isGoneSeed(known contact[ID]) bool {
	slot, found := c.members.find(known.id.Addr())
	return known.seed && found && !c.members.at(slot).isActive()
}

// drawGoneSeed returns one of these at random.
func (c *contacts[ID, Addr]) drawGoneSeed() (seed ID, found bool) {
	var count uint64
	for _, known := range c.list {
		if c.isGoneSeed(known) {
			if count++; below(c.rnd, count) == 0 {
				seed = known.id
			}
		}
	}
	return seed, count > 0
}

// anyLost reports whether there is any lost member or contact to ask.
func (c *contacts[ID, Addr]) anyLost() bool {
	if c.members.numLost() > 0 {
		return true
	}
	return slices.ContainsFunc(c.list, func(known contact[ID]) bool { return c.isAbsent(known.id) })
}

// unconfirmedContactPeriods is how many periods lie between two contacts, at most,
// while no member is active because we hold unconfirmed ones down.
const unconfirmedContactPeriods = 8

// arm makes sure that lost members are contacted. Members that lost others at
// the same time begin at different moments, so that during a partition some member
// tries at any time.
func (c *contacts[ID, Addr]) arm() {
	if every := c.cfg.AnnounceDown.Every; every != Off && !c.timers.isArmed(TimerAnnounceDown) {
		c.armAfter(1 + time.Duration(below(c.rnd, uint64(every))))
	}
}

// armAfter is arm with the time until the next contact. While no member
// is active, that is at once, then after a period, and then ever more rarely.
func (c *contacts[ID, Addr]) armAfter(wait time.Duration) {
	every := c.cfg.AnnounceDown.Every
	if !c.self.running() || !c.anyLost() {
		return
	}
	if c.members.numActive() == 0 {
		wait = c.wait
		if c.members.numUnconfirmed() > 0 {
			every = min(every, unconfirmedContactPeriods*c.cfg.Period)
		}
		if c.cfg.HoldStreams && slices.ContainsFunc(c.list, c.isGoneSeed) { // rule 11.8
			every = min(every, 2*c.cfg.Period)
		}
		c.wait = min(max(2*wait, c.cfg.Period), every)
	}
	c.timers.arm(TimerAnnounceDown, c.now, wait)
}

// rearm begins again to contact lost members.
func (c *contacts[ID, Addr]) rearm() {
	c.wait = 0
	c.stop()
	c.arm()
}

func (c *contacts[ID, Addr]) stop() { c.timers.disarm(TimerAnnounceDown) }

// noteRequest notes that an address is asked, and returns how many requests before were not answered.
func (c *contacts[ID, Addr]) noteRequest(id ID) uint8 { return c.requests.request(id.Addr(), c.now) }

// tryRequest is noteRequest unless it is too early, and then reports false. The time between two requests
// doubles with each that is not answered.
func (c *contacts[ID, Addr]) tryRequest(id ID, every time.Duration) bool {
	if e := c.requests.entries[id.Addr()]; e.unanswered && c.now.Sub(e.at) < e.backoff(every) {
		return false
	}
	c.noteRequest(id)
	return true
}

// noteReturn notes that a lost member is back, so our own network has probably been repaired.
func (c *contacts[ID, Addr]) noteReturn() { c.returned = c.now }

// tryAlert is tryRequest for a notice to a suspect. If its requests were sent before another member returned, they may
// have been lost on our side, so one notice need not wait. Rule 4.9.
func (c *contacts[ID, Addr]) tryAlert(id ID, every time.Duration) bool {
	e := c.requests.entries[id.Addr()]
	if !e.unanswered || e.isExcused || e.at >= c.returned {
		return c.tryRequest(id, every)
	}
	e.at = c.now
	e.isExcused = true
	c.requests.set(id.Addr(), e)
	return true
}

// noteAnswer notes that an address answered, and reports whether a request was open. Rule 6.3.
func (c *contacts[ID, Addr]) noteAnswer(id ID) bool {
	wasOpen := c.requests.answer(id.Addr())
	if wasOpen {
		c.inVain = 0
	}
	return wasOpen
}

// forgetRequests lets the next request to an address leave at once.
func (c *contacts[ID, Addr]) forgetRequests(id ID) { c.requests.answer(id.Addr()) }

// maxInVain bounds contacts.inVain. If so many suspects do not answer, somebody may have made them up.
const maxInVain = 3

func (c *contacts[ID, Addr]) hasAskedInVain() bool { return c.inVain == maxInVain }

// tryLastRequest is noteRequest for a suspect, unless it has been asked already, or too many others were.
func (c *contacts[ID, Addr]) tryLastRequest(id ID) bool {
	if c.isUnanswered(id) || c.hasAskedInVain() {
		return false
	}
	c.inVain++
	c.noteRequest(id)
	return true
}

// isUnanswered reports whether the last request to an address is open.
func (c *contacts[ID, Addr]) isUnanswered(id ID) bool {
	return c.requests.entries[id.Addr()].unanswered
}

// isUnansweredSince is isUnanswered for a request that is not older than an instant.
func (c *contacts[ID, Addr]) isUnansweredSince(id ID, since Instant) bool {
	e := c.requests.entries[id.Addr()]
	return e.unanswered && e.at >= since
}

// isSilent reports whether an address has not answered two requests, or one for a period.
func (c *contacts[ID, Addr]) isSilent(id ID) bool {
	e := c.requests.entries[id.Addr()]
	return e.unanswered && (e.count > 1 || c.now.Sub(e.at) > c.cfg.Period)
}

// unansweredSince returns the contacts and lost members that were asked since an instant, in vain.
func (c *contacts[ID, Addr]) unansweredSince(since Instant) (ids []ID) {
	for _, known := range c.list {
		if c.isAbsent(known.id) {
			ids = append(ids, known.id)
		}
	}
	for _, slot := range c.members.lost.slots {
		ids = append(ids, c.members.at(slot).id)
	}
	return slices.DeleteFunc(ids, func(id ID) bool { return !c.isUnansweredSince(id, since) })
}

func (c *contacts[ID, Addr]) releaseMemory(before Instant) {
	c.requests.expire(before)
	c.inVain = 0
}

// expireRequests forgets the requests from before an instant. An unanswered one stays while its address is that of a
// member or a contact, because it may be asked again.
func (c *contacts[ID, Addr]) expireRequests(before Instant) {
	c.requests.expireFunc(before, func(at Addr, e logEntry) bool {
		_, isMember := c.members.find(at)
		return e.unanswered && (isMember || slices.ContainsFunc(c.list, func(known contact[ID]) bool { return known.id.Addr() == at }))
	})
}

// check returns an error if lost members will not be contacted, or a table is beyond its limit.
func (c *contacts[ID, Addr]) check() error {
	if !c.timers.isArmed(TimerAnnounceDown) && c.cfg.AnnounceDown.Every != Off && c.self.running() && c.anyLost() {
		return violation("S37", "nothing will contact the lost members")
	}
	return cmp.Or(checkSize("contacts", len(c.list), maxContacts), checkSize("requests", len(c.requests.entries), maxAddressLog))
}
