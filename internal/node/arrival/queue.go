// Package arrival queues the notifications of the core until the node can publish them. Only the
// loop uses a queue.
package arrival

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

const (
	// longestArrival is the longest time that a new member is held back. On a long path, tags that
	// need a stream or a second request take more than a second.
	longestArrival = 3 * time.Second
	// hurriedArrival replaces longestArrival after a call of [Queue.Hurry].
	hurriedArrival = time.Second
)

// A Queue holds back the notifications of new identities until their name and tags are known. A
// hash ring or a load balancer cannot use a member without them.
type Queue struct {
	held   map[swim.Addr]*arrival
	due    swim.Instant // no arrival expires before
	active bool         // NotifyActive waits for the first member
	ready  []swim.Notification[swim.ID]
}

// An arrival has those fields of a notification that NotifyUp and NotifyRename use.
type arrival struct {
	kind   swim.NotificationKind
	member swim.Member[swim.ID]
	old    swim.ID
	since  swim.Instant
	until  swim.Instant
}

// Add queues a notification from the protocol core. incomplete says that the member's metadata has
// not arrived yet.
func (a *Queue) Add(note swim.Notification[swim.ID], incomplete bool, now swim.Instant) {
	at := note.Member.ID.Addr()
	if note.Kind == swim.NotifyUpdated && a.Holds(at) {
		return
	}
	a.Release(at) // notifications about a member stay in order
	switch {
	case incomplete && (note.Kind == swim.NotifyUp || note.Kind == swim.NotifyRename):
		until := now.Add(longestArrival)
		if a.held == nil {
			a.held, a.due = make(map[swim.Addr]*arrival), until
		}
		a.held[at] = &arrival{kind: note.Kind, member: note.Member, old: note.Old, since: now, until: until}
	case note.Kind == swim.NotifyActive && len(a.held) > 0:
		a.active = true
	default:
		a.pass(note)
	}
}

func (a *Queue) pass(note swim.Notification[swim.ID]) {
	if a.ready == nil {
		a.ready = Notifications.Get()
	}
	a.ready = append(a.ready, note)
}

// Holds reports whether the member at an address is held back.
func (a *Queue) Holds(at swim.Addr) bool {
	_, ok := a.held[at]
	return ok
}

// Hurry shortens the wait for the member at an address, if one is held back. It releases the member
// if the shorter time has already passed.
func (a *Queue) Hurry(at swim.Addr, now swim.Instant) {
	h := a.held[at]
	if h == nil {
		return
	}
	h.until = h.since.Add(hurriedArrival)
	a.due = min(a.due, h.until)
	if h.until <= now {
		a.Release(at)
	}
}

// HasReady reports whether some notifications wait only for a call of Take.
func (a *Queue) HasReady() bool { return len(a.ready) > 0 }

// Release stops holding back the notification about the member at an address, if one is held.
func (a *Queue) Release(at swim.Addr) {
	h := a.held[at]
	if h == nil {
		return
	}
	a.pass(swim.Notification[swim.ID]{Kind: h.kind, Member: h.member, Old: h.old})
	if a.active {
		a.pass(swim.Notification[swim.ID]{Kind: swim.NotifyActive})
		a.active = false
	}
	if delete(a.held, at); len(a.held) == 0 {
		a.held, a.due = nil, loop.Never
	}
}

// Take returns the notifications that are ready.
func (a *Queue) Take(now swim.Instant) (ready []swim.Notification[swim.ID]) {
	if a.due <= now {
		a.due = loop.Never
		for at, h := range a.held {
			if h.until <= now {
				a.Release(at)
			} else {
				a.due = min(a.due, h.until)
			}
		}
	}
	ready, a.ready = a.ready, nil
	return ready
}

// Check verifies that nothing waits for ever.
func (a *Queue) Check() error {
	for at, h := range a.held {
		if h.until < a.due {
			return loop.Violation("the arrival of %v expires at %v, before the timer at %v", at, h.until, a.due)
		}
	}
	if a.active && len(a.held) == 0 {
		return loop.Violation("NotifyActive waits, and no member is held back")
	}
	return nil
}

// Due returns when the next member is released without its metadata.
func (a *Queue) Due() swim.Instant { return a.due }

// Len returns how many members are held back.
func (a *Queue) Len() int { return len(a.held) }

// Held returns the members that are held back.
func (a *Queue) Held() (members []swim.Member[swim.ID]) {
	for _, h := range a.held {
		members = append(members, h.member)
	}
	return members
}
