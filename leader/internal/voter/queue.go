package voter

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// answerTime is how long a free lease is kept for a waiter that does not react to its notice. With
// a tick and a round trip, a waiter that has died costs less than a second.
const answerTime = 750 * time.Millisecond

// A queue orders the contenders for each lease by how long they have waited (rule G19). It only
// delays grants, which is safe at any moment, so it needs no entry in the log.
type queue struct {
	byLease  map[string][]*waiter // Each list begins with the longest wait.
	byClaim  map[claim]*waiter
	prunedAt time.Time
}

type waiter struct {
	claim
	member string
	since  time.Time // The wait began then.
	asked  time.Time // The latest request arrived then.
	called time.Time // The first notice after that request was sent then. It may be zero.
}

func newQueue() *queue {
	return &queue{byLease: map[string][]*waiter{}, byClaim: map[claim]*waiter{}}
}

// since returns when the sender of a request began to wait.
func (q *queue) since(r wire.Request) time.Time {
	if w := q.byClaim[claim{r.Lease, r.Holder}]; w != nil {
		return w.since
	}
	return time.Now().Add(-max(r.Waited, 0))
}

// add records that the sender of a request is still waiting.
func (q *queue) add(r wire.Request) {
	c := claim{r.Lease, r.Holder}
	w := q.byClaim[c]
	if w == nil {
		if len(q.byClaim) >= wire.MaxWatchers {
			return
		}
		w = &waiter{claim: c, since: q.since(r)}
		q.insert(w)
	}
	w.member = r.Member
	w.asked = time.Now()
	w.called = time.Time{}
}

func (q *queue) insert(w *waiter) {
	waiters := q.byLease[w.lease]
	place := len(waiters)
	for place > 0 && waiters[place-1].since.After(w.since) {
		place--
	}
	q.byLease[w.lease] = slices.Insert(waiters, place, w)
	q.byClaim[w.claim] = w
}

func (q *queue) remove(c claim) {
	if gone := q.byClaim[c]; gone != nil {
		q.removeFunc(c.lease, func(w *waiter) bool { return w == gone })
	}
}

func (q *queue) removeFunc(lease string, isGone func(*waiter) bool) {
	q.byLease[lease] = slices.DeleteFunc(q.byLease[lease], func(w *waiter) bool {
		if !isGone(w) {
			return false
		}
		delete(q.byClaim, w.claim)
		return true
	})
	if len(q.byLease[lease]) == 0 {
		delete(q.byLease, lease)
	}
}

// first returns the waiter whose turn it is, or nil. One that has not reacted to a notice in time
// is passed over, but has its place again as soon as it asks.
func (q *queue) first(lease string) *waiter {
	for _, w := range q.byLease[lease] {
		if w.called.IsZero() || time.Since(w.called) < answerTime {
			return w
		}
	}
	return nil
}

// ahead returns a waiter that goes before the sender of a request, or nil.
func (q *queue) ahead(r wire.Request) *waiter {
	first := q.first(r.Lease)
	if first == nil || first.holder == r.Holder || first.since.After(q.since(r)) {
		return nil
	}
	return first
}

// call starts the time in which the waiters for a lease must ask again. It runs for all at once, so
// that several dead waiters cost no more than one.
func (q *queue) call(lease string) {
	for _, w := range q.byLease[lease] {
		if w.called.IsZero() {
			w.called = time.Now()
		}
	}
}

// awaitsAnswer reports whether the first waiter for a lease has been called, and may still ask.
func (q *queue) awaitsAnswer(lease string) bool {
	first := q.first(lease)
	return first != nil && !first.called.IsZero()
}

// prune forgets the waiters that have stopped asking.
func (q *queue) prune() {
	if time.Since(q.prunedAt) < time.Second {
		return
	}
	q.prunedAt = time.Now()
	for lease := range q.byLease {
		q.removeFunc(lease, func(w *waiter) bool { return time.Since(w.asked) > wire.WaitGap })
	}
}
