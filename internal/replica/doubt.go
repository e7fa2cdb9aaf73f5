package replica

import (
	"encoding/binary"
	"slices"
	"time"
)

// This file tells whether a copy that was saved under other encryption keys or seeds is of the same
// cluster as another member's (rules K1 to K3). Either the cluster has changed its settings, or the
// machine has moved to another cluster with the same name.

// An Origin describes a copy at the moment when its settings changed. Its times are those of
// stamps.
type Origin struct {
	Since   uint64   // The copy began then, or it is 0 if it never met another one.
	Until   uint64   // The copy was last in use then.
	Writers []uint64 // These were the members of its cluster.
}

// doubt is what a store keeps until it knows whether its loaded entries belong to its cluster.
type doubt struct {
	since, until uint64
	writers      map[uint64]bool
	// added has what we have written to each merged value, without the doubted value before.
	added map[fullKey][]byte
	// trustAt is the running time from which an agreement ends the doubt, or 0 before the first.
	trustAt time.Duration
}

// settleTime is for how long members that have moved together may have met only each other.
const settleTime = 10 * time.Second

type fullKey struct{ name, key string }

// Origin describes the entries that were loaded. The caller adds the members that wrote none.
func (s *Store) Origin() Origin {
	o := Origin{Since: s.past.since, Until: s.past.met}
	writers := make(map[uint64]bool)
	for _, e := range s.tree.collect(nil) {
		stamp := e.latest()
		o.Until = max(o.Until, stamp.Time)
		if !writers[stamp.Writer] {
			writers[stamp.Writer] = true
			o.Writers = append(o.Writers, stamp.Writer)
		}
	}
	return o
}

// HasMetOthers reports whether the copy was ever part of a cluster of several members.
func (s *Store) HasMetOthers() bool { return s.past.since != 0 }

// Doubt notes that the entries from an origin may be of another cluster. It does nothing if the
// store is empty.
func (s *Store) Doubt(o Origin) {
	if s.tree.count == 0 {
		return
	}
	s.doubt = &doubt{since: o.Since, until: o.Until, writers: make(map[uint64]bool), added: make(map[fullKey][]byte)}
	for _, writer := range o.Writers {
		s.doubt.writers[writer] = true
	}
}

// IsDoubted reports whether the store has entries that may be of another cluster.
func (s *Store) IsDoubted() bool { return s.doubt != nil }

// Confirm notes that a doubted store agrees with another member. Once that has lasted for a while,
// it ends the doubt and keeps all entries. It reports whether it has done so.
func (s *Store) Confirm() (isTrusted bool) {
	if s.doubt.trustAt == 0 {
		s.doubt.trustAt = s.past.ran + settleTime
	}
	if s.past.ran < s.doubt.trustAt {
		return false
	}
	s.doubt = nil
	return true
}

// isDoubted reports whether an entry is from before the change of keys. A member of that time may
// have gone on writing after we stopped.
func (s *Store) isDoubted(e *Entry) bool {
	stamp := e.latest()
	isFormerMember := stamp.Writer != s.Writer && s.doubt.writers[stamp.Writer]
	return e.own == 0 && (stamp.Time <= s.doubt.until || isFormerMember)
}

// noteAdded notes a write of ours, and the value that it was given.
func (s *Store) noteAdded(e *Entry, value []byte) {
	if s.doubt == nil {
		return
	}
	k := fullKey{e.Map, e.Key}
	if !e.IsMerged() {
		delete(s.doubt.added, k)
		return
	}
	before := &Entry{Map: e.Map, Key: e.Key, Value: s.doubt.added[k]}
	s.doubt.added[k] = s.merge(before, &Entry{Value: value})
}

// Undoubted returns a write of ours without what was merged into it from doubted entries. That is
// the entry itself unless it is a merged value.
func (s *Store) Undoubted(e *Entry) *Entry {
	if s.doubt == nil || !e.IsMerged() {
		return e
	}
	own := *e
	if added := s.doubt.added[fullKey{e.Map, e.Key}]; added != nil {
		own.Value = added
	}
	if own.Stamp.Time <= s.doubt.until {
		own.Stamp = Stamp{}
	}
	own.sign()
	return &own
}

// DropDoubted ends the doubt, and removes the entries and the history of the other cluster. The
// writes since the change of keys stay.
func (s *Store) DropDoubted(now time.Time) {
	for _, e := range s.tree.collect(nil) {
		if s.isDoubted(e) {
			s.drop(e)
		} else if own := s.Undoubted(e); own.version() != e.version() {
			s.put(now, own)
		}
	}
	s.doubt = nil
	// If the cluster gets the entries from somebody else, our copy must not differ for long.
	s.shunned.until = s.past.ran + 2*settleTime
	s.past = past{ran: s.past.ran}
	if s.Save != nil {
		s.Save(s.past.record())
	}
}

// An Inquiry finds out whether the doubted entries are of another member's cluster, and changes
// neither copy. It asks the questions of a [Repair]: a hello without a history, and then for that
// member's entries of the doubted keys.
type Inquiry struct {
	store  *Store
	doubt  *doubt // It outlasts the doubt of the store.
	places []uint64
	// hasMoved says that we were sent to members that we never knew. Their copy then has to show
	// that it is of our cluster.
	hasMoved bool

	hasBegun bool
	isOver   bool // The member's copy is of our cluster, or shows nothing.
	// isAcquainted says that their copy began with ours, or that a member of our former cluster is
	// in theirs. That member may have moved there before us, or have restarted without its maps.
	isAcquainted bool
	ranBeside    bool // Their copy began while ours was in use.
	hasRival     bool // A member that we never knew wrote one of our keys while our copy was in use.
}

// NewInquiry begins an inquiry with the member that is the given writer. The store must be doubted.
func (s *Store) NewInquiry(writer uint64, hasMoved bool) *Inquiry {
	return &Inquiry{store: s, doubt: s.doubt, hasMoved: hasMoved, isAcquainted: s.doubt.writers[writer]}
}

func inquiryHello() []byte { return history{}.append([]byte{askHello}) }

// IsHello reports whether a question is the first of a repair or an inquiry.
func IsHello(question []byte) bool { return len(question) > 0 && question[0] == askHello }

// AnswerInDoubt returns the answer of a doubted store to an inquiry, or nil for another question.
// It shows nothing, or two doubted copies could both take themselves for the stranger.
func AnswerInDoubt(question []byte) []byte {
	if !slices.Equal(question, inquiryHello()) {
		return nil
	}
	return appendNumbers(history{}.append(nil), 0)
}

// Next returns the next question for [Store.Answer] of the other member, or nil at the end.
func (q *Inquiry) Next() []byte {
	switch {
	case !q.hasBegun:
		return inquiryHello()
	case q.isOver || len(q.places) == 0:
		return nil
	}
	return askForEntries(q.places)
}

// Handle takes the answer to the latest question. An error ends the inquiry.
func (q *Inquiry) Handle(answer []byte) (err error) {
	switch {
	case !q.store.IsDoubted():
		q.hasBegun = true
		q.isOver = true
		return nil
	case !q.hasBegun:
		return q.handleHello(answer)
	}
	q.places, err = readEntries(answer, q.places, q.weigh)
	return err
}

func (q *Inquiry) handleHello(answer []byte) error {
	if len(answer) != historySize+8 {
		return ErrMalformed
	}
	ours, theirs := q.doubt.since, readHistory(answer).since
	isEmpty := binary.BigEndian.Uint64(answer[historySize:]) == 0
	q.hasBegun = true
	q.ranBeside = theirs <= q.doubt.until
	isAsOld := q.ranBeside && max(ours, theirs)-min(ours, theirs) <= ticks(sameBeginning)
	q.isOver = isEmpty || (isAsOld && !q.hasMoved)
	q.isAcquainted = q.isAcquainted || isAsOld
	if q.isOver {
		return nil
	}
	for _, e := range q.store.tree.collect(nil) {
		if q.store.isDoubted(e) {
			q.places = append(q.places, e.place)
		}
	}
	return nil
}

// sameBeginning is by how much the members of one cluster usually disagree on when it began.
const sameBeginning = 5 * time.Second

// askForEntries returns a question for the entries at the first of some places.
func askForEntries(places []uint64) []byte {
	return appendNumbers([]byte{askGet}, places[:min(len(places), maxPlaces)]...)
}

// readEntries passes the entries in an answer to that question to take, and returns the places that
// the answer has not covered.
func readEntries(answer []byte, places []uint64, take func(*Entry)) (rest []uint64, err error) {
	if len(answer) < 8 {
		return nil, ErrMalformed
	}
	count := binary.BigEndian.Uint64(answer)
	if count == 0 || count > uint64(len(places)) {
		return nil, ErrMalformed
	}
	for record := range Items(answer[8:]) {
		e, err := readRecord(record)
		if err != nil {
			return nil, err
		}
		take(e)
	}
	return places[count:], nil
}

// weigh notes what an entry of the other member says about its cluster.
func (q *Inquiry) weigh(theirs *Entry) {
	ours := q.store.Get(theirs.Map, theirs.Key)
	if ours == nil || !q.store.isDoubted(ours) {
		return // We have written the key meanwhile, and this may be our own write.
	}
	stamp := theirs.latest()
	isKnown, isOfOurTime := q.doubt.writers[stamp.Writer], stamp.Time <= q.doubt.until
	switch {
	case isKnown && q.hasMoved: // The writer is only an address, which the other cluster may use too.
		q.isOver = q.isOver || stamp == ours.latest()
	case isKnown && isOfOurTime:
		q.isOver = true
	case isKnown:
		q.isAcquainted = true
	case isOfOurTime:
		q.hasRival = true
	}
}

// IsForeign reports, at the end, whether the doubted entries are of another cluster (rule K2).
func (q *Inquiry) IsForeign() bool {
	isStranger := (q.ranBeside || q.hasMoved) && !q.isAcquainted
	return q.store.IsDoubted() && !q.isOver && (q.hasRival || isStranger)
}
