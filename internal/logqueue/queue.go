// Package logqueue writes a log without blocking the program that logs.
package logqueue

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// Limit is the estimated size of all lines that may wait in a [Queue].
const Limit = 1 << 20

// dropMemory is how long a dropped line counts as recent.
const dropMemory = 10 * time.Minute

// A Queue writes lines one after another. Its goroutine exists only while there are lines. If a line
// does not fit, it and all later ones are dropped and counted until the waiting lines are written.
//
// The methods may be called concurrently. Only Flush blocks. The zero value is ready for use.
type Queue struct {
	tell func(dropped uint64) error // logs the number of dropped lines; may be nil

	mu      sync.Mutex
	waiting []line
	bytes   int
	full    bool          // until nothing waits
	failing bool          // the last write failed
	done    chan struct{} // closed when all lines are written; nil without lines
	dropped uint64
	told    uint64 // how many of them were logged

	firstDrop time.Time // This drop began the latest series, which has no pause above dropMemory.
	lastDrop  time.Time
}

// A line is a line of the log. Without a size it is a question to the handler or a report, which is
// never dropped.
type line struct {
	size  int
	write func() error
}

// Add queues a line. write is called when all lines before it are written. If it fails, panics or ends
// its goroutine, the line counts as dropped.
func (q *Queue) Add(size int, write func() error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.add(line{size, write})
}

// add is Add with the mutex held.
func (q *Queue) add(l line) {
	if l.size > 0 && (q.full || q.bytes+l.size > Limit) {
		q.full = true
		q.drop(1)
		return
	}
	q.waiting = append(q.waiting, l)
	q.bytes += l.size
	if q.done == nil {
		q.done = make(chan struct{})
		go q.run()
	}
}

// errNoReturn is the result of a write that panicked or ended its goroutine.
var errNoReturn = errors.New("logqueue: the write did not return")

// run writes until nothing waits.
func (q *Queue) run() {
	l, ok := q.next()
	defer func() {
		if ok {
			_ = recover() // nil if the goroutine was ended
			q.note(l, errNoReturn)
			go q.run()
		}
	}()
	for ; ok; l, ok = q.next() {
		q.note(l, l.write())
	}
}

// note records the result of a write.
func (q *Queue) note(l line, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.failing = err != nil
	if q.failing && l.size > 0 {
		q.drop(1)
	}
}

// drop records that lines were dropped. The mutex is held.
func (q *Queue) drop(count int) {
	if count == 0 {
		return
	}
	now := time.Now()
	if !q.hasDroppedRecently(now) {
		q.firstDrop = now
	}
	q.lastDrop = now
	q.dropped += uint64(count)
}

func (q *Queue) hasDroppedRecently(now time.Time) bool {
	return q.dropped > 0 && now.Sub(q.lastDrop) <= dropMemory
}

// next returns the next line to write, if there is any.
func (q *Queue) next() (line, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) > 0 {
		l := q.waiting[0]
		q.waiting[0] = line{}
		q.waiting = q.waiting[1:]
		q.bytes -= l.size
		return l, true
	}
	q.full = false
	if missing := q.dropped - q.told; missing > 0 && !q.failing && q.tell != nil {
		return line{write: func() error { return q.report(missing) }}, true
	}
	close(q.done)
	q.done, q.waiting = nil, nil
	return line{}, false
}

// report logs how many lines were dropped.
func (q *Queue) report(missing uint64) error {
	if err := q.tell(missing); err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.told += missing
	return nil
}

// Dropped returns the number of dropped lines.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// DroppingSince reports whether a line was dropped in the last ten minutes. If so, it returns when
// the drops began, which is after the latest ten minutes without any.
func (q *Queue) DroppingSince() (since time.Time, isDropping bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.hasDroppedRecently(time.Now()) {
		return time.Time{}, false
	}
	return q.firstDrop, true
}

// Flush waits until all lines are written, or until the limit is over. Then it drops the waiting
// lines, so that the goroutine ends soon.
func (q *Queue) Flush(limit time.Duration) {
	q.mu.Lock()
	done := q.done
	q.mu.Unlock()
	if done == nil {
		return
	}
	select {
	case <-done:
		return
	case <-time.After(limit):
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	before := len(q.waiting)
	q.waiting = slices.DeleteFunc(q.waiting, func(l line) bool { return l.size > 0 })
	q.drop(before - len(q.waiting))
	q.bytes = 0
}
