package replication

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file checks before a repair that restored entries overwrite no value of another cluster
// (rule K4).

var errUnchecked = errors.New("the restored maps of this member are not checked yet")

// checkLasts is for how long a check with a member counts. If that member joins another cluster
// meanwhile and drops the entries that we share, it refuses them for longer than this.
const checkLasts = 10 * time.Second

// checks has the state of the checks with other members.
type checks struct {
	running sync.Map // The keys are the members whose questions have begun a running check.

	mu     sync.Mutex
	passed map[swim.ID]time.Time
}

func (c *checks) pass(id swim.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.passed == nil {
		c.passed = make(map[swim.ID]time.Time)
	}
	maps.DeleteFunc(c.passed, func(_ swim.ID, at time.Time) bool { return time.Since(at) >= checkLasts })
	c.passed[id] = time.Now()
}

func (c *checks) hasPassed(id swim.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.passed[id]) < checkLasts
}

func (m *Maps) needsCheck(with swim.ID) bool {
	return m.Status().isRestored && !m.checks.hasPassed(with)
}

// check returns nil once our restored entries may mix with a member's. It first drops them if they
// would overwrite values of another cluster.
func (m *Maps) check(ctx context.Context, with swim.ID) error {
	if !m.needsCheck(with) {
		return nil
	}
	var c *replica.Check
	m.With(func(s *replica.Store) {
		if s.IsRestored() {
			c = s.NewCheck(m.cfg.WriterOf(with))
		}
	})
	if c == nil {
		return nil
	}
	for question := c.Next(); question != nil; question = c.Next() {
		answer, _, err := m.call(ctx, with, question)
		if err != nil {
			return err
		}
		m.With(func(*replica.Store) { err = c.Handle(answer) })
		if err != nil {
			return err
		}
	}
	m.With(func(s *replica.Store) {
		if c.WouldOverwrite() {
			m.cfg.Foreign(s)
			s.DropRestored(m.cfg.Now())
			m.cfg.DoubtEnded()
		}
	})
	m.checks.pass(with)
	return nil
}

// admitRepair returns nil once a member may begin a repair. If the check takes longer than a round
// trip, the member has to ask again.
func (m *Maps) admitRepair(from swim.ID) error {
	if !m.needsCheck(from) {
		return nil
	}
	if _, isRunning := m.checks.running.LoadOrStore(from, true); isRunning {
		return errUnchecked
	}
	done := make(chan struct{})
	m.cluster.Go(func(ctx context.Context) {
		defer close(done)
		defer m.checks.running.Delete(from)
		_ = m.check(ctx, from) // After an error, the member is not admitted.
	})
	_ = sleep(context.Background(), m.cfg.RoundTrip, done)
	if m.needsCheck(from) {
		return errUnchecked
	}
	return nil
}
