package replica

import "bytes"

// A MergeFunc merges two values of a key. It must be commutative, associative and idempotent, and all
// members must use the same.
type MergeFunc = func(key string, a, b []byte) []byte

// resolve returns the entry that follows from ours and theirs of one key. It may change theirs.
func (s *Store) resolve(ours, theirs *Entry) *Entry {
	switch order := theirs.Stamp.Compare(ours.Stamp); {
	case order < 0 && !theirs.outlives(ours.Stamp):
		return ours
	case order > 0 && !ours.outlives(theirs.Stamp):
		return theirs
	}
	theirs.Value = s.merge(ours, theirs)
	theirs.Stamp, theirs.Written = later(ours.Stamp, theirs.Stamp), later(ours.Written, theirs.Written)
	theirs.expires = min(ours.expires, theirs.expires)
	theirs.sign()
	return theirs
}

// outlives reports whether a merged value was written after a deletion that its writer had not seen.
func (e *Entry) outlives(deletion Stamp) bool {
	return e.Written.Writer != 0 && e.Written.Compare(deletion) > 0
}

// mergeWrite merges the entry before, which may be nil, into a write of ours.
func (s *Store) mergeWrite(e, before *Entry) {
	e.Stamp, e.Written = Stamp{}, e.Stamp
	if s.HasOlder { // their deletions do not follow Written, and would get lost
		e.Written.Writer = 0
	}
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
