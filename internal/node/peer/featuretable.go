package peer

import (
	"context"
	"errors"
	"maps"
	"sync"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/swim"
)

// A featureTable has the features of other members. Its methods may be called concurrently.
type featureTable struct {
	ask func(context.Context, swim.ID) (FeatureSet, error)

	mu     sync.Mutex
	known  map[swim.ID]FeatureSet
	asking map[swim.ID]question
}

// A question is a pending request for a member's features.
type question struct {
	done   chan struct{} // done is closed when the question has ended, or the features are known.
	cancel context.CancelCauseFunc
}

var errAskAgain = errors.New("the question has to be asked again")

// newFeatureTable returns a table that calls ask when a member's features are not known yet.
func newFeatureTable(ask func(context.Context, swim.ID) (FeatureSet, error)) *featureTable {
	return &featureTable{ask: ask, known: make(map[swim.ID]FeatureSet), asking: make(map[swim.ID]question)}
}

// note records an announcement. Callers that wait for an earlier question to the member go on at
// once.
func (t *featureTable) note(id swim.ID, s FeatureSet) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known[id] = s
	t.wake(id)
}

// askAgain restarts all pending feature requests. Their callers keep waiting for the new requests.
// It does not block.
func (t *featureTable) askAgain() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, q := range t.asking {
		q.cancel(errAskAgain)
	}
}

// wake releases the callers that wait for a member's features. The caller must hold the mutex.
func (t *featureTable) wake(id swim.ID) {
	if q, isAsked := t.asking[id]; isAsked {
		close(q.done)
		delete(t.asking, id)
	}
}

// of returns the features of a member, and asks it if they are not known. A member gets one
// question at a time, however many callers wait.
func (t *featureTable) of(ctx context.Context, id swim.ID) (FeatureSet, error) {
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

func (t *featureTable) learn(ctx context.Context, id swim.ID) (FeatureSet, error) {
	s, err := t.ask(ctx, id)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		t.known[id] = s
	}
	t.wake(id)
	return s, err
}

// prune forgets the identities that are no longer active, once they outnumber the active ones.
func (t *featureTable) prune(active int, isActive func(swim.ID) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.known) > 2*active {
		maps.DeleteFunc(t.known, func(id swim.ID, _ FeatureSet) bool { return !isActive(id) })
	}
}
