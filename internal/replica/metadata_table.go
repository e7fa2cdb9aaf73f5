package replica

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
)

// A versioned is the entry of one member. The zero value stands for none, and has version 0.
type versioned struct {
	item string // as it is sent, so that owner, version and value share one allocation
	hash uint64 // of the owner
	put  uint32 // the higher, the later it came
	next uint32 // the link to the next entry of its bucket
}

func metadataItem(owner string, version uint64, value string) string {
	head := append(make([]byte, 0, 64), itemMetadata, byte(len(owner)))
	return string(binary.AppendUvarint(append(head, owner...), version)) + value
}

func (e versioned) owner() string { return e.item[2 : 2+int(e.item[1])] }

func (e versioned) content() (version uint64, value string) {
	if e.item == "" {
		return 0, ""
	}
	rest := e.item[2+len(e.owner()):]
	version, size := binary.Uvarint([]byte(rest[:min(len(rest), binary.MaxVarintLen64)]))
	return version, rest[size:]
}

func (e versioned) version() uint64 {
	version, _ := e.content()
	return version
}

func (e versioned) value() string {
	_, value := e.content()
	return value
}

// size returns the bytes that an entry counts as.
func (e versioned) size() int {
	if e.item == "" {
		return 0
	}
	return Overhead + len(e.value())
}

// A metadataTable is a chained hash table of entries by owner. It takes half the memory of a map,
// and is quicker to scan. A link is one more than an index into all, and 0 ends a chain. The zero
// value is empty.
type metadataTable struct {
	all     []versioned
	buckets []uint32 // the first link of each chain; their number is a power of two
	seed    maphash.Seed
}

func (t *metadataTable) bucket(owner string) *uint32 {
	return &t.buckets[maphash.String(t.seed, owner)&uint64(len(t.buckets)-1)]
}

// link returns the link to the entry of an owner, or the end of its chain. The table must have
// buckets.
func (t *metadataTable) link(owner string) *uint32 {
	link := t.bucket(owner)
	for *link != 0 && t.all[*link-1].owner() != owner {
		link = &t.all[*link-1].next
	}
	return link
}

func (t *metadataTable) get(owner string) versioned {
	if len(t.all) > 0 {
		if link := *t.link(owner); link != 0 {
			return t.all[link-1]
		}
	}
	return versioned{}
}

// reserve makes room for more entries. It leaves less spare room than append does.
func (t *metadataTable) reserve(more int) {
	t.all = append(slices.Grow([]versioned(nil), len(t.all)+max(more, len(t.all)/8, 4)), t.all...)
	if len(t.buckets) >= cap(t.all) {
		return
	}
	t.buckets, t.seed = make([]uint32, 1<<bits.Len(uint(cap(t.all)-1))), maphash.MakeSeed()
	for i := range t.all {
		first := t.bucket(t.all[i].owner())
		t.all[i].next, *first = *first, uint32(i+1)
	}
}

// set stores an entry, and returns the one that it replaces. A full table grows by the expected
// number of entries.
func (t *metadataTable) set(e versioned, expected int) (old versioned) {
	if len(t.all) == cap(t.all) && t.get(e.owner()).item == "" {
		t.reserve(expected)
	}
	link := t.link(e.owner())
	if *link == 0 {
		*link = uint32(len(t.all) + 1)
		t.all = append(t.all, versioned{})
	}
	old = t.all[*link-1]
	e.next = old.next
	t.all[*link-1] = e
	return old
}

// remove removes and returns the entry of an owner. The last entry takes its place.
func (t *metadataTable) remove(owner string) versioned {
	old := t.get(owner)
	if old.item == "" {
		return old
	}
	link, last := t.link(owner), len(t.all)-1
	hole := *link
	if *link = old.next; int(hole-1) != last {
		*t.link(t.all[last].owner()) = hole
		t.all[hole-1] = t.all[last]
	}
	t.all = slices.Delete(t.all, last, last+1)
	return old
}

// owners yields all owners. It goes backwards, so that the loop may remove the current one.
func (t *metadataTable) owners(yield func(string) bool) {
	for i := len(t.all) - 1; i >= 0; i = min(i, len(t.all)) - 1 {
		if !yield(t.all[i].owner()) {
			return
		}
	}
}
