package swim

import (
	"time"

	"github.com/selkie-go/selkie/internal/heap"
)

// A tombstone is the record of a member that is down or left. It is kept for a time, so
// that old updates do not bring the member back. The heap members.tombstones says which
// of them to forget next. A queue would not do, because tombstones from a sync last for
// different times. Unconfirmed members are in the heap, too.

// maxKeepTime is the longest time of a tombstone. Its milliseconds fit into [Update.Remaining].
const maxKeepTime = 45 * 24 * time.Hour

// keepTime returns the time of a new tombstone. If members are never forgotten, that time begins
// again whenever it is over.
func (c *Config) keepTime() time.Duration {
	if c.ForgetAfter == Off {
		return maxKeepTime
	}
	return c.ForgetAfter
}

// tombstoneTime returns how long to keep a tombstone: as long as configured, or as long
// as the member that told us of it still does, if that is less.
func (c *Config) tombstoneTime(remaining uint32) time.Duration {
	left := time.Duration(remaining) * time.Millisecond
	if left == 0 || left > c.keepTime() {
		return c.keepTime()
	}
	return left
}

// remaining returns how many milliseconds a tombstone is still kept.
func (m *members[ID, Addr]) remaining(slot uint32) uint32 {
	return uint32(max(time.Millisecond, m.times(slot).until.Sub(m.now)) / time.Millisecond)
}

// forgetAt sets when a member that is gone is forgotten. The entry in the heap stays if the member
// returns, and is then stale.
func (m *members[ID, Addr]) forgetAt(slot uint32, at Instant) {
	m.times(slot).until = at
	m.compactTombstones()
	m.tombstones.Push(at, uint64(slot), slot)
	next, _ := m.tombstones.Top()
	m.timers.armWithin(TimerForget, m.now, next.At.Sub(m.now))
}

// extendTombstone keeps a tombstone as long as the member that told us of it does.
func (m *members[ID, Addr]) extendTombstone(slot uint32, remaining uint32) {
	if until := m.now.Add(m.cfg.tombstoneTime(remaining)); remaining > 0 && until > m.times(slot).until {
		m.forgetAt(slot, until)
	}
}

// nextExpired takes out a tombstone whose time is over. If there is none, it arms the timer for the next.
func (m *members[ID, Addr]) nextExpired() (slot uint32, any bool) {
	for next, any := m.tombstones.Top(); any; next, any = m.tombstones.Top() {
		if next.At > m.now {
			m.timers.arm(TimerForget, m.now, next.At.Sub(m.now))
			break
		}
		if m.tombstones.Pop(); m.isCurrentTombstone(next.Ref, next.At) {
			return next.Ref, true
		}
	}
	return none, false
}

// takeTombstone takes out the tombstone that is to be forgotten next. Unconfirmed
// members stay.
func (m *members[ID, Addr]) takeTombstone() (slot uint32, any bool) {
	var unconfirmed []heap.Entry[Instant]
	for m.tombstones.Len() > 0 && !any {
		e := m.tombstones.Pop()
		switch {
		case !m.isCurrentTombstone(e.Ref, e.At):
		case m.at(e.Ref).isUnconfirmed():
			unconfirmed = append(unconfirmed, e)
		default:
			slot, any = e.Ref, true
		}
	}
	for _, e := range unconfirmed {
		m.tombstones.Push(e.At, e.Rank, e.Ref)
	}
	return slot, any
}

// compactTombstones drops the stale entries of the heap when they are too many.
func (m *members[ID, Addr]) compactTombstones() {
	if m.tombstones.Len() <= 2*(m.numGone()+m.numUnconfirmed())+64 {
		return
	}
	old := m.tombstones
	m.tombstones = heap.Heap[Instant]{}
	var last heap.Entry[Instant]
	for old.Len() > 0 {
		// A member that went twice within an instant has two equal entries, one after
		// the other.
		if e := old.Pop(); m.isCurrentTombstone(e.Ref, e.At) && e != last {
			m.tombstones.Push(e.At, e.Rank, e.Ref)
			last = e
		}
	}
}

// isCurrentTombstone reports whether the member in a slot is down, left or unconfirmed,
// and is to be forgotten at that instant.
func (m *members[ID, Addr]) isCurrentTombstone(slot uint32, at Instant) bool {
	r := m.at(slot)
	return (!r.state.Active() || r.isUnconfirmed()) && m.times(slot).until == at
}
