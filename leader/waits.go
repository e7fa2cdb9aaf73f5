package leader

import (
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// waits remember the calls of [Group.Acquire] that have lately ended without a grant. A holder in
// another process waits in a series of calls, and must not lose its place between them (rule G19).
type waits struct {
	mu       sync.Mutex
	ended    map[contender]wait
	prunedAt time.Time
}

type contender struct{ lease, holder string }

type wait struct{ since, until time.Time }

func (w wait) isOver() bool { return time.Since(w.until) > wire.WaitGap }

// since returns when the holder of a new request began to wait.
func (s *waits) since(r wire.Request) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w, ok := s.ended[contender{r.Lease, r.Holder}]; ok && !w.isOver() {
		return w.since
	}
	return time.Now()
}

// interrupt takes a request that has stopped waiting without a grant.
func (s *waits) interrupt(r wire.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended == nil {
		s.ended = map[contender]wait{}
	}
	if time.Since(s.prunedAt) > wire.WaitGap {
		s.prunedAt = time.Now()
		maps.DeleteFunc(s.ended, func(_ contender, w wait) bool { return w.isOver() })
	}
	c := contender{r.Lease, r.Holder}
	if _, isKnown := s.ended[c]; isKnown || len(s.ended) < wire.MaxWatchers {
		s.ended[c] = wait{since: r.WaitsSince, until: time.Now()}
	}
}

// forget ends the wait of a request's holder, so that its next one begins at the end of the queue.
func (s *waits) forget(r wire.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.ended, contender{r.Lease, r.Holder})
}
