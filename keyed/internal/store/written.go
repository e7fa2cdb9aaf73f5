package store

import "github.com/selkie-go/selkie/keyed/internal/wire"

// This file dates the entries of a table that merges (rule T10). A side without a copy of a part
// has no history of it, so a version vector cannot tell whether a value on the other side is the
// old one that it meant to delete, or a new one. The time tells.

// dated returns an entry that arrives now, with the time at which it counts as written. A tombstone
// counts from the beginning of its gap, so that every write since then outlasts it.
func (c *Copy) dated(e Entry, now Instant) Entry {
	switch {
	case e.Dot == Dot{}:
		e.Written = 0
	case e.IsTombstone:
		e.Written = c.Broken
	default:
		e.Written = now
	}
	return e
}

// outlasts reports whether an entry stays in the place of another, if one of them is a tombstone
// and neither side has seen the other's.
func (e Entry) outlasts(other Entry) bool {
	return e.Written > other.Written || (e.Written == other.Written && !e.IsTombstone)
}

// listOfAges returns a record whose value has the age of each entry, or the zero entry if the copy
// has no dates. It comes first in a snapshot, and has the key of the first entry. A host of 0.13,
// which refuses any other addition, takes it for a tombstone that the next record replaces.
func (c *Copy) listOfAges(now Instant) (list Entry) {
	var ages wire.Buffer
	for e := range c.Entries.All() {
		if e.Dot == (Dot{}) { // Either all entries of a copy have a dot, or none.
			return Entry{}
		}
		if ages == nil {
			list = Entry{Key: e.Key, IsTombstone: true}
		}
		ages = ages.Signed(int64(now - e.Written))
	}
	list.Value = ages
	return list
}

func (e Entry) isListOfAges() bool { return e.IsTombstone && len(e.Value) > 0 }
