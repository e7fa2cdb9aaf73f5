package publisher

import (
	"time"

	"github.com/selkie-go/selkie/internal/lineage"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// This file applies the notifications of the core to a draft of the view, and makes their events.

// A draft adds the steps of the publisher to a view that is being made.
type draft struct{ *view.Draft }

func hasCause(note swim.Notification[swim.ID]) bool {
	return note.Kind == swim.NotifyDown || note.Kind == swim.NotifySuspect || note.Kind == swim.NotifyGone
}

func memberOf(m swim.Member[swim.ID], since time.Time) view.Member {
	return view.Member{ID: m.ID, Incarnation: uint64(m.Incarnation), State: m.State, Since: since}
}

// foundMember is memberOf for a record that the core has not announced, and whose state therefore
// has an unknown age.
func foundMember(m swim.Member[swim.ID], now time.Time) view.Member {
	found := memberOf(m, now)
	found.BeganEarlier = !m.Active()
	return found
}

// markEarlier notes that a listed member may have entered its state long ago, and returns its
// record.
func (d draft) markEarlier(m view.Member) view.Member {
	if listed, _ := d.Find(m.ID.Addr()); listed != m {
		return m
	}
	m.BeganEarlier = true
	return d.Overwrite(m)
}

// apply applies a notification to the view, and returns its event.
func (d draft) apply(note swim.Notification[swim.ID], known metadata.Encoded, now time.Time, clock swim.Instant) view.Event {
	e := view.Event{Time: now, Kind: kindOf(note), Member: d.Self(), Old: note.Old}
	switch note.Kind {
	case swim.NotifyRejoin:
		d.CountRejoin()
		return e
	case swim.NotifyActive, swim.NotifyIdle, swim.NotifyDefunct, swim.NotifyConflict:
		return e
	}
	e.Member = memberOf(note.Member, now)
	e.Member.Metadata = known
	if hasCause(note) {
		e.Member.Cause = causeOf(note, now, clock)
	}
	at := note.Member.ID.Addr()
	if at == d.Self().ID.Addr() { // we have taken its address
		d.MarkChanged(at)
		return e
	}
	e.Member = d.Set(e.Member)
	return e
}

// confirm adds the second accuser to the cause of a suspect, so that callers can avoid its
// services. A suspect without services stays as it is, because an event would only make work for
// the watchers on a network that is already bad.
func (p *Publisher) confirm(d draft, note swim.Notification[swim.ID]) {
	m, _ := d.Find(note.Member.ID.Addr())
	if m.ID != note.Member.ID || m.State != swim.Suspect || m.Cause == nil {
		return
	}
	for range m.Services() {
		cause := *m.Cause
		cause.Accuser, cause.Others, cause.Confirmed = note.Cause.Accuser, note.Cause.Others, int(note.Cause.Confirmed)
		m.Cause = &cause
		p.addPublic(m.Cause)
		d.Set(m)
		return
	}
}

// complete adds an event for each change that has none yet, so that the events always add up to the
// members.
func (d draft) complete(before *view.View, events []view.Event, now time.Time) []view.Event {
	if len(d.Changed()) == 0 {
		return events
	}
	latest := make(map[swim.Addr]int, len(d.Changed())) // the place of the last event about each
	for i := range events {
		latest[events[i].Member.ID.Addr()] = i
	}
	for _, at := range d.Changed() {
		var last view.Member
		if i, ok := latest[at]; !ok {
			last, _ = before.Find(at)
		} else if events[i].Kind != view.EventForgotten {
			last = events[i].Member
		}
		m, _ := d.Find(at)
		if m == last {
			continue
		}
		e := view.Event{Time: now, Kind: view.EventUpdated, Member: m}
		if m == (view.Member{}) {
			e.Kind, e.Member = view.EventForgotten, last
		}
		latest[at] = len(events)
		events = append(events, e)
	}
	return events
}

// eventKinds has the event for each notification.
var eventKinds = map[swim.NotificationKind]view.EventKind{
	swim.NotifyUp:       view.EventUp,
	swim.NotifyDown:     view.EventDown,
	swim.NotifyRename:   view.EventRestarted,
	swim.NotifySuspect:  view.EventSuspect,
	swim.NotifyGone:     view.EventSuspect,
	swim.NotifyRefuted:  view.EventRefuted,
	swim.NotifyUpdated:  view.EventUpdated,
	swim.NotifyActive:   view.EventActive,
	swim.NotifyIdle:     view.EventIdle,
	swim.NotifyDefunct:  view.EventDefunct,
	swim.NotifyRejoin:   view.EventRejoined,
	swim.NotifyConflict: view.EventConflict,
}

func kindOf(note swim.Notification[swim.ID]) view.EventKind {
	if note.Kind == swim.NotifyDown && note.Member.State == swim.Left {
		return view.EventLeft
	}
	if note.Kind == swim.NotifyRename && lineage.IsSameProcess(note.Old.Generation(), note.Member.ID.Generation()) {
		return view.EventUpdated
	}
	return eventKinds[note.Kind]
}

func causeOf(note swim.Notification[swim.ID], now time.Time, clock swim.Instant) *view.Cause {
	return &view.Cause{
		State:     note.Member.State,
		Proof:     note.Cause.Proof,
		Accuser:   note.Cause.Accuser,
		Others:    note.Cause.Others,
		Confirmed: int(note.Cause.Confirmed),
		Gossiped:  note.Cause.Gossiped,
		LastHeard: loop.TimeOf(note.Cause.LastHeard, now, clock),
	}
}
