package server

import (
	"cmp"
	"slices"

	"github.com/selkie-go/selkie/internal/api"
)

// Queues keep the latest events. Those about members that come or go have a queue of their own, so
// that payloads and other frequent events cannot displace them.
type Queues struct {
	changes, details queue
}

// NewQueues returns queues for up to changes membership changes and details minor events. bytes
// limits each queue's size.
func NewQueues(changes, details, bytes int) Queues {
	return Queues{queue{most: changes, mostBytes: bytes}, queue{most: details, mostBytes: bytes}}
}

// Add appends an event. The oldest ones of the same queue may be dropped.
func (q *Queues) Add(e Event) {
	if api.IsDetail(e.Kind) {
		q.details.add(e)
	} else {
		q.changes.add(e)
	}
}

// Take removes and returns the oldest membership change or, if there is none, the oldest minor
// event.
func (q *Queues) Take() (e Event, ok bool) {
	for _, q := range []*queue{&q.changes, &q.details} {
		if len(q.events) > 0 {
			return q.take(), true
		}
	}
	return e, false
}

// Len returns the numbers of queued membership changes and minor events.
func (q *Queues) Len() (changes, details int) { return len(q.changes.events), len(q.details.events) }

// HasDetail reports whether any queued minor event (see [api.IsDetail]) satisfies matches.
func (q *Queues) HasDetail(matches func(Event) bool) bool {
	return slices.ContainsFunc(q.details.events, matches)
}

// Dropped returns the number of dropped events.
func (q *Queues) Dropped() uint64 { return q.changes.dropped + q.details.dropped }

// since returns the events from a number on, in order, and whether none of them was dropped.
func (q *Queues) since(number uint64) (events []Event, complete bool) {
	events = slices.Concat(q.changes.since(number), q.details.since(number))
	slices.SortFunc(events, func(a, b Event) int { return cmp.Compare(a.number, b.number) })
	return events, number >= max(q.changes.from, q.details.from)
}

// A queue has a limited number of events and of bytes.
type queue struct {
	most, mostBytes int

	events  []Event
	bytes   int
	from    uint64 // one more than the number of the latest dropped event
	dropped uint64 // number of dropped events
}

func (q *queue) add(e Event) {
	q.events = append(q.events, e)
	q.bytes += len(e.Data)
	for len(q.events) > q.most || q.bytes > q.mostBytes {
		q.from = q.take().number + 1
		q.dropped++
	}
}

// take removes the oldest event. There must be one.
func (q *queue) take() Event {
	e := q.events[0]
	q.events[0] = Event{}
	q.events = q.events[1:]
	q.bytes -= len(e.Data)
	return e
}

func (q *queue) since(number uint64) []Event {
	first, _ := slices.BinarySearchFunc(q.events, number, func(e Event, number uint64) int {
		return cmp.Compare(e.number, number)
	})
	return q.events[first:]
}
