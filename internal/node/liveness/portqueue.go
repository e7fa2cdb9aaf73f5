package liveness

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A portQueue spreads the tests of suspects' ports over time. Every member tests every process that
// is said to be gone, so when many stop together, the work of the cluster is their number times its
// size. The larger the cluster, the fewer tests a node therefore makes at once. The loop owns the
// queue.
type portQueue struct {
	waiting  []swim.ID    // The oldest entry comes first.
	usedTill swim.Instant // usedTill is when the tests so far would have ended without a head start.
}

const (
	// The interval between tests is gapPerMember times the number of active members, capped at
	// longestGap.
	gapPerMember, longestGap = 250 * time.Microsecond, 100 * time.Millisecond
	// headStart is how long before its turn a test may begin, so that the first few tests do not
	// wait.
	headStart = 500 * time.Millisecond
	// maxWaitingPorts is more than can be tested before a suspicion times out.
	maxWaitingPorts = 256
)

// add queues the test of a member, unless it is waiting already. It returns false if there is no
// room.
func (q *portQueue) add(id swim.ID) bool {
	if slices.Contains(q.waiting, id) {
		return true
	}
	if len(q.waiting) == maxWaitingPorts {
		return false
	}
	q.waiting = append(q.waiting, id)
	return true
}

// due returns when the next test may begin.
func (q *portQueue) due() swim.Instant {
	if len(q.waiting) == 0 {
		return loop.Never
	}
	return q.usedTill.Add(-headStart)
}

// take returns the members to test now, given the cluster size. It skips those that are no longer
// suspects.
func (q *portQueue) take(now swim.Instant, members int, isSuspect func(swim.ID) bool) (due []swim.ID) {
	for q.due() <= now {
		if id := q.waiting[0]; isSuspect(id) {
			due = append(due, id)
			q.usedTill = max(q.usedTill, now).Add(min(time.Duration(members)*gapPerMember, longestGap))
		}
		q.waiting = q.waiting[1:]
	}
	return due
}
