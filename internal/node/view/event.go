package view

import (
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// An Event is a change of the cluster as this node sees it. The root package converts it to
// selkie.Event, which documents the fields.
type Event struct {
	Time     time.Time
	Kind     EventKind
	Member   Member
	Old      swim.ID
	Snapshot *View // Only an EventSnapshot has a view.
}

// An EventKind says what an [Event] is about.
type EventKind uint8

// These are the kinds of events. They have the values of the public constants, which document them.
const (
	EventSnapshot EventKind = iota
	EventUp
	EventDown
	EventLeft
	EventRestarted
	EventSuspect
	EventRefuted
	EventUpdated
	EventForgotten
	EventActive
	EventIdle
	EventDefunct
	EventRejoined
	EventConflict
	numEventKinds
)

var eventNames = [numEventKinds]string{
	"snapshot", "up", "down", "left", "restarted", "suspect", "refuted", "updated", "forgotten",
	"active", "idle", "defunct", "rejoined", "conflict",
}

// String returns the kind in one lower-case word.
func (k EventKind) String() string {
	if k < numEventKinds {
		return eventNames[k]
	}
	return fmt.Sprintf("EventKind(%d)", uint8(k))
}

// EventKindNamed returns the kind for which String returns name.
func EventKindNamed(name string) (kind EventKind, ok bool) {
	i := slices.Index(eventNames[:], name)
	return EventKind(i), i >= 0
}
