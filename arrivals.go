package selkie

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// longestArrival is the longest time that a new member is held back.
const longestArrival = time.Second

// arrivals holds back the notifications of new identities until their name and tags are known. A hash
// ring or a load balancer cannot use a member without them.
type arrivals struct {
	held   map[swim.Addr]*arrival
	due    swim.Instant // no arrival expires before
	active bool         // NotifyActive waits for the first member
	ready  []swim.Notification[ID]
}

// An arrival has those fields of a notification that NotifyUp and NotifyRename use.
type arrival struct {
	kind   swim.NotificationKind
	member swim.Member[ID]
	old    ID
	until  swim.Instant
}

// add takes the next notification of the core. It is incomplete if the metadata of its member is
// missing.
func (a *arrivals) add(note swim.Notification[ID], incomplete bool, now swim.Instant) {
	at := note.Member.ID.Addr()
	if note.Kind == swim.NotifyUpdated && a.holds(at) {
		return
	}
	a.release(at) // notifications about a member stay in order
	switch {
	case incomplete && (note.Kind == swim.NotifyUp || note.Kind == swim.NotifyRename):
		until := now.Add(longestArrival)
		if a.held == nil {
			a.held, a.due = make(map[swim.Addr]*arrival), until
		}
		a.held[at] = &arrival{note.Kind, note.Member, note.Old, until}
	case note.Kind == swim.NotifyActive && len(a.held) > 0:
		a.active = true
	default:
		a.pass(note)
	}
}

// pass makes a notification ready.
func (a *arrivals) pass(note swim.Notification[ID]) {
	if a.ready == nil {
		a.ready = spareNotes.get()
	}
	a.ready = append(a.ready, note)
}

// holds reports whether the member at an address is held back.
func (a *arrivals) holds(at swim.Addr) bool {
	_, ok := a.held[at]
	return ok
}

// hasReady reports whether some notifications wait only for a call of take.
func (a *arrivals) hasReady() bool { return len(a.ready) > 0 }

// release ends the wait for the member at an address, if there is one.
func (a *arrivals) release(at swim.Addr) {
	h := a.held[at]
	if h == nil {
		return
	}
	a.pass(swim.Notification[ID]{Kind: h.kind, Member: h.member, Old: h.old})
	if a.active {
		a.pass(swim.Notification[ID]{Kind: swim.NotifyActive})
		a.active = false
	}
	if delete(a.held, at); len(a.held) == 0 {
		a.held, a.due = nil, loop.Never
	}
}

// take returns the notifications that are ready.
func (a *arrivals) take(now swim.Instant) (ready []swim.Notification[ID]) {
	if a.due <= now {
		a.due = loop.Never
		for at, h := range a.held {
			if h.until <= now {
				a.release(at)
			} else {
				a.due = min(a.due, h.until)
			}
		}
	}
	ready, a.ready = a.ready, nil
	return ready
}

// check verifies that nothing waits for ever.
func (a *arrivals) check() error {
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
