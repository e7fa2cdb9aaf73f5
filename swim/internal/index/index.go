// Package index is a hash table of small numbers.
package index

// An Index finds slots by a hash. Several slots may have the same hash, so the caller
// compares what the slots hold.
//
// An entry of its table is hash<<32 | slot+1, and 0 is none. The place of an entry
// follows from the hash in it, so growing does not look at what the slots hold. A
// built-in map takes four times the memory, and pauses twenty times longer when it
// grows. Nothing iterates over the table, so hashes affect speed and nothing else.
type Index struct {
	table []uint64 // a power of two, at most three quarters full
	used  int
}

// None is no slot.
const None = 1<<32 - 1

// minTable is the size of the first table.
const minTable = 16

// Seek returns the next slot that is filed under the hash, from place i of the
// table on, and the place to go on from. A search starts with the hash as its
// place.
func (x *Index) Seek(hash, i uint32) (slot, next uint32, ok bool) {
	mask := uint32(len(x.table) - 1)
	if x.used == 0 {
		return 0, 0, false
	}
	for {
		i &= mask
		e := x.table[i]
		i++
		if e == 0 {
			return 0, i, false
		}
		if uint32(e>>32) == hash {
			return uint32(e) - 1, i, true
		}
	}
}

// First returns the slot at the hash's own place if it has that hash, else [None]. That
// is a guess, usually right, and cheap.
func (x *Index) First(hash uint32) uint32 {
	if x.used == 0 {
		return None
	}
	if e := x.table[hash&uint32(len(x.table)-1)]; uint32(e>>32) == hash {
		return uint32(e) - 1
	}
	return None
}

// Insert adds a slot, which must not be in the index, under a hash.
func (x *Index) Insert(hash, slot uint32) {
	if 4*(x.used+1) > 3*len(x.table) {
		x.grow()
	}
	x.used++
	place(x.table, uint64(hash)<<32|uint64(slot+1))
}

// place puts an entry into the first vacant place from its own on.
func place(table []uint64, e uint64) {
	mask := uint32(len(table) - 1)
	i := uint32(e>>32) & mask
	for table[i] != 0 {
		i = (i + 1) & mask
	}
	table[i] = e
}

func (x *Index) grow() {
	larger := make([]uint64, max(minTable, 2*len(x.table)))
	for _, e := range x.table {
		if e != 0 {
			place(larger, e)
		}
	}
	x.table = larger
}

// Remove removes a slot, which must be in the index under the hash. The entries after
// it move up, so that no marks are left for later searches to skip.
func (x *Index) Remove(hash, slot uint32) {
	mask := uint32(len(x.table) - 1)
	hole := hash & mask
	for x.table[hole] != uint64(hash)<<32|uint64(slot+1) {
		hole = (hole + 1) & mask
	}
	for i := hole; ; {
		i = (i + 1) & mask
		e := x.table[i]
		if e == 0 {
			break
		}
		// An entry may move back to the hole, unless its own place lies behind
		// the hole.
		if home := uint32(e>>32) & mask; (i-home)&mask >= (i-hole)&mask {
			x.table[hole] = e
			hole = i
		}
	}
	x.table[hole] = 0
	x.used--
}
