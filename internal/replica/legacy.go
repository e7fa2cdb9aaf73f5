package replica

import "time"

// This file takes entries in the format of release 0.2. It has no room for the time that a deletion
// has left, nor for the latest write to a merged value.

// maxGossiped is how many changes are remembered as passed on.
const maxGossiped = 1 << 12

// NameOfChange returns a name that the changes of one key share, so that a later one replaces an
// earlier one in gossip.
func NameOfChange(item []byte) (string, error) {
	e, err := readChange(item)
	if err != nil {
		return "", err
	}
	return e.Map + "\x00" + e.Key, nil
}

func readChange(item []byte) (*Entry, error) {
	if len(item) == 0 || item[0] != itemChange {
		return nil, ErrMalformed
	}
	return readEntry(item, MaxValue)
}

// Gossip returns the change that brings an entry of ours to others, see [Store.Receive].
func (s *Store) Gossip(e *Entry) []byte {
	s.noteGossiped(e.sum)
	return e.append(nil, itemChange)
}

// Receive handles a change that has come by gossip, and reports whether others are to get it too.
func (s *Store) Receive(now time.Time, item []byte) (spread bool, err error) {
	e, err := readChange(item)
	if err != nil {
		return false, err
	}
	sum := e.sum
	spread, err = s.takeOlder(now, e)
	if !spread && !s.isAheadOfGossip(sum) {
		return false, err
	}
	if !s.accounts.mayGossip(now, s.Get(e.Map, e.Key).latest().Writer) {
		return false, ErrRate // an exchange brings it to the others
	}
	s.noteGossiped(sum)
	return true, nil
}

func (s *Store) noteGossiped(sum uint64) {
	x := &s.exchange
	if x.gossiped == nil || len(x.gossiped) >= maxGossiped {
		x.gossiped = make(map[uint64]struct{})
	}
	x.gossiped[sum] = struct{}{}
}

// isAheadOfGossip reports whether an entry came as a record first. Older members still need us to
// pass it on.
func (s *Store) isAheadOfGossip(sum uint64) bool {
	_, passedOn := s.exchange.gossiped[sum]
	return s.past.hasRecords && !passedOn && s.index.find(sum) != nil
}

// takeOlder is take for an entry in the format of release 0.2.
func (s *Store) takeOlder(now time.Time, e *Entry) (changed bool, err error) {
	if s.index.find(e.sum) != nil {
		return false, nil
	}
	if e.Stamp.Time > timeOf(now.Add(MaxAhead)) {
		s.Stats.Refused++
		return false, ErrAhead
	}
	return s.take(now, s.complete(now, e))
}

// complete adds what the format lacks, as if the entry was written now.
func (s *Store) complete(now time.Time, e *Entry) *Entry {
	switch ours := s.Get(e.Map, e.Key); {
	case e.Value != nil && s.Merge[e.Map] != nil:
		e.Written = Stamp{Time: s.time(now)}
	case e.Value != nil && ours != nil && ours.Stamp == e.Stamp: // it may be a merged value that is older or newer
		e.Written = ours.Written
	case e.Value == nil && (s.past.forgotten == 0 || e.Stamp.Time > s.past.forgotten):
		e.expires = s.past.ran + Remembered
	}
	return e
}

// correctClock repeats our writes that are too far ahead of our clock. It was wrong before, and
// members of release 0.2 refuse them. Later members have accepted them, so beside one of those they
// stay.
func (s *Store) correctClock(now time.Time) {
	most := timeOf(now.Add(MaxAhead))
	if s.exchange.latestOwn <= most || s.past.hasRecords {
		return
	}
	s.exchange.latestOwn = 0
	for e := range s.Entries() {
		if e.own > 0 && e.Stamp.Time > most {
			again := *e
			again.Stamp = s.stamp(now, nil)
			again.sign()
			s.put(now, &again)
		}
	}
}

// forget drops all values whose deletion a member of release 0.2 would have forgotten by now.
func (s *Store) forget(now time.Time) {
	for e := range s.index.in(span{}) {
		if e.Value != nil && e.latest().Time < timeOf(now.Add(-Remembered)) {
			s.drop(e)
		}
	}
	s.past.away = 0
}
