package replica

import (
	"encoding/binary"
	"iter"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/sketch"
)

const (
	sketchHead = 1 + 8 + 1 + 2 + 16
	firstCells = 32
	maxBits    = 16
	// maxAnswer is how many items of the largest size an item is answered with. The next exchange finds
	// what is left.
	maxAnswer = 8
	// sketchRate is how many entries are put into sketches in a second.
	sketchRate = 1_000_000
)

// exchange is the state of the gossip and the sketches for members of release 0.2.
type exchange struct {
	gossiped  map[uint64]struct{} // the sums of the latest changes by gossip
	latestOwn uint64              // the highest time of a stamp of ours

	work   rate
	sketch sketch.Sketch
	peeler sketch.Peeler
}

// Begin returns the item that begins an exchange with a member of release 0.2, or nil if there were too many.
func (s *Store) Begin(now time.Time, room int) []byte {
	switch {
	case s.index.count == 0:
		return WantAll()
	case s.past.unasked:
		return s.sketchOf(now, span{}, 0, room) // the other one is to begin
	}
	return s.sketchOf(now, span{}, firstCells, room)
}

// WantAll returns the item that asks for all entries.
func WantAll() []byte { return []byte{itemWant} }

// Want returns the item that asks for some entries. A member answers with those that it has with the same value.
func Want(entries []*Entry) []byte {
	sums := make([]uint64, len(entries))
	for i, e := range entries {
		sums[i] = e.sum
	}
	return appendWant(nil, sums)
}

// WantLarge reports whether an item says that some entries are larger than an item may be, and returns
// the one that asks for them. It needs a way with more room.
func WantLarge(item []byte) (want []byte, ok bool) {
	if len(item) <= 1 || item[0] != itemLarge {
		return nil, false
	}
	return slices.Clone(item[1:]), true
}

// Exchange handles an item that another member sent to us alone, and returns those that answer it, of
// at most room bytes each.
func (s *Store) Exchange(now time.Time, item []byte, room int) (answers [][]byte, err error) {
	if !IsItem(item) {
		return nil, ErrMalformed
	}
	s.correctClock(now)
	switch item[0] {
	case itemSketch:
		return s.answerSketch(now, item, room)
	case itemWant:
		sums, ok := readSums(item)
		if !ok {
			return nil, ErrMalformed
		}
		if s.noteMeeting(now); s.past.unasked {
			return list(s.sketchOf(now, span{}, 0, room)), nil // the other one is to say first what was deleted
		}
		if len(sums) == 0 {
			if room < MaxBytes && !s.exchange.work.take(now, float64(s.index.count), sketchRate, sketchRate) {
				return nil, ErrRate // a datagram can ask hundreds of times, and each sorts all keys
			}
			return appendEntries(nil, s.Entries(), room), nil
		}
		return appendEntries(nil, s.index.all(sums), room), nil
	}
	e, err := readEntry(item, MaxValue)
	if err != nil || item[0] != itemEntry {
		return nil, ErrMalformed
	}
	isValue := e.Value != nil
	changed, err := s.takeOlder(now, e)
	if changed {
		s.comparison.vain = 0
	}
	if ours := s.Get(e.Map, e.Key); isValue && ours != nil && ours.isExpired() { // no sketch has it
		answers = list(ours.Append(nil))
	}
	return answers, err
}

// sketchOf returns a sketch of some of our entries, or nil if there were too many sketches.
func (s *Store) sketchOf(now time.Time, part span, cells, room int) []byte {
	x := &s.exchange
	if !x.work.take(now, float64(1+s.index.count>>part.bits), sketchRate, sketchRate) {
		return nil
	}
	s.fillSketch(sketch.Key{s.Random(), s.Random()}, part, min(cells, (room-sketchHead)/sketch.CellSize))
	item := make([]byte, 0, sketchHead+len(x.sketch.Cells)*sketch.CellSize)
	item = binary.BigEndian.AppendUint64(append(item, itemSketch), s.past.knownSince()>>counterBits)
	item = binary.BigEndian.AppendUint16(append(item, part.bits), part.first)
	item = binary.BigEndian.AppendUint64(item, x.sketch.Key[0])
	item = binary.BigEndian.AppendUint64(item, x.sketch.Key[1])
	for _, c := range x.sketch.Cells {
		item = c.Append(item)
	}
	return item
}

func (s *Store) fillSketch(key sketch.Key, part span, cells int) {
	s.exchange.sketch.Reset(key, cells)
	for e := range s.index.in(part) {
		s.exchange.sketch.Add(e.sum)
	}
}

// answerSketch answers the sketch of another member with the entries that it lacks, and the sums of
// those that we lack. If the sketch has too few cells for them, the answer is a sketch of each quarter
// of our entries.
func (s *Store) answerSketch(now time.Time, item []byte, room int) (answers [][]byte, err error) {
	if len(item) < sketchHead || (len(item)-sketchHead)%sketch.CellSize != 0 {
		return nil, ErrMalformed
	}
	x := &s.exchange
	since, part := timeOf(time.UnixMilli(int64(binary.BigEndian.Uint64(item[1:])))), span{item[9], binary.BigEndian.Uint16(item[10:])}
	key := sketch.Key{binary.BigEndian.Uint64(item[12:]), binary.BigEndian.Uint64(item[20:])}
	if part.bits > maxBits || int(part.first)>>part.bits != 0 {
		return nil, ErrMalformed
	}
	var theirs []sketch.Cell
	for cells := item[sketchHead:]; len(cells) > 0; cells = cells[sketch.CellSize:] {
		theirs = append(theirs, sketch.ParseCell(cells))
	}
	s.noteMeeting(now)
	if len(theirs) == 0 {
		return list(s.sketchOf(now, part, firstCells, room)), nil
	}
	if s.past.unasked && since <= s.past.away {
		s.forget(now) // the others know which of it was deleted, and send us the rest
	}
	s.past.unasked = false
	if !x.work.take(now, float64(1+s.index.count>>part.bits), sketchRate, sketchRate) {
		return nil, ErrRate
	}
	s.fillSketch(key, part, len(theirs))
	sketch.Subtract(x.sketch.Cells, theirs)
	if x.peeler.Peel(key, x.sketch.Cells) {
		s.past.inherit(history{since: since}) // we get their deletions now
		return s.difference(room), nil
	}
	if part.bits == maxBits {
		return nil, ErrMalformed
	}
	for _, quarter := range part.parts() {
		answers = append(answers, list(s.sketchOf(now, quarter, 2*len(theirs), room))...)
	}
	return answers, nil
}

// difference returns the items for what the peeler has found.
func (s *Store) difference(room int) (answers [][]byte) {
	for sums := range slices.Chunk(s.exchange.peeler.Theirs, (room-1)/8) {
		if len(answers) < maxAnswer/2 {
			answers = append(answers, appendWant(nil, sums))
		}
	}
	return appendEntries(answers, s.index.all(s.exchange.peeler.Ours), room)
}

// appendEntries appends entries to an answer. Of those that are larger than an item may be it appends
// the sums.
func appendEntries(answers [][]byte, entries iter.Seq[*Entry], room int) [][]byte {
	var large []uint64
	left := maxAnswer * room
	for e := range entries {
		switch size := e.size() - Overhead + entryHead; {
		case e.isExpired() || len(e.Value) > MaxValue: // release 0.2 has no such entries
			continue
		case size > room:
			large = append(large, e.sum)
			continue
		case size > left:
			return answers
		default:
			left -= size
		}
		answers = append(answers, e.Append(nil))
	}
	if len(large) > 0 {
		answers = append(answers, appendWant([]byte{itemLarge}, large[:min(len(large), (room-2)/8)]))
	}
	return answers
}

func appendWant(item []byte, sums []uint64) []byte {
	return appendNumbers(append(item, itemWant), sums...)
}

// readSums reads what appendWant wrote.
func readSums(item []byte) (sums []uint64, ok bool) {
	rest := item[1:]
	for ; len(rest) >= 8; rest = rest[8:] {
		sums = append(sums, binary.BigEndian.Uint64(rest))
	}
	return sums, len(rest) == 0
}

// list returns a list of an item, if there is one.
func list(item []byte) [][]byte {
	if item == nil {
		return nil
	}
	return [][]byte{item}
}
