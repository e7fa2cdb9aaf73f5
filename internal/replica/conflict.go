package replica

import (
	"bytes"
	"time"
)

// A ConflictSearch looks for a key whose value a merge with another cluster would overwrite (rule
// K4). It changes neither copy, and asks only what [Store.AnswerStranger] answers.
type ConflictSearch struct {
	store  *Store
	places []uint64 // The other copy has not been asked for these keys of ours yet.

	conflict *Entry // This is our first entry for which the other copy has another value.
	// isRelated says that both copies have the same write, and so are parts of one cluster.
	isRelated bool
}

// NewConflictSearch begins a search with the keys that the store has now.
func (s *Store) NewConflictSearch() *ConflictSearch {
	search := &ConflictSearch{store: s}
	for _, e := range s.tree.collect(nil) {
		search.places = append(search.places, e.place)
	}
	return search
}

// Next returns the next question, or nil at the end.
func (c *ConflictSearch) Next() []byte {
	if c.isRelated || len(c.places) == 0 {
		return nil
	}
	return askForEntries(c.places)
}

// Handle takes the answer to the latest question. An error ends the search.
func (c *ConflictSearch) Handle(answer []byte) (err error) {
	c.places, err = readEntries(answer, c.places, c.weigh)
	return err
}

func (c *ConflictSearch) weigh(theirs *Entry) {
	ours := c.store.Get(theirs.Map, theirs.Key)
	switch {
	case ours == nil:
	case ours.latest() == theirs.latest():
		c.isRelated = true
	case c.conflict == nil && isConflict(ours, theirs):
		c.conflict = ours
	}
}

// isConflict reports whether one of two entries of a key would be lost in a merge.
func isConflict(a, b *Entry) bool {
	if (a.Value == nil) != (b.Value == nil) {
		return true
	}
	areMerged := a.IsMerged() && b.IsMerged()
	return !areMerged && !bytes.Equal(a.Value, b.Value)
}

// Conflict returns, at the end, one of our entries for which another cluster has another value. It
// returns nil if there is none, or if the other copy is of our own cluster.
func (c *ConflictSearch) Conflict() *Entry {
	if c.isRelated {
		return nil
	}
	return c.conflict
}

// AnswerStranger answers a question of a [ConflictSearch], and refuses all that could change the
// store.
func (s *Store) AnswerStranger(now time.Time, question []byte) ([]byte, error) {
	if len(question) == 0 || question[0] != askGet {
		return nil, ErrMalformed
	}
	return s.Answer(now, question)
}
