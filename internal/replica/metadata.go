package replica

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/sketch"
)

// Metadata has one entry for each member, which only that member writes: its name, tags and keys. An
// owner is the identity of a member in at most 255 bytes.
//
// These entries need no digest, sketch or gossip of their own. Every record of the protocol has the
// version of its member's entry, so a store knows exactly what it lacks. It asks the member that it
// heard last: that one told us of the version, and asked for the entry itself before it did.
//
//	entry  kind u8 | length u8, owner | version uvarint | value
//	want   kind u8 | a [filter] of owners
//
// When many members join together, each has some of the entries. With a filter one want asks for a
// thousand, so what a member has doubles with each answer.
type Metadata struct {
	// Valid, if set, reports whether a value is well-formed.
	Valid func(value string) bool
	// Changed, if set, is told of each new value of another member.
	Changed func(owner string)
	// Refused counts the entries that found no room.
	Refused uint64

	self    string
	entries metadataTable
	bytes   int
	puts    uint32

	missing  map[string]announced // by owner
	heard    string               // the member to ask
	isOwner  bool                 // its own entry is missing, and it is still to be asked
	awaited  time.Time            // until when the last want may still be answered
	rest     time.Duration        // from then to the next want; it grows while they are in vain
	vain     int                  // wants since an entry came
	salt     uint32
	wants    rate
	answered rate // bytes
}

// An announced is a version of the entry of a member.
type announced struct {
	version uint64
	hash    uint64 // of the owner
}

func hashOf(owner string) uint64 { return sketch.Key{}.Symbol([]byte(owner)) }

const (
	// MaxAllMetadata is the most bytes of the metadata of all members. One member may take a 64th of
	// what is left, so that large entries leave room for small ones.
	MaxAllMetadata = 128 << 20

	// An answer is awaited for answerTime, and for entryTime more for each entry that it may have.
	answerTime, entryTime = 100 * time.Millisecond, time.Millisecond
	// quickWants is how many wants in a row may just have been lost. They follow each other without a rest.
	quickWants = 7
	// ownerWants is how many of them go to a member whose own entry is missing. Gossip spreads a new
	// version even if its value was lost, and then only that member has the value.
	ownerWants = 4
	// fewMissing is how many entries may be missing for an answer to count as small.
	fewMissing = 8
	// longestRest is the longest time between wants that are in vain.
	longestRest = 30 * time.Second
	// wantRate is how many wants are sent in a second, and at once. When many members join together, a
	// want is for many of them.
	wantRate = 4
	// maxMetadataAnswer is the most bytes that answer one want, and answerRate the most in a second.
	maxMetadataAnswer, answerRate = 4 << 20, 64 << 20
	// maxAnswer is how many items of the largest size answer one want.
	maxAnswer = 8
	// wantBytes is the size of a want for each entry that it asks for, if there is room.
	wantBytes = 4
	// lookupBytes is the cost of one lookup in a filter, in bytes of answers.
	lookupBytes = 16
)

// SetOwn sets our own entry. Version 0 means that there is none.
func (m *Metadata) SetOwn(self string, version uint64, value string) {
	m.Forget(m.self)
	m.Forget(self)
	if m.self = self; version > 0 {
		m.put(self, version, value)
	}
}

// Own returns our own entry as an item, or nil.
func (m *Metadata) Own() []byte { return m.Item(m.self) }

// Item returns the entry of a member as an item, or nil.
func (m *Metadata) Item(owner string) []byte {
	if m.Version(owner) == 0 {
		return nil
	}
	return m.item(owner)
}

// Get returns the latest value of a member that we have.
func (m *Metadata) Get(owner string) string { return m.entries.get(owner).value() }

// Version returns the version of the value that [Metadata.Get] returns, or 0 if there is none.
func (m *Metadata) Version(owner string) uint64 { return m.entries.get(owner).version() }

// Expect notes the version that a member has announced. Version 0 ends the search for its entry.
func (m *Metadata) Expect(owner string, version uint64) {
	switch {
	case owner == m.self || version <= m.Version(owner):
		m.endSearch(owner)
	case version > m.missing[owner].version:
		if m.missing == nil {
			m.missing = make(map[string]announced)
		}
		m.missing[owner], m.rest = announced{version, hashOf(owner)}, 0
	}
}

// NumMissing returns how many announced entries we lack.
func (m *Metadata) NumMissing() int { return len(m.missing) }

func (m *Metadata) endSearch(owner string) {
	if delete(m.missing, owner); len(m.missing) == 0 {
		m.missing, m.vain = nil, 0 // a map keeps the memory of a mass join
	}
}

// Forget removes the entry of a member.
func (m *Metadata) Forget(owner string) {
	m.endSearch(owner)
	m.bytes -= m.entries.remove(owner).size()
}

// Owners returns the members that have an entry, in any order. The loop may forget the current one.
func (m *Metadata) Owners() iter.Seq[string] { return m.entries.owners }

// Heard notes that a packet of an active member came, after [Metadata.Expect] was called for what it
// told. A member whose own entry is missing is asked first, because no other is sure to have that.
func (m *Metadata) Heard(member string) {
	if _, lacks := m.missing[member]; lacks {
		m.heard, m.isOwner, m.rest = member, true, 0
	} else if _, lacks = m.missing[m.heard]; !lacks || !m.isOwner {
		m.heard, m.isOwner = member, false
	}
}

// IsWorthAskingTwo reports whether the latest want should go to a second member as well: the one before it
// may have got lost, and the answer is small.
func (m *Metadata) IsWorthAskingTwo() bool {
	return m.vain > 1 && m.vain <= quickWants && len(m.missing) <= fewMissing
}

// Due returns the member to ask for missing entries, and how long to wait with that. The member is empty
// if there is nothing to ask.
func (m *Metadata) Due(now time.Time) (member string, wait time.Duration) {
	if len(m.missing) == 0 {
		return "", 0
	}
	return m.heard, max(m.awaited.Add(m.rest).Sub(now), m.wants.wait(now, wantRate))
}

// Want returns an item of at most room bytes that asks for the missing entries.
func (m *Metadata) Want(now time.Time, room int) []byte {
	m.salt++
	asked := m.missing
	if m.vain++; m.vain > 2 && (m.isOwner || m.vain%2 == 1) && room < MaxValue { // the path may drop large datagrams
		asked = m.one()
	}
	size := min(16+wantBytes*len(asked), room-2-filterHead) // a byte more may come back, see answer
	item, wanted := appendFilter([]byte{itemWantMetadata}, m.salt, size)
	for owner, w := range asked { // a random part of them, if they are more than the filter has bytes
		if owner == m.heard || mix(w.hash, m.salt, filterBits)>>32%uint64(len(asked)) < uint64(size) {
			wanted.add(w.hash)
		}
	}
	m.wants.take(now, 1, wantRate, wantRate)
	m.awaited = now.Add(answerTime + time.Duration(min(len(asked), 1000))*entryTime)
	m.isOwner = m.isOwner && m.vain < ownerWants && len(m.missing) <= fewMissing
	if m.vain > quickWants {
		m.rest = min(8*m.rest+answerTime, longestRest)
	}
	return item
}

// AwaitAnswer gives the answer to the latest want time until an instant, unless it has longer.
func (m *Metadata) AwaitAnswer(until time.Time) {
	if until.After(m.awaited) {
		m.awaited = until
	}
}

// one returns one missing entry: that of the member to ask, or else a random one.
func (m *Metadata) one() (one map[string]announced) {
	if w, lacks := m.missing[m.heard]; lacks {
		return map[string]announced{m.heard: w}
	}
	highest := uint64(0)
	for owner, w := range m.missing {
		if drawn := mix(w.hash, m.salt, filterBits); drawn >= highest {
			highest, one = drawn, map[string]announced{owner: w}
		}
	}
	return one
}

// IsMetadata reports whether an item is for [Metadata.Exchange].
func IsMetadata(item []byte) bool {
	return len(item) > 0 && (item[0] == itemMetadata || item[0] == itemWantMetadata)
}

// Exchange handles an item of another member, and returns those that answer it, of at most room bytes each.
func (m *Metadata) Exchange(now time.Time, item []byte, room int) (answers [][]byte, err error) {
	switch {
	case !IsMetadata(item):
		return nil, ErrMalformed
	case item[0] == itemWantMetadata:
		return m.answer(now, item, room)
	}
	return nil, m.take(item)
}

// answer returns the entries that a want asks for. The latest come first, because the asker may have the
// others. If some are larger than room, the last item says so.
func (m *Metadata) answer(now time.Time, want []byte, room int) (answers [][]byte, err error) {
	if len(want) <= 1+filterHead {
		return nil, ErrMalformed
	}
	if !m.answered.take(now, float64(len(m.entries.all)*lookupBytes), answerRate, answerRate) {
		return nil, ErrRate
	}
	left, large := min(maxAnswer*room, maxMetadataAnswer), false
	found := m.latest(want[1:])
	total := 0
	for _, f := range found {
		total += len(m.entries.all[f.index].item)
	}
	memory := make([]byte, 0, min(total, left)) // of all answers
	answers = slices.Grow(answers, len(found))
	for _, f := range found {
		e := m.entries.all[f.index]
		size := MetadataSize(e.owner(), e.value())
		if size > room {
			large = true
			continue
		}
		if left -= size; left < 0 || !m.answered.take(now, float64(size), answerRate, answerRate) {
			break
		}
		start := len(memory)
		memory = append(memory, e.item...)
		answers = append(answers, slices.Clip(memory[start:]))
	}
	if large && len(want) < room {
		answers = append(answers, append([]byte{itemLarge}, want...))
	}
	return answers, nil
}

// An agedEntry is the index of an entry, and how many entries came after it.
type agedEntry struct{ index, age uint32 }

// latest returns the entries in a filter, the latest ones first.
func (m *Metadata) latest(wanted filter) []agedEntry {
	found := make([]agedEntry, 0, min(len(m.entries.all), len(wanted)/wantBytes))
	for i, e := range m.entries.all {
		if wanted.has(e.hash) {
			found = append(found, agedEntry{uint32(i), m.puts - e.put})
		}
	}
	slices.SortFunc(found, func(a, b agedEntry) int { return cmp.Compare(a.age, b.age) })
	return found
}

// MetadataSize returns the most bytes of the item of an entry.
func MetadataSize(owner, value string) int {
	return 2 + len(owner) + binary.MaxVarintLen64 + len(value)
}

// take takes an entry if it is missing.
func (m *Metadata) take(item []byte) error {
	head, rest := cutShort(item[1:])
	version, size := binary.Uvarint(rest)
	if size <= 0 {
		return ErrMalformed
	}
	// A version that the member has not announced would keep later ones away.
	latest, before := m.missing[string(head)], m.entries.get(string(head))
	if min(version, latest.version) <= before.version() {
		return nil
	}
	e := versioned{item: string(item), hash: latest.hash}
	if version > latest.version {
		e.item = metadataItem(e.owner(), latest.version, e.value())
	}
	owner := e.owner()
	if m.Valid != nil && !m.Valid(e.value()) {
		return ErrMalformed
	}
	if e.size() > max(before.size(), (MaxAllMetadata-m.bytes+before.size())/64) {
		m.Refused++
		return ErrFull
	}
	m.awaited, m.rest, m.vain = time.Time{}, 0, 0
	if m.store(e); version >= latest.version {
		m.endSearch(owner)
	}
	if m.Changed != nil {
		m.Changed(owner)
	}
	return nil
}

func (m *Metadata) put(owner string, version uint64, value string) {
	m.store(versioned{item: metadataItem(owner, version, value), hash: hashOf(owner)})
}

func (m *Metadata) store(e versioned) {
	m.puts++
	e.put = m.puts
	m.bytes += e.size() - m.entries.set(e, len(m.missing)).size()
}

func (m *Metadata) item(owner string) []byte { return []byte(m.entries.get(owner).item) }

// WantLarge reports whether an item says that some entries are larger than an item may be, and returns
// the one that asks for them. It needs a way with more room.
func WantLarge(item []byte) (want []byte, ok bool) {
	if len(item) <= 1 || item[0] != itemLarge {
		return nil, false
	}
	return slices.Clone(item[1:]), true
}
