// Package feature records which optional capabilities other members have announced.
//
// A member is asked when its features are first needed, so an idle cluster sends nothing for them.
// Features belong to an identity: a process that is upgraded or downgraded has a new identity, and
// is asked again.
package feature

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"sync"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/swim"
)

// A Set has one bit for each feature. A bit never changes its meaning.
type Set uint64

// Ours are the features of this version. Release 0.11 still tests each of the first 14 bits, so they
// are announced. The next feature gets bit 14.
const Ours Set = 1<<14 - 1

// IsTooOld reports whether s is that of release 0.2, which announces nothing and answers no calls.
func (s Set) IsTooOld() bool { return s == 0 }

// Append appends the announcement of a set. The empty set takes no bytes.
func (s Set) Append(b []byte) []byte {
	if s == 0 {
		return b
	}
	return binary.AppendUvarint(b, uint64(s))
}

// Read reads an announcement, and ignores what later versions append. A malformed announcement
// gives the empty set.
func Read(b []byte) Set {
	bits, _ := binary.Uvarint(b)
	return Set(bits)
}

// A Table has the features of other members. Its methods may be called concurrently.
type Table struct {
	ask func(context.Context, swim.ID) (Set, error)

	mu     sync.Mutex
	known  map[swim.ID]Set
	asking map[swim.ID]question
}

// A question is a pending request for a member's features.
type question struct {
	done   chan struct{} // done is closed when the question has ended, or the features are known.
	cancel context.CancelCauseFunc
}

var errAskAgain = errors.New("the question has to be asked again")

// NewTable returns a table that calls ask when a member's features are not known yet.
func NewTable(ask func(context.Context, swim.ID) (Set, error)) *Table {
	return &Table{ask: ask, known: make(map[swim.ID]Set), asking: make(map[swim.ID]question)}
}

// Lacking returns the members that are too old.
func (t *Table) Lacking() (ids []swim.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, s := range t.known {
		if s.IsTooOld() {
			ids = append(ids, id)
		}
	}
	return ids
}

// Note records an announcement. Callers that wait for an earlier question to the member go on at
// once.
func (t *Table) Note(id swim.ID, s Set) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known[id] = s
	t.wake(id)
}

// AskAgain restarts all pending feature requests. Their callers keep waiting for the new requests.
// It does not block.
func (t *Table) AskAgain() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, q := range t.asking {
		q.cancel(errAskAgain)
	}
}

// wake releases the callers that wait for a member's features. The caller must hold the mutex.
func (t *Table) wake(id swim.ID) {
	if q, isAsked := t.asking[id]; isAsked {
		close(q.done)
		delete(t.asking, id)
	}
}

// Of returns the features of a member, and asks it if they are not known. A member gets one
// question at a time, however many callers wait.
func (t *Table) Of(ctx context.Context, id swim.ID) (Set, error) {
	for {
		t.mu.Lock()
		s, isKnown := t.known[id]
		q, isAsked := t.asking[id]
		if !isKnown && !isAsked {
			asking, cancel := context.WithCancelCause(ctx)
			t.asking[id] = question{make(chan struct{}), cancel}
			t.mu.Unlock()
			s, err := t.learn(asking, id)
			cancel(nil)
			if errors.Is(context.Cause(asking), errAskAgain) {
				continue
			}
			return s, err
		}
		t.mu.Unlock()
		if isKnown {
			return s, nil
		}
		if err := chans.Await(ctx, q.done); err != nil {
			return 0, err
		}
	}
}

func (t *Table) learn(ctx context.Context, id swim.ID) (Set, error) {
	s, err := t.ask(ctx, id)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		t.known[id] = s
	}
	t.wake(id)
	return s, err
}

// Prune forgets the identities that are no longer active, once they outnumber the active ones.
func (t *Table) Prune(active int, isActive func(swim.ID) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.known) > 2*active {
		maps.DeleteFunc(t.known, func(id swim.ID, _ Set) bool { return !isActive(id) })
	}
}
