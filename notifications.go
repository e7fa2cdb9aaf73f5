package selkie

import (
	"time"

	"github.com/selkie-go/selkie/internal/lineage"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

// This file applies the notifications of the core to a draft of the view, and makes their events.

func hasCause(note swim.Notification[ID]) bool {
	return note.Kind == swim.NotifyDown || note.Kind == swim.NotifySuspect || note.Kind == swim.NotifyGone
}

func memberOf(m swim.Member[ID], since time.Time) Member {
	return Member{ID: m.ID, Incarnation: uint64(m.Incarnation), State: m.State, Since: since}
}

// foundMember is memberOf for a record that the core has not announced, and whose state therefore
// has an unknown age.
func foundMember(m swim.Member[ID], now time.Time) Member {
	found := memberOf(m, now)
	found.BeganEarlier = !m.Active()
	return found
}

// markEarlier notes that a listed member may have entered its state long ago, and returns its
// record.
func (d *draft) markEarlier(m Member) Member {
	if listed, _ := d.find(m.ID.Addr()); listed != m {
		return m
	}
	m.BeganEarlier = true
	return d.overwrite(m)
}

// apply applies a notification to the view, and returns its event.
func (d *draft) apply(note swim.Notification[ID], known metadata.Encoded, now time.Time, clock swim.Instant) Event {
	e := Event{Time: now, Kind: kindOf(note), Member: d.self, Old: note.Old}
	switch note.Kind {
	case swim.NotifyRejoin:
		d.rejoins++
		return e
	case swim.NotifyActive, swim.NotifyIdle, swim.NotifyDefunct, swim.NotifyConflict:
		return e
	}
	e.Member = memberOf(note.Member, now)
	e.Member.metadata = known
	if hasCause(note) {
		e.Member.Cause = causeOf(note, now, clock)
	}
	at := note.Member.ID.Addr()
	if at == d.self.ID.Addr() { // we have taken its address
		d.changed = append(d.changed, at)
		return e
	}
	e.Member = d.set(e.Member)
	return e
}

// confirm adds the second accuser to the cause of a suspect, so that callers can avoid its
// services. A suspect without services stays as it is, because an event would only make work for
// the watchers on a network that is already bad.
func (d *draft) confirm(note swim.Notification[ID]) {
	m, _ := d.find(note.Member.ID.Addr())
	if m.ID != note.Member.ID || m.State != Suspect || m.Cause == nil {
		return
	}
	for range m.Services() {
		cause := *m.Cause
		cause.Accuser, cause.Others, cause.Confirmed = note.Cause.Accuser, note.Cause.Others, int(note.Cause.Confirmed)
		m.Cause = &cause
		d.set(m)
		return
	}
}

// complete adds an event for each change that has none yet, so that the events always add up to the
// members.
func (d *draft) complete(before *view, events []Event, now time.Time) []Event {
	if len(d.changed) == 0 {
		return events
	}
	latest := make(map[swim.Addr]int, len(d.changed)) // the place of the last event about each
	for i := range events {
		latest[events[i].Member.ID.Addr()] = i
	}
	for _, at := range d.changed {
		var last Member
		if i, ok := latest[at]; !ok {
			last, _ = before.find(at)
		} else if events[i].Kind != EventForgotten {
			last = events[i].Member
		}
		m, _ := d.find(at)
		if m == last {
			continue
		}
		e := Event{Time: now, Kind: EventUpdated, Member: m}
		if m == (Member{}) {
			e.Kind, e.Member = EventForgotten, last
		}
		latest[at] = len(events)
		events = append(events, e)
	}
	return events
}

// eventKinds has the event for each notification.
var eventKinds = map[swim.NotificationKind]EventKind{
	swim.NotifyUp:       EventUp,
	swim.NotifyDown:     EventDown,
	swim.NotifyRename:   EventRestarted,
	swim.NotifySuspect:  EventSuspect,
	swim.NotifyGone:     EventSuspect,
	swim.NotifyRefuted:  EventRefuted,
	swim.NotifyUpdated:  EventUpdated,
	swim.NotifyActive:   EventActive,
	swim.NotifyIdle:     EventIdle,
	swim.NotifyDefunct:  EventDefunct,
	swim.NotifyRejoin:   EventRejoined,
	swim.NotifyConflict: EventConflict,
}

func kindOf(note swim.Notification[swim.ID]) EventKind {
	if note.Kind == swim.NotifyDown && note.Member.State == Left {
		return EventLeft
	}
	if note.Kind == swim.NotifyRename && lineage.IsSameProcess(note.Old.Generation(), note.Member.ID.Generation()) {
		return EventUpdated
	}
	return eventKinds[note.Kind]
}

func causeOf(note swim.Notification[ID], now time.Time, clock swim.Instant) *Cause {
	return &Cause{
		State:     note.Member.State,
		Proof:     note.Cause.Proof,
		Accuser:   note.Cause.Accuser,
		Others:    note.Cause.Others,
		Confirmed: int(note.Cause.Confirmed),
		Gossiped:  note.Cause.Gossiped,
		LastHeard: timeOf(note.Cause.LastHeard, now, clock),
	}
}

// timeOf converts an instant of the core, given the current time of both clocks. Zero stays zero.
func timeOf(at swim.Instant, now time.Time, clock swim.Instant) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return now.Add(at.Sub(clock))
}

// A FailedProbe says over which paths this node probed a member without an answer.
type FailedProbe struct {
	Time    time.Time // of its end
	Helpers int       // members that were asked to probe, too
	Nacks   int       // helpers that reported no answer
	Stream  bool      // the ping was also tried over a stream
}
