package replication

import (
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file looks for a fact which shows that a member is of our cluster, although its copy shares
// no ID with ours (rule K2).

// comparisons has the comparisons that are under way or recent. The zero value is ready for
// concurrent use.
type comparisons struct {
	mu sync.Mutex
	of map[swim.ID]*comparison
}

type comparison struct {
	theirs replica.Identity
	done   chan struct{}
	err    error // It is set before done is closed.
}

func (c *comparisons) forget(id swim.ID, one *comparison) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of[id] == one {
		delete(c.of, id)
	}
}

// KeepsFormerMembers reports whether the present members may be those of another cluster, so that
// the next process must not take them for a fact about this one. It does not wait.
func (m *Maps) KeepsFormerMembers() bool {
	status := m.Status()
	return status.mayHaveMoved || len(m.peers.unrelatedTo(status.identity)) > 0
}

// recognize relates our copy to that of a member if a fact shows that they are of one cluster. After
// an error, that is not known yet. If the context ends first, the comparison goes on.
func (m *Maps) recognize(ctx context.Context, id swim.ID, theirs replica.Identity) error {
	isCompanion := m.companions.meet(id)
	if !m.Status().identity.IsUnrelated(theirs) {
		return nil
	}
	if isCompanion && theirs.WasShared() {
		m.Unite(theirs)
		return nil
	}
	var relation replica.Relation
	var wasMember bool
	m.With(func(s *replica.Store) {
		relation = s.RelationTo(theirs)
		wasMember = s.Knows(m.cfg.WriterOf(id))
	})
	if relation == replica.Related || relation == replica.Unrelated {
		return nil
	}
	if m.isFamiliar(id, theirs, relation, wasMember) {
		m.With(func(s *replica.Store) { s.Recognize(m.cfg.Now(), theirs) })
		return nil
	}
	c := m.compareOnce(id, theirs)
	if err := chans.Await(ctx, c.done); err != nil {
		return err
	}
	return c.err
}

// isFamiliar reports whether the address of a member shows that it is of our cluster.
func (m *Maps) isFamiliar(id swim.ID, theirs replica.Identity, relation replica.Relation, wasMember bool) bool {
	if relation == replica.Possible {
		return wasMember && m.cfg.IsSeed(id)
	}
	// Members without directories are known only as seeds, and know their cluster only by those.
	lacksDirectory := m.Status().identity.IsOfDisklessCluster() || theirs.IsOfDisklessCluster()
	return wasMember || (lacksDirectory && m.cfg.IsSeed(id))
}

// comparisonPeriods is for how long the result of a comparison counts. Later writes may show a fact.
const comparisonPeriods = 30

// compareOnce returns the comparison with a member, and begins it if there is none.
func (m *Maps) compareOnce(id swim.ID, theirs replica.Identity) *comparison {
	all := &m.comparisons
	all.mu.Lock()
	defer all.mu.Unlock()
	if c := all.of[id]; c != nil && c.theirs == theirs {
		return c
	}
	if all.of == nil {
		all.of = make(map[swim.ID]*comparison)
	}
	c := &comparison{theirs: theirs, done: make(chan struct{})}
	all.of[id] = c
	m.cluster.Go(func(ctx context.Context) {
		began := time.Now()
		c.err = m.compareEntries(ctx, id, theirs)
		close(c.done)
		pause := m.cfg.Period
		if c.err == nil { // A long comparison is repeated more rarely.
			pause = comparisonPeriods * max(pause, time.Since(began))
		}
		_ = sleep(ctx, pause, nil) // It is forgotten either way.
		all.forget(id, c)
	})
	return c
}

// compareEntries asks a member for its entries of our keys, and tells the store what they show.
func (m *Maps) compareEntries(ctx context.Context, id swim.ID, theirs replica.Identity) error {
	var search *replica.ConflictSearch
	m.With(func(s *replica.Store) { search = s.NewConflictSearch(theirs) })
	for question := search.Next(); question != nil; question = search.Next() {
		r, err := m.transmitUnsigned(ctx, id, question)
		if err != nil {
			return err
		}
		m.With(func(*replica.Store) { err = search.Handle(r.Body) })
		if err != nil {
			return err
		}
	}
	isSeed := m.cfg.IsSeed(id)
	m.With(func(s *replica.Store) {
		switch {
		case search.ShowsOneCluster(isSeed):
			s.Recognize(m.cfg.Now(), theirs)
		case s.MayHaveMoved():
			s.ConfirmMove(m.cfg.Now())
			if search.Conflict() != nil && isSeed {
				s.NoteRival(m.cfg.Now())
			}
		}
	})
	return nil
}
