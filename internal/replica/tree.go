package replica

import "slices"

// A tree sorts entries by their places, and has the sum of the versions below each node. A key
// keeps its place when it is written, so a walk meets every key however much is written meanwhile.
type tree struct {
	sum      uint64
	count    int
	children *[fanout]tree // nil in a leaf
	entries  []*Entry      // of a leaf
}

const (
	fanoutBits = 4
	fanout     = 1 << fanoutBits
	maxDepth   = 64 / fanoutBits
	leafSize   = 32
)

// A branch is the places that begin with the same digits.
type branch struct {
	depth uint8  // how many digits
	first uint64 // the lowest place
}

func digit(place uint64, depth uint8) uint64 {
	return place << (fanoutBits * depth) >> (64 - fanoutBits)
}

func (b branch) child(digit int) branch {
	return branch{b.depth + 1, b.first | uint64(digit)<<(64-fanoutBits*(b.depth+1))}
}

func (b branch) has(place uint64) bool { return (place^b.first)>>(64-fanoutBits*b.depth) == 0 }

func (t *tree) add(e *Entry, depth uint8) {
	t.sum += e.version()
	t.count++
	if t.children != nil {
		t.children[digit(e.place, depth)].add(e, depth+1)
		return
	}
	if t.entries = append(t.entries, e); t.count > leafSize && depth < maxDepth {
		entries := t.entries
		*t = tree{children: new([fanout]tree)}
		for _, e := range entries {
			t.add(e, depth)
		}
	}
}

func (t *tree) remove(e *Entry, depth uint8) {
	t.sum -= e.version()
	t.count--
	if t.children == nil {
		i := slices.Index(t.entries, e)
		t.entries = slices.Delete(t.entries, i, i+1)
		return
	}
	t.children[digit(e.place, depth)].remove(e, depth+1)
	if t.count <= leafSize/2 {
		entries := t.collect(nil)
		t.entries = entries
		t.children = nil
	}
}

// collect appends all entries.
func (t *tree) collect(all []*Entry) []*Entry {
	if t.children == nil {
		return append(all, t.entries...)
	}
	for i := range t.children {
		all = t.children[i].collect(all)
	}
	return all
}

// at returns the part of the root that is in a branch. It is valid until the next change.
func (t *tree) at(b branch) tree {
	depth := uint8(0)
	for ; depth < b.depth && t.children != nil; depth++ {
		t = &t.children[digit(b.first, depth)]
	}
	if depth == b.depth {
		return *t
	}
	var part tree
	for _, e := range t.entries {
		if b.has(e.place) {
			part.add(e, maxDepth)
		}
	}
	return part
}

// find returns the entries at a place: at most one, unless hashes collide.
func (t *tree) find(place uint64) []*Entry {
	return slices.Clone(t.at(branch{maxDepth, place}).entries)
}
