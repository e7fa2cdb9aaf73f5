package store

// This file has the marks that a loss leaves on entries: doubts and tombstones.

// tombstoneBytes is about the memory that a tombstone takes besides its key.
const tombstoneBytes = 20

// tally counts an entry that comes, with a sign of 1, or that goes, with -1.
func (t *Entries) tally(e Entry, sign int) {
	switch {
	case e.IsTombstone:
		t.tombstoneBytes += sign * (tombstoneBytes + len(e.Key))
	case e.IsDoubted:
		t.doubted += sign
	}
}

// HasDoubts reports whether any value is in doubt.
func (t *Entries) HasDoubts() bool { return t.doubted > 0 }

// DoubtAll marks all entries as doubted.
func (t *Entries) DoubtAll() {
	for offset, e := range t.withOffsets() {
		if !e.IsTombstone && !e.IsDoubted {
			t.doubted++
		}
		t.records[offset] |= isDoubted
	}
}

// TrustAll ends the doubt in all entries.
func (t *Entries) TrustAll() {
	for offset := range t.withOffsets() {
		t.records[offset] &^= isDoubted
	}
	t.doubted = 0
}

// TombstoneBytes returns about how much of [Copy.Bytes] the tombstones take. The copy may be nil.
func (c *Copy) TombstoneBytes() int {
	if c == nil {
		return 0
	}
	return c.Entries.tombstoneBytes
}

// DropTombstones removes all tombstones. The copy can then no longer tell which keys of a lost copy
// have been deleted since, so it stops waiting for one.
func (c *Copy) DropTombstones() {
	c.Gap = Gap{Until: c.Gap.Until}
	t := &c.Entries
	if t.tombstoneBytes == 0 {
		return
	}
	for offset, e := range t.withOffsets() {
		if e.IsTombstone {
			_, size := t.at(offset)
			t.records[offset] |= isDead
			t.dead += size
			t.count--
		}
	}
	t.tombstoneBytes = 0
	t.rebuild(t.count)
}
