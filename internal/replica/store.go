// Package replica is one member's copy of what all members of a cluster share: the maps, and the
// [Metadata] of each member.
//
// A [Store] is a value without a goroutine, a lock, a clock or randomness of its own. Its owner sends
// the items that it returns, and hands it those of other members:
//
//   - A write returns a change, which is to reach all members by gossip ([Store.Receive]).
//   - What gossip missed shows in the digests that members tell each other. Of two members whose
//     digests differ, one sends a sketch of its entries ([Store.Compare]), and a few more items carry
//     just the difference ([Store.Exchange]).
//
// Of two writes to a key the later one counts, see [Stamp]. Values with the same stamp are merged. It
// does not matter in which order items arrive, nor how often.
package replica

import (
	"iter"
	"maps"
	"slices"
	"time"
)

const (
	// maxAhead is how far ahead of our clock a stamp may be. A later one was made up, or its clock
	// is wrong, and it would win over all that is written for years.
	maxAhead = 24 * time.Hour
	// Remembered is how long a deletion is remembered. A member that was alone for longer does not
	// know what was deleted meanwhile, and takes the entries of the others.
	Remembered = 72 * time.Hour
)

// A Store is the copy of one member.
type Store struct {
	// Writer stands for this member in the stamps of its writes.
	Writer uint64
	// Merge has the merge functions of maps. In other maps the later write counts.
	Merge map[string]MergeFunc
	// Random returns random bits.
	Random func() uint64
	// Changed, if set, is told of each entry that is new. A deletion is an entry, too.
	Changed func(*Entry)
	// Stats counts what went wrong.
	Stats Stats
	// Metadata has the entries that belong to members.
	Metadata Metadata

	entries  map[string]map[string]*Entry // by map and key
	index    index
	clock    uint64 // the latest time of a stamp
	accounts accounts
	received uint64    // changes
	swept    time.Time // when deletions were last forgotten
	exchange exchange
}

// Stats counts the received entries that a store could not use.
type Stats struct {
	Refused   uint64 // entries beyond a limit, or of a wrong clock
	BadMerges uint64 // values for which a merge function panicked or broke its laws
}

// Set writes a value, and returns the change for the other members, or nil if nothing changed. The
// store keeps the value.
func (s *Store) Set(now time.Time, name, key string, value []byte) (change []byte, err error) {
	if value == nil {
		value = []byte{}
	}
	return s.write(now, &Entry{Map: name, Key: key, Value: value})
}

// Delete deletes a key, and returns the change as Set does.
func (s *Store) Delete(now time.Time, name, key string) (change []byte, err error) {
	if e := s.entries[name][key]; e == nil || e.Value == nil {
		return nil, nil
	}
	return s.write(now, &Entry{Map: name, Key: key})
}

func (s *Store) write(now time.Time, e *Entry) ([]byte, error) {
	if len(e.Map) > MaxName || len(e.Key) > MaxName || len(e.Value) > MaxValue {
		return nil, ErrTooBig
	}
	s.correctClock(now)
	before := s.entries[e.Map][e.Key]
	if s.Merge[e.Map] == nil || e.Value == nil {
		e.Stamp = s.stamp(now)
	} else if before != nil { // a merged value has the stamp of the last deletion
		e.Stamp = before.Stamp
		e.Value = s.merge(before, e)
	}
	e.sign()
	if before != nil && before.isSame(e) {
		return nil, nil
	}
	if !s.accounts.hasRoom(e, before) {
		return nil, ErrFull
	}
	if !s.accounts.mayWrite(now, s.Writer) {
		return nil, ErrRate
	}
	s.put(now, e)
	return e.append(nil, itemChange), nil
}

// stamp returns a stamp that is later than all others.
func (s *Store) stamp(now time.Time) Stamp { return Stamp{max(s.clock+1, timeOf(now)), s.Writer} }

// correctClock writes entries again that are too far ahead of our clock. That was wrong before, and
// all others refuse them.
func (s *Store) correctClock(now time.Time) {
	most := timeOf(now.Add(maxAhead))
	if s.clock <= most {
		return
	}
	s.clock = 0
	var wrong []*Entry
	for e := range s.Entries() {
		if e.Stamp.Time > most {
			wrong = append(wrong, e)
		} else {
			s.clock = max(s.clock, e.Stamp.Time)
		}
	}
	for _, e := range wrong {
		again := &Entry{Map: e.Map, Key: e.Key, Value: e.Value, Stamp: s.stamp(now)}
		again.sign()
		s.put(now, again)
	}
}

// Entries returns all entries, deletions included, in the order of their maps and keys.
func (s *Store) Entries() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.entries)) {
			for e := range s.Map(name) {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// Map returns the entries of one map, deletions included, in the order of their keys.
func (s *Store) Map(name string) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		entries := s.entries[name]
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			if !yield(entries[key]) {
				return
			}
		}
	}
}

// Receive handles a change that travels by gossip, also one of our own. If it is new, others are to get
// it, too: a later change of the same key has the same name and a higher version.
func (s *Store) Receive(now time.Time, item []byte, ours bool) (name string, version uint64, spread bool, err error) {
	if len(item) == 0 || item[0] != itemChange {
		return "", 0, false, ErrMalformed
	}
	e, err := readEntry(item)
	if err != nil {
		return "", 0, false, err
	}
	if !ours {
		if spread, err = s.take(now, e); !spread {
			return "", 0, false, err
		}
		if !s.accounts.mayWrite(now, e.Stamp.Writer) {
			s.Stats.Refused++
			return "", 0, false, ErrRate // an exchange brings it to the others
		}
	}
	s.received++
	return e.Map + "\x00" + e.Key, s.received, true, nil
}

// take merges an entry of another member, and reports whether it changed ours.
func (s *Store) take(now time.Time, e *Entry) (changed bool, err error) {
	if e.Stamp.Time > timeOf(now.Add(maxAhead)) {
		s.Stats.Refused++
		return false, ErrAhead
	}
	before := s.entries[e.Map][e.Key]
	if before != nil {
		order := e.Stamp.Compare(before.Stamp)
		if order == 0 {
			e.Value = s.merge(before, e)
			e.sign()
		}
		if order < 0 || before.isSame(e) {
			return false, nil
		}
	}
	if !s.accounts.hasRoom(e, before) {
		s.Stats.Refused++
		return false, ErrFull
	}
	s.put(now, e)
	return true, nil
}

// put makes an entry the one of its key.
func (s *Store) put(now time.Time, e *Entry) {
	if s.entries == nil {
		s.entries = make(map[string]map[string]*Entry)
	}
	if s.entries[e.Map] == nil {
		s.entries[e.Map] = make(map[string]*Entry)
	}
	before := s.entries[e.Map][e.Key]
	s.entries[e.Map][e.Key] = e
	s.index.add(e)
	s.accounts.add(e)
	if before != nil {
		s.index.remove(before)
		s.accounts.remove(before)
	}
	s.clock = max(s.clock, e.Stamp.Time)
	s.exchange.changed = now
	if s.Changed != nil {
		s.Changed(e)
	}
}

func (s *Store) remove(e *Entry) {
	s.index.remove(e)
	s.accounts.remove(e)
	if delete(s.entries[e.Map], e.Key); len(s.entries[e.Map]) == 0 {
		delete(s.entries, e.Map)
	}
}

// sweep forgets deletions after their time.
func (s *Store) sweep(now time.Time) {
	if now.Sub(s.swept).Abs() < Remembered/100 {
		return
	}
	s.swept = now
	for e := range s.older(now) {
		if e.Value == nil {
			s.remove(e)
		}
	}
}

// forget removes all entries whose deletion would be forgotten by now.
func (s *Store) forget(now time.Time) {
	for e := range s.older(now) {
		s.remove(e)
		if e.Value != nil && s.Changed != nil {
			s.Changed(&Entry{Map: e.Map, Key: e.Key, Stamp: e.Stamp})
		}
	}
}

// older returns the entries that are older than a deletion is remembered. They may be removed
// meanwhile.
func (s *Store) older(now time.Time) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for e := range s.index.in(span{}) {
			if e.Stamp.Time < timeOf(now.Add(-Remembered)) && !yield(e) {
				return
			}
		}
	}
}
