// Package heap orders entries by the time at which they are due.
package heap

import (
	"iter"
	"slices"
)

// An Entry of a [Heap] refers to something that is due at an instant.
type Entry[T ~int64] struct {
	At   T
	Rank uint64 // the order of entries of one instant
	Ref  uint32 // what it is about; the heap does not look at it
}

// before reports whether e comes out of a heap before f.
func (e Entry[T]) before(f Entry[T]) bool {
	if e.At != f.At {
		return e.At < f.At
	}
	return e.Rank < f.Rank
}

// arity is the number of children of each place of a [Heap]. Four of them share one or
// two cache lines, so the heap is half as deep as a binary one at little more cost a
// level.
const arity = 4

// A Heap returns entries by instant, then rank. Unlike container/heap it does not
// allocate for each entry. The zero value is empty.
type Heap[T ~int64] struct {
	entries []Entry[T]
}

// Len returns the number of entries.
func (h *Heap[T]) Len() int { return len(h.entries) }

// Clone returns a heap of its own with the same entries.
func (h *Heap[T]) Clone() Heap[T] { return Heap[T]{slices.Clone(h.entries)} }

// All yields the entries in no particular order, but always the same.
func (h *Heap[T]) All() iter.Seq[Entry[T]] { return slices.Values(h.entries) }

// Top returns the first entry, if there is any.
func (h *Heap[T]) Top() (Entry[T], bool) {
	if len(h.entries) == 0 {
		return Entry[T]{}, false
	}
	return h.entries[0], true
}

// Push adds an entry.
func (h *Heap[T]) Push(at T, rank uint64, ref uint32) {
	e := Entry[T]{at, rank, ref}
	h.entries = append(h.entries, e)
	i := len(h.entries) - 1
	for i > 0 {
		parent := (i - 1) / arity
		if !e.before(h.entries[parent]) {
			break
		}
		h.entries[i] = h.entries[parent]
		i = parent
	}
	h.entries[i] = e
}

// Pop removes the first entry and returns it. The heap must not be empty.
func (h *Heap[T]) Pop() Entry[T] {
	first := h.entries[0]
	last := len(h.entries) - 1
	e := h.entries[last]
	h.entries = h.entries[:last]
	if last > 0 {
		h.sink(e)
	}
	return first
}

// sink puts e where it belongs, while the first place is vacant.
func (h *Heap[T]) sink(e Entry[T]) {
	i := 0
	for {
		child := i*arity + 1
		if child >= len(h.entries) {
			break
		}
		least := child
		for c := child + 1; c < min(child+arity, len(h.entries)); c++ {
			if h.entries[c].before(h.entries[least]) {
				least = c
			}
		}
		if !h.entries[least].before(e) {
			break
		}
		h.entries[i] = h.entries[least]
		i = least
	}
	h.entries[i] = e
}
