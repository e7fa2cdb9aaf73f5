package presence

import (
	"math/rand/v2"
	"slices"
	"sort"
)

// A position identifies a point in the change log of one process.
type position struct {
	process uint64 // The number is random and never zero. A member's ID would not do, as it can change while the process runs.
	version uint64 // The version counts the changes.
}

// A journal has this member's entries and recent deletions in the order of their versions.
// Broadcasts, repairs and whole copies are all sections of it.
type journal struct {
	position
	lines   []line
	horizon uint64 // The latest deletion that was dropped had this version.
}

// A line is one journal slot. It keeps its version when its record is replaced, so that the lines
// stay sorted.
type line struct {
	version uint64
	record  *record
}

func newJournal() journal { return journal{position: position{process: rand.Uint64() | 1}} }

// deletionsToKeep returns how many deletions a member remembers. A reader that has missed more
// deletions copies all entries again. The number grows with the entries, so that a long copy is not
// overtaken by the deletions.
func deletionsToKeep(entries int) int { return 1024 + entries/8 }

// add appends a record that replaces an old one, which may be nil. entries is how many the member
// has afterwards.
func (j *journal) add(next, old *record, entries int) {
	if old != nil {
		*old = record{}
	}
	j.version++
	next.version = j.version
	j.lines = append(j.lines, line{j.version, next})
	if keep := deletionsToKeep(entries); len(j.lines) > entries+2*keep {
		j.compact(keep)
	}
}

// compact drops the replaced records, and all deletions but the latest ones.
func (j *journal) compact(deletions int) {
	var kept []line
	for _, l := range slices.Backward(j.lines) {
		switch {
		case l.record.version == 0:
			continue // A later record has replaced this record.
		case l.record.value != nil:
			kept = append(kept, l)
		case deletions > 0:
			deletions--
			kept = append(kept, l)
		default:
			j.horizon = max(j.horizon, l.version)
		}
	}
	slices.Reverse(kept)
	j.lines = kept
}

// notice returns an empty delta with the current version, which prompts lagging readers to fetch
// what they lack.
func (j *journal) notice() delta {
	return delta{process: j.process, after: j.version, through: j.version, latest: j.version}
}

// canContinue reports whether the journal has all the changes that a reader lacks.
func (j *journal) canContinue(c cursor) bool {
	return c.process == j.process && c.version <= j.version && max(c.version, c.copyStart) >= j.horizon
}

// page returns the changes after a reader's cursor, or the start of a new copy if the journal
// cannot continue there.
func (j *journal) page(c cursor, limit int, own *share) delta {
	if c.version == 0 || !j.canContinue(c) {
		c = cursor{copyStart: j.version}
	}
	return j.changesAfter(c, limit, own)
}

// changesAfter returns a delta of at most limit bytes, unless its only change is larger.
func (j *journal) changesAfter(c cursor, limit int, own *share) delta {
	d := delta{process: j.process, after: c.version, through: j.version, latest: j.version, size: own.size}
	size := maxDeltaHead
	first := sort.Search(len(j.lines), func(i int) bool { return j.lines[i].version > c.version })
	for _, l := range j.lines[first:] {
		r := l.record
		isNeedlessDeletion := r.value == nil && (l.version <= c.copyStart || own.entries[r.key] != nil)
		if r.version == 0 || isNeedlessDeletion {
			continue
		}
		size += maxChangeHead + len(r.key) + len(r.value)
		if size > limit && len(d.changes) > 0 {
			d.through = l.version - 1
			break
		}
		d.changes = append(d.changes, record{key: r.key, value: r.value})
	}
	return d
}
