package replica

import "time"

// This file keeps a slow clock at boot from losing a write (rule C1). A write normally gets a stamp
// above the entry that it replaces. An early write is made before the store has that entry, so only
// the wall clock orders the two. The store therefore remembers how long ago it made the write, and
// works out what the clock of the other writer showed at that moment.

// early has what a store knows about its early writes. It is zero if there are none.
type early struct {
	writes map[Stamp]time.Duration // The value is the running time at which the write was made.

	// A clock is kept as what it showed at running time 0. Messages take time, so that is too early
	// rather than too late.
	clocks map[uint64]time.Time // The key is a writer.
	sender time.Time            // This clock came with the latest message.
}

// NoteEarly notes that an entry, which [Store.Write] has just returned, was written without the
// maps of the cluster.
func (s *Store) NoteEarly(e *Entry) {
	if s.early.writes == nil {
		s.early.writes = make(map[Stamp]time.Duration)
		s.early.clocks = make(map[uint64]time.Time)
	}
	s.early.writes[e.latest()] = s.past.ran
}

// HasEarly reports whether the store has a use for [Store.NoteClock].
func (s *Store) HasEarly() bool { return s.early.writes != nil }

// EndEarly makes the stamps of the early writes final.
func (s *Store) EndEarly() { s.early = early{} }

// NoteClock is given the wall clock in a message of another member, before the records in it. The
// writer is that member, or 0 if it is not known.
func (s *Store) NoteClock(writer uint64, clock time.Time) {
	if !s.HasEarly() {
		return
	}
	s.early.sender = clock.Add(-s.past.ran)
	if writer != 0 && s.early.sender.After(s.early.clocks[writer]) {
		s.early.clocks[writer] = s.early.sender
	}
}

// forgetReplaced forgets the early writes of which a further write of ours leaves no stamp.
func (x *early) forgetReplaced(before, e *Entry) {
	if before == nil {
		return
	}
	delete(x.writes, before.Written)
	if before.Stamp != e.Stamp {
		delete(x.writes, before.Stamp)
	}
}

// correct writes an early entry again with later stamps, if an entry that arrives would otherwise
// seem to be later than it is.
func (s *Store) correct(now time.Time, theirs *Entry) {
	if !s.HasEarly() {
		return
	}
	ours := s.Get(theirs.Map, theirs.Key)
	if ours == nil || ours.version() == theirs.version() {
		return
	}
	again := *ours
	again.Stamp = s.early.corrected(now, ours.Stamp, theirs)
	again.Written = s.early.corrected(now, ours.Written, theirs)
	isUnchanged := again.Stamp == ours.Stamp && again.Written == ours.Written
	if isUnchanged || theirs.Stamp.Compare(again.latest()) > 0 {
		return
	}
	if again.IsMerged() { // A merged value is later than the last deletion of its key.
		again.Written.Time = max(again.Written.Time, again.Stamp.Time+1)
	}
	again.sign()
	s.rewrite(now, &again)
}

// corrected returns the stamp that a write would have got from the clock of a rival's writer, if
// the write is early, the rival's stamp is later, and that clock is ahead of ours.
func (x *early) corrected(now time.Time, ours Stamp, rival *Entry) Stamp {
	ran, isEarly := x.writes[ours]
	if !isEarly || rival.latest().Compare(ours) <= 0 {
		return ours
	}
	clock, isKnown := x.clocks[rival.latest().Writer]
	if !isKnown {
		clock = x.sender
	}
	if then := clock.Add(ran); then.Before(now.Add(century)) {
		ours.Time = max(ours.Time, timeOf(then))
	}
	return ours
}

// rewrite replaces an entry of ours by a new write, to which no limit applies.
func (s *Store) rewrite(now time.Time, e *Entry) {
	s.writes++
	e.own = s.writes
	s.put(now, e)
	if s.Rewritten != nil {
		s.Rewritten(e)
	}
}
