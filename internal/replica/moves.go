package replica

import "time"

// This file guards a copy whose member may have moved to another cluster, and ends that once a fact
// shows that it has not (rule K2).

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

// ConfirmMove notes that another copy has none of our writes. A later process then takes no move
// back, because a former member may have been given to that cluster by then.
func (s *Store) ConfirmMove(now time.Time) {
	if b := &s.belonging; b.mayHaveMoved() && !b.hasMetStranger {
		b.hasMetStranger = true
		s.SaveHistory(now)
	}
}

// MayHaveMoved reports whether [Store.UndoMove] can still have an effect.
func (s *Store) MayHaveMoved() bool { return s.belonging.mayHaveMoved() }

// IsApartByMove reports whether only a possible move keeps the store from another copy.
func (s *Store) IsApartByMove(theirs Identity) bool {
	b := &s.belonging
	return b.mayHaveMoved() && b.identity.IsUnrelated(theirs) && !b.beforeMove.IsUnrelated(theirs)
}

// UndoMove is told that another copy is of our former cluster. If [Store.IsApartByMove] holds, the
// store takes its former identity back.
func (s *Store) UndoMove(now time.Time, theirs Identity) {
	if s.IsApartByMove(theirs) {
		s.belonging.identity = s.belonging.beforeMove
		s.belonging.beforeMove = Identity{}
		s.saveIdentity(now)
	}
}
