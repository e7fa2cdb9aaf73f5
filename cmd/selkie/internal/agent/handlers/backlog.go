package handlers

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/api/server"
)

// This file decides when a command runs again for the events that it has failed for.

// A runResult says how a run of the command has ended.
type runResult uint8

const (
	runSucceeded runResult = iota
	runFailed
	runKilled // The command has used up its time, so a repeat would only add to its work.
)

const (
	firstRetryPause   = time.Second
	longestRetryPause = time.Minute
	retryTime         = 10 * time.Minute // This long after its first failure, a run is given up.
	maxFailedEvents   = 256
)

// A schedule has the times of the retries of one run. The zero value is that of a first run.
type schedule struct {
	pause time.Duration
	due   time.Time // It is zero if no retry is planned.
	end   time.Time
}

// plan plans the retry after a failure, and reports false if there is none.
func (s *schedule) plan(now time.Time, result runResult) bool {
	if s.end.IsZero() {
		s.end = now.Add(retryTime)
	}
	s.pause = min(max(2*s.pause, firstRetryPause), longestRetryPause)
	s.due = now.Add(s.pause)
	if result == runKilled || s.due.After(s.end) {
		s.due = time.Time{}
	}
	return !s.due.IsZero()
}

// A memberEvent is an event about a member, with the state of its retries.
type memberEvent struct {
	server.Event
	schedule
	// isOvertaken says that the command has had a later snapshot, which the event may contradict.
	isOvertaken bool
}

// A backlog is what a command has missed by failing.
type backlog struct {
	takesSnapshots bool
	failed         []*memberEvent // These are in the order of their first runs.
	// lacksSnapshot says that only a snapshot can make the command's view right again.
	lacksSnapshot bool
	snapshot      schedule
}

func (b *backlog) hasCaughtUp() bool { return len(b.failed) == 0 && !b.lacksSnapshot }

// isSameMember reports whether two events must stay in order. A member that is replaced keeps its
// name.
func isSameMember(a, b server.Event) bool {
	return a.Addr == b.Addr || (a.Name != "" && a.Name == b.Name)
}

// oldestOf returns the first failed event about the member of an event, or nil.
func (b *backlog) oldestOf(other server.Event) *memberEvent {
	i := slices.IndexFunc(b.failed, func(e *memberEvent) bool { return isSameMember(e.Event, other) })
	if i < 0 {
		return nil
	}
	return b.failed[i]
}

// isFollowed reports whether another failed event about its member comes after one.
func (b *backlog) isFollowed(e *memberEvent) bool {
	later := b.failed[slices.Index(b.failed, e)+1:]
	return slices.ContainsFunc(later, func(other *memberEvent) bool { return isSameMember(e.Event, other.Event) })
}

// next returns the event whose retry is due first, or nil. It is the oldest of its member.
func (b *backlog) next() (first *memberEvent) {
	for _, e := range b.failed {
		if (first == nil || e.due.Before(first.due)) && b.oldestOf(e.Event) == e {
			first = e
		}
	}
	return first
}

// nextDue returns when an event or a snapshot is to be retried, or zero.
func (b *backlog) nextDue() time.Time {
	e := b.next()
	if e == nil || (!b.snapshot.due.IsZero() && b.snapshot.due.Before(e.due)) {
		return b.snapshot.due
	}
	return e.due
}

// noteEvent takes the result of the first run for an event, or of a retry.
func (b *backlog) noteEvent(now time.Time, e *memberEvent, result runResult) {
	isRetry := slices.Contains(b.failed, e)
	switch {
	case result == runSucceeded && isRetry:
		b.remove(e)
		if e.isOvertaken {
			b.needSnapshot(now)
		}
	case result == runSucceeded:
		for older := b.oldestOf(e.Event); older != nil; older = b.oldestOf(e.Event) {
			b.giveUp(now, older) // It must not follow the later event.
		}
		if b.lacksSnapshot {
			b.needSnapshot(now)
		}
	case !e.plan(now, result):
		b.giveUp(now, e)
	case !isRetry:
		b.failed = append(b.failed, e)
	}
	if len(b.failed) > maxFailedEvents {
		b.giveUp(now, b.failed[0])
	}
}

func (b *backlog) remove(e *memberEvent) {
	b.failed = slices.DeleteFunc(b.failed, func(other *memberEvent) bool { return other == e })
}

func (b *backlog) giveUp(now time.Time, e *memberEvent) {
	b.remove(e)
	if !b.lacksSnapshot {
		b.needSnapshot(now)
	}
}

func (b *backlog) needSnapshot(now time.Time) {
	b.lacksSnapshot = b.takesSnapshots
	if b.lacksSnapshot && b.snapshot.due.IsZero() {
		b.snapshot.due = now
	}
}

// claimSnapshot reports whether a snapshot is due, and then expects its result.
func (b *backlog) claimSnapshot(now time.Time) bool {
	if b.snapshot.due.IsZero() || b.snapshot.due.After(now) {
		return false
	}
	b.snapshot.due = time.Time{}
	return true
}

// noteSnapshot takes the result of a run for a snapshot.
func (b *backlog) noteSnapshot(now time.Time, result runResult) {
	b.lacksSnapshot = result != runSucceeded
	if b.lacksSnapshot {
		b.snapshot.plan(now, result)
		return
	}
	b.snapshot = schedule{}
	for _, e := range b.failed {
		e.isOvertaken = true
	}
}
