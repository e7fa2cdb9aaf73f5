package replica

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
)

// A MergeFunc merges two values of a key. It must be commutative, associative and idempotent, and all
// members that have one for a map must use the same.
type MergeFunc = func(key string, a, b []byte) []byte

// resolve returns the entry that follows from ours and theirs of one key. It may change theirs.
func (s *Store) resolve(ours, theirs *Entry) *Entry {
	switch order := theirs.Stamp.Compare(ours.Stamp); {
	case order < 0 && !theirs.outlives(ours.Stamp):
		return ours
	case order > 0 && !ours.outlives(theirs.Stamp):
		return theirs
	}
	if s.Merge[ours.Map] == nil && (ours.IsMerged() || theirs.IsMerged()) {
		kept := laterMerged(ours, theirs)
		theirs.Value, theirs.revision = kept.Value, kept.revision
	} else {
		merged := s.merge(ours, theirs)
		theirs.Value, theirs.revision = merged, revisionOf(merged, ours, theirs)
	}
	theirs.Stamp, theirs.Written = later(ours.Stamp, theirs.Stamp), later(ours.Written, theirs.Written)
	theirs.expires = min(ours.expires, theirs.expires)
	theirs.sign()
	return theirs
}

// laterMerged returns the entry whose value a member without the merge function keeps. The latest write has all
// that its writer had seen, and a higher revision has more that was merged into it. Between equal revisions,
// the longer value is the best guess.
func laterMerged(a, b *Entry) *Entry {
	order := cmp.Or(
		a.Written.Compare(b.Written), cmp.Compare(a.revision, b.revision),
		cmp.Compare(len(a.Value), len(b.Value)), bytes.Compare(a.Value, b.Value),
	)
	if order < 0 {
		return b
	}
	return a
}

// revisionOf returns the revision of the value that was merged from two entries. It beats theirs if that lacks
// something. Ours rises to 1 at most, so that many concurrent writes do not use up the revisions: if another
// member has kept an intermediate value, the next repair brings that here as theirs.
func revisionOf(merged []byte, ours, theirs *Entry) (revision uint8) {
	order := ours.Written.Compare(theirs.Written)
	if order >= 0 && ours.IsMerged() {
		if revision = ours.revision; !bytes.Equal(merged, ours.Value) {
			revision = max(revision, 1)
		}
	}
	if order <= 0 && theirs.IsMerged() {
		if revision = max(revision, theirs.revision); !bytes.Equal(merged, theirs.Value) {
			revision = max(revision, min(theirs.revision, math.MaxUint8-1)+1)
		}
	}
	return revision
}

// countUnmerged notes that an entry has come (1) or gone (-1), if it is a merged value and we lack its function.
func (s *Store) countUnmerged(e *Entry, sign int) {
	if !e.IsMerged() || s.Merge[e.Map] != nil {
		return
	}
	if s.unmerged == nil {
		s.unmerged = make(map[string]unmergedMap)
	}
	u := s.unmerged[e.Map]
	if u.values += sign; sign > 0 {
		u.writer = e.Written.Writer
	}
	if s.unmerged[e.Map] = u; u.values == 0 {
		delete(s.unmerged, e.Map)
	}
}

// An unmergedMap is a map that has merged values, and whose function we lack.
type unmergedMap struct {
	values int
	writer uint64 // of the one that came last
}

// HasUnmerged reports whether [Store.Unmerged] returns anything.
func (s *Store) HasUnmerged() bool { return len(s.unmerged) > 0 }

// Unmerged returns the maps that have merged values although we lack their function, each with a recent writer.
func (s *Store) Unmerged() map[string]uint64 {
	writers := make(map[string]uint64, len(s.unmerged))
	for name, u := range s.unmerged {
		writers[name] = u.writer
	}
	return writers
}

// MergedValues returns the merged values whose functions we have, in any order.
func (s *Store) MergedValues() (values []*Entry) {
	for _, name := range s.Functions() {
		for _, e := range s.entries[name] {
			if e.IsMerged() {
				values = append(values, e)
			}
		}
	}
	return values
}

// Functions returns the sorted names of the maps whose merge functions we have.
func (s *Store) Functions() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Merge)), func(name string) bool { return s.Merge[name] == nil })
}

// outlives reports whether a merged value was written after a deletion that its writer had not seen.
func (e *Entry) outlives(deletion Stamp) bool {
	return e.Written.Writer != 0 && e.Written.Compare(deletion) > 0
}

// mergeWrite merges the entry before, which may be nil, into a write of ours.
func (s *Store) mergeWrite(e, before *Entry) {
	e.Stamp, e.Written = Stamp{}, e.Stamp
	if before != nil {
		e.Stamp, e.Value = before.Stamp, s.merge(before, e)
	}
}

// merge returns the value of two entries with the same stamp. Without a merge function, or if it
// breaks its laws, that is the greater one.
func (s *Store) merge(a, b *Entry) []byte {
	greater := a.Value
	if a.Value == nil || bytes.Compare(b.Value, a.Value) > 0 {
		greater = b.Value
	}
	f := s.Merge[a.Map]
	if f == nil || a.Value == nil || b.Value == nil || bytes.Equal(a.Value, b.Value) {
		return greater
	}
	merged, ok := tryMerge(f, a.Key, a.Value, b.Value)
	if !ok {
		s.Stats.BadMerges++
		return greater
	}
	return merged
}

// tryMerge calls a merge function, and reports whether it keeps its laws for these values.
func tryMerge(f MergeFunc, key string, a, b []byte) (merged []byte, ok bool) {
	defer func() {
		if recover() != nil {
			merged, ok = nil, false
		}
	}()
	call := func(a, b []byte) []byte { return bytes.Clone(f(key, bytes.Clone(a), bytes.Clone(b))) } // it may keep or change them
	merged = call(a, b)
	return merged, merged != nil && bytes.Equal(call(b, a), merged) && bytes.Equal(call(merged, b), merged)
}
