package simnet

import (
	"container/heap"
	"time"
)

// An eventQueue runs functions at their times. Those of one instant run in the order in which they
// were added, which separate timers would not guarantee. The mutex of the network guards it, and is
// held while an event runs.
type eventQueue struct {
	wake func() // takes the mutex and calls runDue

	pending eventHeap
	added   uint64
	timer   *time.Timer
	alarm   time.Time // for which the timer is set
}

type event struct {
	due    time.Time
	number uint64
	run    func()
}

// after adds an event.
func (q *eventQueue) after(d time.Duration, run func()) {
	q.added++
	heap.Push(&q.pending, &event{time.Now().Add(d), q.added, run})
}

// runDue runs the events whose time has come, and sets the timer for the next one.
func (q *eventQueue) runDue() {
	now := time.Now()
	for len(q.pending) > 0 && !q.pending[0].due.After(now) {
		heap.Pop(&q.pending).(*event).run()
	}
	if len(q.pending) == 0 || q.pending[0].due.Equal(q.alarm) {
		return
	}
	q.alarm = q.pending[0].due
	if q.timer == nil {
		q.timer = time.AfterFunc(q.alarm.Sub(now), q.wake)
	} else {
		q.timer.Reset(q.alarm.Sub(now))
	}
}

// An eventHeap is a [heap.Interface] with the next event first.
type eventHeap []*event

func (h eventHeap) Len() int      { return len(h) }
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(e any)   { *h = append(*h, e.(*event)) }

func (h eventHeap) Less(i, j int) bool {
	order := h[i].due.Compare(h[j].due)
	return order < 0 || order == 0 && h[i].number < h[j].number
}

func (h *eventHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return e
}
