package replica

import "bytes"

// A MergeFunc merges two values of a key. It must be commutative, associative and idempotent, and all
// members must use the same.
type MergeFunc = func(key string, a, b []byte) []byte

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
	return merged, merged != nil && len(merged) <= MaxValue && bytes.Equal(call(b, a), merged) && bytes.Equal(call(merged, b), merged)
}
