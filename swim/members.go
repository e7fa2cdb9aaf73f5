package swim

import (
	"cmp"
	"time"
)

// members are the members that we know, without ourselves. Only this part changes
// the state of a record, so that the counts are right.
type members[ID Identity[ID, Addr], Addr comparable] struct {
	*roster[ID, Addr]
	byState    [numCounts]int // how many records there are in each state
	tombstones heap           // members that are gone, by when they are forgotten
	admission  rateLimit      // of members that we did not know
	journal    *journal       // the slots that changed, while a [Guard] reads it
}

// The records of unconfirmed members are counted apart from those of suspects.
const (
	countUnconfirmed = numStates
	numCounts        = numStates + 1
)

// countIndex returns where a record is counted in members.byState.
func countIndex[ID any](r *record[ID]) int {
	if r.flags&isUnconfirmed != 0 {
		return countUnconfirmed
	}
	return int(r.state)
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

// numGone returns how many members are down or left.
func (m *members[ID, Addr]) numGone() int { return m.byState[Down] + m.byState[Left] }

// isFull reports whether as many members are present as there may be.
func (m *members[ID, Addr]) isFull(limit int) bool { return m.len()-m.numGone() >= limit }

// activeSlot returns the slot of an identity, and whether it is an active member.
func (m *members[ID, Addr]) activeSlot(id ID) (slot uint32, active bool) {
	slot, known := m.find(id.Addr())
	if !known {
		return 0, false
	}
	r := m.at(slot)
	return slot, r.id == id && r.flags&inActive != 0
}

// slotOf returns the slot of the member at the address of an identity, or [none].
func (m *members[ID, Addr]) slotOf(id ID) uint32 {
	if slot, known := m.find(id.Addr()); known {
		return slot
	}
	return none
}

// isActiveAt reports whether the member at the address of an identity is active.
func (m *members[ID, Addr]) isActiveAt(id ID) bool {
	slot, known := m.find(id.Addr())
	return known && m.at(slot).flags&inActive != 0
}

// remaining returns how many milliseconds a tombstone is still kept.
func (m *members[ID, Addr]) remaining(slot uint32, now Instant) uint32 {
	return uint32(max(time.Millisecond, m.times(slot).until.Sub(now)) / time.Millisecond)
}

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

// check returns an error if a table is beyond its limit.
func (m *members[ID, Addr]) check(most *Config) error {
	return cmp.Or(
		checkSize("members", m.len()-m.numGone(), most.MaxMembers),
		checkSize("tombstones", m.numGone(), most.MaxTombstones),
		checkSize("tombstone entries", m.tombstones.len(), 2*m.len()+65),
	)
}

// checkRecord returns an error if a record does not agree with the index and the orders.
func (m *members[ID, Addr]) checkRecord(slot uint32, self Addr) error {
	r := m.at(slot)
	unconfirmed := r.flags&isUnconfirmed != 0
	active, lost := r.state.Active() && !unconfirmed, r.state == Down || unconfirmed
	order := m.active.slots
	if lost {
		order = m.lost.slots
	}
	switch found := m.slotOf(r.id); {
	case r.id.Addr() == self:
		return violation("S9", "the roster holds %v of our own address", r.id)
	case found != slot:
		return violation("S25", "%v is at slot %d, found at %d", r.id, slot, found)
	case (r.flags&inActive != 0) != active || (r.flags&inLost != 0) != lost || unconfirmed && r.state != Suspect:
		return violation("S7", "%v has flags %b", r.member(), r.flags)
	case (active || lost) && (int(r.pos) >= len(order) || order[r.pos] != slot):
		return violation("L9", "%v is not at its place %d of %d", r.id, r.pos, len(order))
	}
	return nil
}
