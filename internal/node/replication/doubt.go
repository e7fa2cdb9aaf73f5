package replication

import (
	"context"
	"errors"
	"sync"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file keeps saved maps that may be of another cluster apart from each member, until an
// inquiry has judged that member's copy (rules K1 to K3).

var errInDoubt = errors.New("the saved maps of this member may be of another cluster")

// inquiries has the state of the inquiries with other members.
type inquiries struct {
	passed  sync.Map // The keys are the members whose latest inquiry found nothing foreign.
	running sync.Map // The keys are the members whose questions have begun a running inquiry.
}

// inquire returns nil once our entries may mix with a member's. It first drops those of another
// cluster.
func (m *Maps) inquire(ctx context.Context, with swim.ID) error {
	if !m.Status().isDoubted {
		return nil
	}
	var q *replica.Inquiry
	m.With(func(s *replica.Store) {
		if s.IsDoubted() {
			q = s.NewInquiry(m.cfg.WriterOf(with), m.cfg.HasMoved())
		}
	})
	if q == nil {
		return nil
	}
	for question := q.Next(); question != nil; question = q.Next() {
		answer, _, err := m.call(ctx, with, question)
		if err != nil {
			return err
		}
		m.With(func(*replica.Store) { err = q.Handle(answer) })
		if err != nil {
			return err
		}
	}
	m.With(func(s *replica.Store) {
		if q.IsForeign() {
			m.cfg.Foreign(s)
			s.DropDoubted(m.cfg.Now())
			m.cfg.DoubtEnded()
		}
	})
	m.inquiries.passed.Store(with, true)
	return nil
}

// admit returns nil once a question of a member may reach the store. Each repair needs an inquiry
// of its own, because the member may have been in doubt too, and have joined a cluster since. If
// that takes longer than a round trip, the member has to ask again.
func (m *Maps) admit(from swim.ID, question []byte) error {
	if m.isAdmitted(from) && !replica.IsHello(question) {
		return nil
	}
	if _, isRunning := m.inquiries.running.LoadOrStore(from, true); isRunning {
		return errInDoubt
	}
	m.inquiries.passed.Delete(from)
	done := make(chan struct{})
	m.cluster.Go(func(ctx context.Context) {
		defer close(done)
		defer m.inquiries.running.Delete(from)
		_ = m.inquire(ctx, from) // After an error, the member is not admitted.
	})
	_ = sleep(context.Background(), m.cfg.RoundTrip, done)
	if !m.isAdmitted(from) {
		return errInDoubt
	}
	return nil
}

func (m *Maps) isAdmitted(id swim.ID) bool {
	_, hasPassed := m.inquiries.passed.Load(id)
	return hasPassed || !m.Status().isDoubted
}
