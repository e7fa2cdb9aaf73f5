package main

import (
	"cmp"
	"slices"

	"github.com/selkie-go/selkie/internal/api"
)

// Queues keep the latest events. Those about members that come or go have a queue of their own, so that
// payloads and other frequent events cannot displace them.
type queues struct {
	changes, details queue
}

// add appends an event. The oldest ones of the same queue may be dropped.
func (q *queues) add(e loggedEvent) {
	if api.IsDetail(e.kind) {
		q.details.add(e)
	} else {
		q.changes.add(e)
	}
}

// take removes the oldest change, or the oldest detail if there is no change.
func (q *queues) take() (e loggedEvent, ok bool) {
	for _, q := range []*queue{&q.changes, &q.details} {
		if len(q.events) > 0 {
			return q.take(), true
		}
	}
	return e, false
}

// dropped returns the number of dropped events.
func (q *queues) dropped() uint64 { return q.changes.dropped + q.details.dropped }

// since returns the events from a number on, in order, and whether none of them was dropped.
func (q *queues) since(number uint64) (events []loggedEvent, complete bool) {
	events = slices.Concat(q.changes.since(number), q.details.since(number))
	slices.SortFunc(events, func(a, b loggedEvent) int { return cmp.Compare(a.number, b.number) })
	return events, number >= max(q.changes.from, q.details.from)
}

// A queue has a limited number of events and of bytes.
type queue struct {
	most, mostBytes int

	events  []loggedEvent
	bytes   int
	from    uint64 // one more than the number of the latest dropped event
	dropped uint64 // number of dropped events
}

func (q *queue) add(e loggedEvent) {
	q.events = append(q.events, e)
	q.bytes += len(e.data)
	for len(q.events) > q.most || q.bytes > q.mostBytes {
		q.from = q.take().number + 1
		q.dropped++
	}
}

// take removes the oldest event. There must be one.
func (q *queue) take() loggedEvent {
	e := q.events[0]
	q.events[0] = loggedEvent{}
	q.events = q.events[1:]
	q.bytes -= len(e.data)
	return e
}

func (q *queue) since(number uint64) []loggedEvent {
	first, _ := slices.BinarySearchFunc(q.events, number, func(e loggedEvent, number uint64) int {
		return cmp.Compare(e.number, number)
	})
	return q.events[first:]
}
