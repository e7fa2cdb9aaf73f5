package replication

import (
	"context"
	"sync"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file looks for a sign that a member with new keys or seeds has not moved to another cluster
// (rule K2).

// comparisons has the searches for a common write, by the identity of the other copy. Each channel
// is closed when its search has ended. The zero value is ready for concurrent use.
type comparisons struct {
	mu   sync.Mutex
	done map[replica.Identity]chan struct{}
}

// maxComparisons is how many identities a process compares its copy with.
const maxComparisons = 64

// MayHaveMoved reports whether a former member can still show that this one has not moved. It does
// not wait.
func (m *Maps) MayHaveMoved() bool { return m.Status().mayHaveMoved }

// recognize takes a move back if a member is a seed that we knew before, or has one of our writes.
// If the context ends first, the search goes on.
func (m *Maps) recognize(ctx context.Context, id swim.ID, theirs replica.Identity) {
	var isApart bool
	if m.MayHaveMoved() {
		m.With(func(s *replica.Store) { isApart = s.IsApartByMove(theirs) })
	}
	switch {
	case !isApart:
	case m.cfg.WasMember(id) && m.cfg.IsSeed(id):
		m.undoMove(theirs)
	default:
		_ = chans.Await(ctx, m.compareOnce(id, theirs))
	}
}

func (m *Maps) undoMove(theirs replica.Identity) {
	m.With(func(s *replica.Store) { s.UndoMove(m.cfg.Now(), theirs) })
}

// compareOnce begins a search for a common write unless one has begun, and returns its channel. A
// search that fails is forgotten after a pause.
func (m *Maps) compareOnce(id swim.ID, theirs replica.Identity) <-chan struct{} {
	c := &m.comparisons
	c.mu.Lock()
	defer c.mu.Unlock()
	if done := c.done[theirs]; done != nil {
		return done
	}
	done := make(chan struct{})
	if len(c.done) >= maxComparisons {
		close(done)
		return done
	}
	if c.done == nil {
		c.done = make(map[replica.Identity]chan struct{})
	}
	c.done[theirs] = done
	m.cluster.Go(func(ctx context.Context) {
		isCommon, err := m.cfg.HasCommonWrite(ctx, id, theirs)
		if isCommon {
			m.undoMove(theirs)
		} else if err == nil {
			m.With(func(s *replica.Store) { s.ConfirmMove(m.cfg.Now()) })
		}
		close(done)
		if err != nil && sleep(ctx, reviewPeriods*m.cfg.Period, nil) == nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.done, theirs)
		}
	})
	return done
}
