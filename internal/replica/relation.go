package replica

import "time"

// This file says how a store stands to another copy where their identities leave that open, and
// relates the two once a fact shows that they are of one cluster (rule K2).

// A Relation says whether another copy is of our cluster, and if that is not known, which facts
// would show it.
type Relation uint8

const (
	// Related copies exchange entries.
	Related Relation = iota
	// Likely says that the copies may have lost or never had a common ID.
	Likely
	// Possible says the same of a copy whose member may have moved to another cluster.
	Possible
	// Unrelated copies merge only by a join.
	Unrelated
)

// RelationTo returns how the store stands to another copy.
func (s *Store) RelationTo(theirs Identity) Relation {
	b := &s.belonging
	switch {
	case !b.identity.IsUnrelated(theirs):
		return Related
	case b.mayHaveMoved() && b.beforeMove.MayBeRelated(theirs):
		return Possible
	case b.identity.MayBeRelated(theirs):
		return Likely
	}
	return Unrelated
}

// Recognize is told that another copy is of our cluster. If that was [Likely] or [Possible], the
// two are related afterwards.
func (s *Store) Recognize(now time.Time, theirs Identity) {
	b := &s.belonging
	switch s.RelationTo(theirs) {
	case Related, Unrelated:
		return
	case Possible:
		b.identity = b.beforeMove
		b.beforeMove = Identity{}
	case Likely:
	}
	s.Unite(now, theirs)
	s.saveIdentity(now)
}

// maxAcquaintances is how many writers and former members a store remembers.
const maxAcquaintances = 16384

// noteAcquaintance remembers a member of our cluster by its number as a writer.
func (b *belonging) noteAcquaintance(writer uint64) {
	if b.acquaintances == nil {
		b.acquaintances = make(map[uint64]bool)
	}
	if !b.acquaintances[writer] && len(b.acquaintances) < maxAcquaintances {
		b.acquaintances[writer] = true
	}
}

// Knows reports whether a writer was a member in the saved state, or has written an entry that the
// store has had.
func (s *Store) Knows(writer uint64) bool { return s.belonging.acquaintances[writer] }

// noteMove makes the copy one that only an ID relates to others. Members that have not agreed on
// an ID derive it from what they had in common.
func (b *belonging) noteMove(common ...string) {
	if !b.mayHaveMoved() && b.identity.WasShared() {
		b.beforeMove = b.identity
	}
	if b.identity.stage == Provisional {
		for _, text := range common {
			b.identity.ids = b.identity.ids.with(text)
		}
	}
	b.identity.stage = Fixed
	b.identity.company = nobody
}

func (b *belonging) mayHaveMoved() bool { return !b.beforeMove.IsMissing() && !b.identity.WasShared() }

// MayHaveMoved reports whether [Store.Recognize] can still take a move back.
func (s *Store) MayHaveMoved() bool { return s.belonging.mayHaveMoved() }

// ConfirmMove notes that another copy has none of our writes. A later process then takes no move
// back, because a former member may have been given to that cluster by then.
func (s *Store) ConfirmMove(now time.Time) {
	if b := &s.belonging; b.mayHaveMoved() && !b.hasMetStranger {
		b.hasMetStranger = true
		s.SaveHistory(now)
	}
}

// NoteRival notes that the members which we were told to join have the maps of another cluster,
// although their identity does not say so. It has no effect while a forgetter of our own is around.
func (s *Store) NoteRival(now time.Time) {
	if i := &s.belonging.identity; i.stage > Open && i.company < forgetters {
		i.stage = Fixed
		i.company = rivals
		s.saveIdentity(now)
	}
}
