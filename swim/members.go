package swim

import (
	"cmp"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/heap"
)

// members are the members that we know, without ourselves. This part keeps the values that follow
// from their records: the counts, the digest, our neighbour, and when to forget them.
type members[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	roster[ID, Addr]

	byState    [numCounts]int     // how many records there are in each state
	tombstones heap.Heap[Instant] // members that are gone, by when they are forgotten
	digest     digestState
	neighbour  neighbour[ID]
	successor  neighbour[ID] // like the neighbour, but it need not have answered us
	scaled     scaled        `hash:"-"`
	picked     []uint32      `hash:"-"` // the result of pick or page
	journal    *journal      // the slots that changed, while a [Guard] reads it
}

// The records of unconfirmed members are counted apart from those of suspects.
const (
	countUnconfirmed = numStates
	numCounts        = numStates + 1
)

// countIndex returns where a record is counted in members.byState.
func countIndex[ID any](r *record[ID]) int {
	if r.isUnconfirmed() {
		return countUnconfirmed
	}
	return int(r.state)
}

// add adds the member at an unknown address, as an alive one that is not active yet.
func (m *members[ID, Addr]) add(member Member[ID]) (slot uint32, r *record[ID]) {
	slot = m.insert(member.ID)
	m.noteChanged(slot)
	r = m.at(slot)
	r.inc, r.meta = member.Incarnation, member.Metadata
	m.byState[Alive]++
	return slot, r
}

// replace gives a slot to the next identity of its address, which is alive and has not answered us yet.
func (m *members[ID, Addr]) replace(slot uint32, member Member[ID]) {
	m.rename(slot, member.ID)
	m.times(slot).heard = 0
	r := m.at(slot)
	r.inc, r.meta = member.Incarnation, member.Metadata
	r.flags &^= wasDialled | isDoubted | wasDoubted
	if r.isReached() {
		r.flags = r.flags&^isVerified | wasReached
	}
	m.setState(r, Alive, false)
}

// setState changes the state of a record. An unconfirmed member is down for our
// owner, and a suspect for everybody else.
func (m *members[ID, Addr]) setState(r *record[ID], state State, unconfirmed bool) {
	m.byState[countIndex(r)]--
	r.state = state
	r.flags &^= isUnconfirmed
	if unconfirmed {
		r.flags |= isUnconfirmed
	}
	m.byState[countIndex(r)]++
}

// activate lets a member take part.
func (m *members[ID, Addr]) activate(slot uint32) {
	m.unlist(slot)
	m.enter(&m.active, slot, false)
	m.noteAlive(m.at(slot))
}

// lose makes a member a lost one. It is contacted next.
func (m *members[ID, Addr]) lose(slot uint32) {
	m.unlist(slot)
	m.enter(&m.lost, slot, true)
}

// unlist makes a member neither active nor lost.
func (m *members[ID, Addr]) unlist(slot uint32) {
	switch r := m.at(slot); {
	case r.isActive():
		m.leave(&m.active, slot)
	case r.isLost():
		m.leave(&m.lost, slot)
	}
}

// forget removes a record.
func (m *members[ID, Addr]) forget(slot uint32) {
	m.noteForgotten(slot)
	m.unlist(slot)
	m.digest.replace(&m.times(slot).hash, 0, m.now)
	m.byState[countIndex(m.at(slot))]--
	m.remove(slot)
	m.compactTombstones()
}

func (m *members[ID, Addr]) numActive() int      { return len(m.active.slots) }
func (m *members[ID, Addr]) numLost() int        { return len(m.lost.slots) }
func (m *members[ID, Addr]) numSuspects() int    { return m.byState[Suspect] }
func (m *members[ID, Addr]) numUnconfirmed() int { return m.byState[countUnconfirmed] }

// numGone returns how many members are down or left.
func (m *members[ID, Addr]) numGone() int { return m.byState[Down] + m.byState[Left] }

// haveAllLeft reports whether no known member is active, unconfirmed or down.
func (m *members[ID, Addr]) haveAllLeft() bool {
	return m.numActive()+m.numUnconfirmed()+m.byState[Down] == 0
}

// isFull reports whether as many members are present as there may be.
func (m *members[ID, Addr]) isFull() bool { return m.len()-m.numGone() >= m.cfg.MaxMembers }

// findID returns the slot of an identity, and whether that is the known one of its address.
func (m *members[ID, Addr]) findID(id ID) (slot uint32, known bool) {
	slot, known = m.find(id.Addr())
	return slot, known && m.at(slot).id == id
}

// activeSlot returns the slot of an identity, and whether it is an active member.
func (m *members[ID, Addr]) activeSlot(id ID) (slot uint32, active bool) {
	slot, known := m.findID(id)
	return slot, known && m.at(slot).isActive()
}

// slotOf returns the slot of the member at the address of an identity, or [none].
func (m *members[ID, Addr]) slotOf(id ID) uint32 {
	if slot, known := m.find(id.Addr()); known {
		return slot
	}
	return none
}

// refuted returns the slot of a member that refuted a suspicion, or [none]. The asker of a
// relay may have missed that, because no packet passes between it and the member. Our record
// of the member ends the suspicion there.
func (m *members[ID, Addr]) refuted(id ID) uint32 {
	slot, active := m.activeSlot(id)
	if !active || m.at(slot).state != Alive || m.at(slot).inc == 0 {
		return none
	}
	return slot
}

// speaks reports whether we heard a member lately: within the time in which it probes about
// everybody once. Where connections are saved, the next member on the ring has only the time in
// which it probes its partners, because nobody else may be asking it. Rules 3.11 and 12.7.
func (m *members[ID, Addr]) speaks(slot uint32) bool {
	targets := m.numActive()
	if m.savesConnections() && m.isSuccessor(m.at(slot).id) {
		targets = maxPartners
	}
	heard := m.times(slot).heard
	return heard > 0 && m.now.Sub(heard) < multiple(m.cfg.Period, 2*targets)
}

// nextActive returns the active member whose turn it is.
func (m *members[ID, Addr]) nextActive() (slot uint32, any bool) { return m.next(&m.active, m.rnd) }

// nextLost returns the lost member whose turn it is.
func (m *members[ID, Addr]) nextLost() (slot uint32, any bool) { return m.next(&m.lost, m.rnd) }

// pick returns up to k random active members that are not rejected. The result is valid until the next
// call of pick, pickLost or page.
func (m *members[ID, Addr]) pick(k int, reject func(slot uint32) bool) []uint32 {
	m.picked = m.sample(&m.active, k, m.rnd, m.picked, reject)
	return m.picked
}

// pickAmong is pick for some of the active members.
func (m *members[ID, Addr]) pickAmong(slots []uint32, k int, reject func(slot uint32) bool) []uint32 {
	m.picked = m.sampleFew(&order{slots: slots}, k, m.rnd, m.picked[:0], reject)
	return m.picked
}

// pickReached is pick for members that were reached. It finds one however rare they are.
func (m *members[ID, Addr]) pickReached(k int) []uint32 {
	isReached := func(slot uint32) bool { return m.at(slot).isReached() }
	if len(m.pick(k, func(slot uint32) bool { return !isReached(slot) })) == 0 {
		if i := slices.IndexFunc(m.active.slots, isReached); i >= 0 {
			m.picked = append(m.picked, m.active.slots[i])
		}
	}
	return m.picked
}

// pickLost is pick for lost members.
func (m *members[ID, Addr]) pickLost(k int, reject func(slot uint32) bool) []uint32 {
	m.picked = m.sample(&m.lost, k, m.rnd, m.picked, reject)
	return m.picked
}

// page returns up to k active members in the order of our probes, from an index on. It leaves out the doubted ones, and
// returns their number.
func (m *members[ID, Addr]) page(from, k int) (slots []uint32, doubted int) {
	m.picked = m.picked[:0]
	for _, slot := range m.active.slots[min(from, m.numActive()):] {
		switch {
		case len(m.picked) == k:
			return m.picked, doubted
		case m.at(slot).isDoubted():
			doubted++
		default:
			m.picked = append(m.picked, slot)
		}
	}
	return m.picked, doubted
}

// placesOf returns how many places of the order the first count members of a page take.
func (m *members[ID, Addr]) placesOf(from, count int) (places int) {
	for ; count > 0 && from+places < m.numActive(); places++ {
		if !m.at(m.active.slots[from+places]).isDoubted() {
			count--
		}
	}
	return places + count
}

// scaled holds the values that depend on the number of members. They are computed once
// for each number.
type scaled struct {
	members       int
	transmissions int
	unrepaired    int           // transmissions of what no digest repairs
	suspicion     time.Duration // the shortest suspicion timeout
	spread        time.Duration // how long gossip takes to reach all members
}

// size returns the values for the number of members known now, ourselves included.
func (m *members[ID, Addr]) size() *scaled {
	n := m.numActive() + 1
	if n == 1 {
		n = m.cfg.Members
	}
	if m.scaled.members != n {
		round := m.cfg.Gossip.Every
		if round == Off {
			round = m.cfg.Period
		}
		unrepaired := m.cfg.Transmissions
		unrepaired.Factor = (4*unrepaired.Factor + 2) / 3
		m.scaled = scaled{
			members:       n,
			transmissions: m.cfg.Transmissions.at(n),
			unrepaired:    unrepaired.at(n),
			suspicion:     suspicionTime(n, m.cfg.SuspicionFactor, m.cfg.Period),
			spread:        spreadTime(n, round),
		}
		if m.limits.Unsynced {
			m.scaled.transmissions = m.scaled.unrepaired
		}
		if m.cfg.Gossip.Every != Off {
			m.scaled.spread = max(m.scaled.spread/earlySpread, round)
		}
	}
	return &m.scaled
}

// configure follows a change of the configuration.
func (m *members[ID, Addr]) configure() { m.scaled = scaled{} }

// A journal lists the slots that an input may have changed, so that a [Guard] need
// not look at all of them. A slot may be listed more than once.
type journal struct {
	touched   []uint32
	forgotten []uint32 // their records were removed; they may hold others since
}

func (j *journal) clear() { j.touched, j.forgotten = j.touched[:0], j.forgotten[:0] }

// noteChanged tells the journal that the record in a slot changes.
func (m *members[ID, Addr]) noteChanged(slot uint32) {
	if m.journal != nil {
		m.journal.touched = append(m.journal.touched, slot)
	}
}

// noteForgotten tells the journal that the record in a slot is removed.
func (m *members[ID, Addr]) noteForgotten(slot uint32) {
	if m.journal != nil {
		m.journal.forgotten = append(m.journal.forgotten, slot)
	}
}

// check returns an error if members that are gone will not be forgotten in time, or a table is beyond
// its limit.
func (m *members[ID, Addr]) check(most *Config) error {
	next, any := m.tombstones.Top()
	if gone := m.numGone() + m.numUnconfirmed(); gone > 0 && !(any && m.timers.runsBy(TimerForget, max(next.At, m.now))) {
		return violation("S27", "%d members are gone, and none is forgotten by %v", gone, next.At)
	}
	return cmp.Or(
		checkSize("members", m.len()-m.numGone(), most.MaxMembers),
		checkSize("tombstones", m.numGone(), most.MaxTombstones),
		checkSize("tombstone entries", m.tombstones.Len(), 2*m.len()+65),
	)
}

// checkRecord returns an error if a record does not agree with the index and the orders.
func (m *members[ID, Addr]) checkRecord(slot uint32) error {
	r := m.at(slot)
	unconfirmed := r.isUnconfirmed()
	active, lost := r.state.Active() && !unconfirmed, r.state == Down || unconfirmed
	order := m.active.slots
	if lost {
		order = m.lost.slots
	}
	switch found := m.slotOf(r.id); {
	case found != slot:
		return violation("S40", "%v is at slot %d, found at %d", r.id, slot, found)
	case r.isActive() != active || r.isLost() != lost || unconfirmed && r.state != Suspect:
		return violation("S40", "%v has flags %b", r.member(), r.flags)
	case (active || lost) && (int(r.pos) >= len(order) || order[r.pos] != slot):
		return violation("S40", "%v is not at its place %d of %d", r.id, r.pos, len(order))
	}
	return nil
}
