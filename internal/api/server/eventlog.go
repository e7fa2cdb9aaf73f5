package server

import (
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/lineage"
)

// Limits of the events that are kept for clients that reconnect. They apply to changes and to
// details.
const (
	maxEvents     = 1024
	maxEventBytes = 8 << 20 // the largest message fits, as JSON that escapes each byte
)

// An EventLog keeps the latest events of a node, with numbers, and the members that follow from
// them. One goroutine watches the node for all clients, and never waits for them.
type EventLog struct {
	process string        // makes event ids unique among processes
	begun   chan struct{} // closed after the first snapshot
	ended   chan struct{} // closed after the last event

	History  explain.History
	activity explain.Activity

	mu        sync.Mutex
	kept      Queues
	next      uint64 // number that the next event gets
	more      chan struct{}
	members   map[string]selkie.Member // by address; their tags take no memory of their own
	listeners []func(Event)
}

// An Event is an event in the log. It does not change.
type Event struct {
	number           uint64
	Kind, Addr, Name string
	Data             []byte // Data is the event in JSON.
}

// NewEventLog returns an empty log.
func NewEventLog() *EventLog {
	return &EventLog{
		kept:    NewQueues(maxEvents, maxEvents, maxEventBytes),
		next:    1,
		process: rand.Text()[:12],
		begun:   make(chan struct{}),
		ended:   make(chan struct{}),
		members: make(map[string]selkie.Member),
	}
}

// Listen calls f for every event from now on. f must not block.
func (l *EventLog) Listen(f func(Event)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listeners = append(l.listeners, f)
}

// Follow logs the events of a node until the node is closed.
func (l *EventLog) Follow(node *selkie.Node, log *slog.Logger) {
	defer close(l.ended)
	first := true
	for e := range node.Watch(context.Background()) {
		switch {
		case e.Kind != selkie.EventSnapshot:
			l.note(e)
		case first:
			l.begin(e.Members)
			close(l.begun)
			first = false
		default: // events were lost
			log.Info("too many events at once: logged the changes instead", "changes", l.catchUp(e))
		}
	}
}

// Await waits until Follow has the first snapshot, or has ended.
func (l *EventLog) Await() {
	select {
	case <-l.begun:
	case <-l.ended:
	}
}

// Ended returns a channel that is closed after the last event.
func (l *EventLog) Ended() <-chan struct{} { return l.ended }

func (l *EventLog) hasEnded() bool { return chans.IsClosed(l.ended) }

// begin sets the members of the first snapshot.
func (l *EventLog) begin(members []selkie.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range members {
		l.members[m.Addr().String()] = m
		l.History.Note(time.Now(), describe.Explained(m), 0)
		l.noteActivity(time.Now(), m)
	}
}

func (l *EventLog) noteActivity(now time.Time, m selkie.Member) {
	l.activity.Note(now, withOffers(m, describe.Services(slices.Values([]selkie.Member{m}), nil)))
}

// catchUp logs the changes between the known members and a snapshot, and returns their number. So no
// death is missed when events were lost.
func (l *EventLog) catchUp(snapshot selkie.Event) (changes int) {
	l.mu.Lock()
	gone := maps.Clone(l.members)
	l.mu.Unlock()
	for _, m := range snapshot.Members {
		at := m.Addr().String()
		before := gone[at]
		delete(gone, at)
		if m.Self {
			l.noteActivity(snapshot.Time, m)
		}
		if m.Self || before == m {
			continue
		}
		l.note(selkie.Event{Time: snapshot.Time, Member: m, Kind: changeFrom(before, m)})
		changes++
	}
	for _, m := range gone {
		l.note(selkie.Event{Time: snapshot.Time, Member: m, Kind: selkie.EventForgotten})
		changes++
	}
	return changes
}

// changeFrom returns the kind of event that turns one record into the next.
func changeFrom(before, now selkie.Member) selkie.EventKind {
	known := before.ID != selkie.ID{}
	switch {
	case now.State.Active() && !(known && before.State.Active()):
		return selkie.EventUp
	case now.State.Active() && !lineage.IsSameProcess(before.ID.Generation(), now.ID.Generation()):
		return selkie.EventRestarted
	case now.State == selkie.Down && before.State != selkie.Down:
		return selkie.EventDown
	case now.State == selkie.Left && before.State != selkie.Left:
		return selkie.EventLeft
	}
	return selkie.EventUpdated
}

// note logs an event about a member.
func (l *EventLog) note(e selkie.Event) {
	record(&l.History, e)
	m := describe.Ref(e.Member)
	if e.Kind == selkie.EventForgotten {
		l.activity.Note(e.Time, explain.Member{Addr: m.Addr})
	} else {
		l.noteActivity(e.Time, e.Member)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !e.Member.Self {
		l.members[m.Addr] = e.Member
	}
	if e.Kind == selkie.EventForgotten {
		delete(l.members, m.Addr)
	}
	l.append(e.Kind.String(), m, e)
}

// Deliver logs a payload of another member.
func (l *EventLog) Deliver(kind string, from selkie.ID, payload []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m, ok := l.members[from.Addr().String()]
	if !ok {
		m.ID = from
	}
	about := describe.Ref(m)
	head := struct {
		Time time.Time `json:"time"`
		Kind string    `json:"kind"`
	}{time.Now(), kind}
	tail := struct {
		From        string  `json:"from"`
		Payload     []byte  `json:"payload,omitempty"`
		PayloadText *string `json:"payload_text,omitempty"`
	}{about.Addr, payload, describe.Text(payload)}
	event, err := api.Merge(head, m, tail)
	if err != nil {
		panic(err) // it has only fields that can be written
	}
	l.append(kind, about, event)
}

// append adds an event and passes it to the listeners. The mutex is held.
func (l *EventLog) append(kind string, about client.MemberRef, event any) {
	data, err := escape.Marshal(event)
	if err != nil {
		panic(err) // it has only fields that can be written
	}
	name := strings.Clone(about.Name) // A substring would keep all of the member's tags in memory.
	e := Event{number: l.next, Kind: kind, Addr: about.Addr, Name: name, Data: data}
	l.next++
	l.kept.Add(e)
	for _, listener := range l.listeners {
		listener(e)
	}
	l.wake()
}

// wake wakes the clients that wait for events. The mutex is held.
func (l *EventLog) wake() {
	if l.more != nil {
		close(l.more)
		l.more = nil
	}
}

// after returns the kept events from a number on, and a channel that is closed when there are more.
// complete is false if some were dropped.
func (l *EventLog) after(number uint64) (events []Event, more <-chan struct{}, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	events, complete = l.kept.since(number)
	if l.more == nil {
		l.more = make(chan struct{})
	}
	return events, l.more, complete
}

// snapshot returns an event with all members, and the number of the next event.
func (l *EventLog) snapshot(node *selkie.Node) (selkie.Event, uint64) {
	self := node.Self()
	l.mu.Lock()
	defer l.mu.Unlock()
	members := []selkie.Member{self}
	for _, m := range l.members {
		if !m.Self {
			members = append(members, m)
		}
	}
	slices.SortFunc(members[1:], func(a, b selkie.Member) int { return a.Addr().Compare(b.Addr()) })
	return selkie.Event{Time: time.Now(), Kind: selkie.EventSnapshot, Member: self, Members: members}, l.next
}

// hasAll reports whether the log lists all the given members, and agrees on which of them are active.
func (l *EventLog) hasAll(members iter.Seq[selkie.Member]) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for m := range members {
		logged, ok := l.members[m.Addr().String()]
		if !m.Self && (!ok || logged.State.Active() != m.State.Active()) {
			return false
		}
	}
	return true
}

// id returns the id of the event before a number.
func (l *EventLog) id(number uint64) string { return fmt.Sprintf("%s-%d", l.process, number) }

// resume returns the number of the event after the one with an id. It is not ok if the id is not of
// this process.
func (l *EventLog) resume(id string) (number uint64, ok bool) {
	process, digits, found := strings.Cut(id, "-")
	number, err := strconv.ParseUint(digits, 10, 64)
	l.mu.Lock()
	defer l.mu.Unlock()
	return number, found && err == nil && process == l.process && number > 0 && number <= l.next
}

// record adds an event to a history.
func record(h *explain.History, e selkie.Event) {
	switch e.Kind {
	case selkie.EventForgotten:
		h.Forget(e.Member.Addr().String())
	case selkie.EventRestarted, selkie.EventUpdated:
		h.Note(e.Time, describe.Explained(e.Member), e.Old.Generation())
	default:
		h.Note(e.Time, describe.Explained(e.Member), 0)
	}
}
