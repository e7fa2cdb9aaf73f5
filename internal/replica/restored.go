package replica

import (
	"bytes"
	"encoding/binary"
	"time"
)

// This file keeps entries that were restored without the user asking from overwriting the values of
// another cluster (rule K4). Unlike a doubt, that has no time limit, because a running cluster can
// be joined to another one at any time.

// restored describes the copy that a store has restored. Its times are those of stamps.
type restored struct {
	since, until uint64 // These are as in an [Origin].
	at           uint64 // The copy was restored then.
	writers      map[uint64]bool
}

// NoteRestored notes that the loaded entries, which are from an origin, were restored without the
// user asking. It does nothing if the store is empty.
func (s *Store) NoteRestored(now time.Time, o Origin) {
	if s.tree.count == 0 {
		return
	}
	s.restored = &restored{
		since:   o.Since,
		until:   o.Until,
		at:      max(o.Until, timeOf(now)),
		writers: map[uint64]bool{s.Writer: true},
	}
	for _, writer := range o.Writers {
		s.restored.writers[writer] = true
	}
}

// IsRestored reports whether the store needs a [Check] before it mixes with another copy.
func (s *Store) IsRestored() bool { return s.restored != nil }

// has reports whether an entry was restored, by us or by a former member that stopped after us.
func (r *restored) has(e *Entry) bool {
	stamp := e.latest()
	return e.own == 0 && stamp.Time <= r.at && r.writers[stamp.Writer]
}

// DropRestored removes the restored entries and their history, and ends any doubt.
func (s *Store) DropRestored(now time.Time) {
	for _, e := range s.tree.collect(nil) {
		if s.restored.has(e) {
			s.drop(e)
		}
	}
	if s.IsDoubted() {
		s.DropDoubted(now)
		return
	}
	s.forgetFormerCluster()
}

// checkHello returns the first question of a [Check]. It is a hello with a history that no copy
// has, so that release 0.11 answers it as any other.
func checkHello() []byte { return history{forgotten: 1}.append([]byte{askHello}) }

// answerCheck answers the first question of a [Check]. Release 0.11 leaves out the last two fields.
//
//	history | sum u64 | when the copy was restored, or 0 u64 | 1 if it was dropped, or 0 u64
func (s *Store) answerCheck() []byte {
	var restoredAt, hasDropped uint64
	if s.restored != nil {
		restoredAt = s.restored.at
	}
	if s.hasDropped {
		hasDropped = 1
	}
	return appendNumbers(s.past.history.append(nil), s.tree.sum, restoredAt, hasDropped)
}

// BeginsRepair reports whether a question is the first of a repair, and not of an inquiry or a
// check.
func BeginsRepair(question []byte) bool {
	isOfInquiry := bytes.Equal(question, inquiryHello())
	isOfCheck := bytes.Equal(question, checkHello())
	return IsHello(question) && !isOfInquiry && !isOfCheck
}

// A Check finds out whether restored entries would overwrite values of another cluster. It asks a
// member for its history, whether its copy was restored too, and for its entries of our keys.
type Check struct {
	store    *Store
	restored *restored // It outlasts that of the store.
	places   []uint64

	isFormerMember bool
	hasBegun       bool
	isOver         bool // The member's copy is of our cluster, or we need not yield to it.
	// hasRival says that one of our entries would replace another value, whose writer we never knew.
	hasRival bool
}

// NewCheck begins a check with the member that is the given writer. The store must be restored.
func (s *Store) NewCheck(writer uint64) *Check {
	return &Check{store: s, restored: s.restored, isFormerMember: s.restored.writers[writer]}
}

// Next returns the next question for [Store.Answer] of the other member, or nil at the end.
func (c *Check) Next() []byte {
	switch {
	case !c.hasBegun:
		return checkHello()
	case c.isOver || len(c.places) == 0:
		return nil
	}
	return appendNumbers([]byte{askGet}, c.places[:min(len(c.places), maxPlaces)]...)
}

// Handle takes the answer to the latest question. An error ends the check.
func (c *Check) Handle(answer []byte) (err error) {
	if !c.hasBegun {
		return c.handleHello(answer)
	}
	c.places, err = weighRecords(answer, c.places, c.weigh)
	return err
}

func (c *Check) handleHello(answer []byte) error {
	var restoredAt uint64
	var hasDropped bool
	switch len(answer) {
	case historySize + 8: // Release 0.11 restores nothing unless it is asked to.
	case historySize + 3*8:
		restoredAt = binary.BigEndian.Uint64(answer[historySize+8:])
		hasDropped = binary.BigEndian.Uint64(answer[historySize+2*8:]) != 0
	default:
		return ErrMalformed
	}
	isEmpty := binary.BigEndian.Uint64(answer[historySize:]) == 0
	isAsOld := c.restored.since != 0 && beganTogether(c.restored.since, readHistory(answer).since)
	isOfOurCluster := c.isFormerMember && isAsOld && !hasDropped
	if isOfOurCluster && !isEmpty && restoredAt == 0 { // Our cluster has had its maps all along.
		c.store.restored = nil
	}
	c.hasBegun = true
	// A copy that was restored after ours was last in use has no better claim than ours.
	c.isOver = isEmpty || isOfOurCluster || restoredAt > c.restored.until
	if c.isOver {
		return nil
	}
	for _, e := range c.store.tree.collect(nil) {
		if c.restored.has(e) {
			c.places = append(c.places, e.place)
		}
	}
	return nil
}

// weigh notes what an entry of the other member says about its cluster.
func (c *Check) weigh(theirs *Entry) {
	ours := c.store.Get(theirs.Map, theirs.Key)
	if ours == nil || !c.restored.has(ours) {
		return
	}
	stamp := theirs.latest()
	isSameValue := bytes.Equal(ours.Value, theirs.Value) && (ours.Value == nil) == (theirs.Value == nil)
	switch {
	case stamp == ours.latest() && stamp.Time <= c.restored.until: // The copy is of our cluster.
		c.isOver = true
	case stamp.Compare(ours.latest()) < 0 && !isSameValue && !c.restored.writers[stamp.Writer]:
		c.hasRival = true
	}
}

// WouldOverwrite reports, at the end, whether the restored entries have to be dropped.
func (c *Check) WouldOverwrite() bool {
	return c.store.IsRestored() && !c.isOver && c.hasRival
}
