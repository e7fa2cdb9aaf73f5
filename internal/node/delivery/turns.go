package delivery

import (
	"container/list"
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/swim"
)

// turns limits how many streams carry large messages and answers at once. A member accepts only so
// many connections, and each new one costs a handshake, so a burst is quicker if it shares a few.
// The limits are fixed, and nothing here remembers an outage. Its methods may be called
// concurrently.
type turns struct {
	mu      sync.Mutex
	lines   map[swim.Addr]*turnLine // Only members with running streams have a line.
	running int
}

const (
	// maxRunning is how many streams may run for all members together. It is half of what one
	// member accepts.
	maxRunning = 128
	// Beyond maxRunning, each member still gets an equal share and at least leastShare, so a silent
	// member blocks no others.
	leastShare = 8
)

// A turnLine queues the turns for streams to one member.
type turnLine struct {
	running int
	// These lists have the turns that wait, the oldest first. The turns in late have used up half
	// of their time.
	timely, late list.List
}

// A turn is a permit to use one stream, either granted or still queued.
type turn struct {
	to      swim.Addr
	granted chan struct{} // The channel is closed when the wait is over, and nil if there was no wait.
	lateAt  time.Time     // The time is zero without a deadline.

	list  *list.List // The turn waits in this list, which is nil once the turn is granted.
	place *list.Element
}

// take returns a turn, which the caller has to end. The deadline is zero if there is none.
func (ts *turns) take(to swim.Addr, deadline time.Time) *turn {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	l, t := ts.lines[to], &turn{to: to}
	if l == nil {
		if ts.lines == nil {
			ts.lines = make(map[swim.Addr]*turnLine)
		}
		l = &turnLine{}
		ts.lines[to] = l
	}
	if l.timely.Len() == 0 && ts.hasRoom(l) {
		l.running++
		ts.running++
		return t
	}
	if !deadline.IsZero() {
		t.lateAt = time.Now().Add(time.Until(deadline) / 2)
	}
	t.granted = make(chan struct{})
	t.moveTo(&l.timely)
	return t
}

// await waits until the turn is granted or the context ends.
func (t *turn) await(ctx context.Context) {
	if t.granted != nil {
		_ = chans.Await(ctx, t.granted) // The caller looks at the context itself.
	}
}

func (ts *turns) hasRoom(l *turnLine) bool {
	return ts.running < maxRunning || l.running < max(maxRunning/len(ts.lines), leastShare)
}

// end gives up a turn, whether it was granted or not. isStreamLost says that its stream cannot be
// used again.
func (ts *turns) end(t *turn, isStreamLost bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.list != nil {
		t.moveTo(nil)
		return
	}
	l := ts.lines[t.to]
	l.running--
	ts.running--
	for l.timely.Len()+l.late.Len() > 0 && ts.hasRoom(l) {
		next := l.next(isStreamLost)
		next.moveTo(nil)
		close(next.granted)
		l.running++
		ts.running++
	}
	if l.running == 0 {
		delete(ts.lines, t.to)
	}
}

// next returns the turn to grant. The line must not be empty.
//
// If the oldest always went first, each would begin just before its deadline once the line is long.
// Its caller would give up and close the stream, and the line would never get shorter. Late turns
// therefore wait for all others, and the newest goes first if it needs the time to open a stream.
func (l *turnLine) next(needsNewStream bool) *turn {
	for first := l.timely.Front(); first != nil; first = l.timely.Front() {
		t := first.Value.(*turn)
		switch {
		case t.lateAt.IsZero():
			return t
		case time.Now().After(t.lateAt):
			t.moveTo(&l.late)
		case needsNewStream:
			return l.timely.Back().Value.(*turn)
		default:
			return t
		}
	}
	return l.late.Back().Value.(*turn)
}

// moveTo moves the turn to the end of a list. If to is nil, it only removes the turn from its
// current list.
func (t *turn) moveTo(to *list.List) {
	if t.list != nil {
		t.list.Remove(t.place)
	}
	t.list = to
	if to != nil {
		t.place = to.PushBack(t)
	}
}
