package delivery

import (
	"encoding/binary"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A way is how frames travel.
type way uint8

const (
	byDatagram way = iota // Each frame has a datagram to itself.
	byStream              // A frame has a connection to itself, so that it holds up no other.
	byPipe                // The frames of busy neighbours share a connection.
	byDetour              // A third member passes the frames on.
)

// A route is a line's datagrams, a pipe or a detour. Frames wait in its queue until it is free, and
// then leave together. The mutex of the line guards it.
type route struct {
	way      way
	room     int // A frame may have this many bytes.
	queue    []step
	senders  int  // This many goroutines are sending from the queue, or are about to.
	isDirty  bool // The route is in the line's list of dirty routes.
	isBroken bool

	*pipe // The pipe is nil for other ways.
}

// streams stands for the route of whatever has come over a stream. It is never changed.
var streams = route{way: byStream, room: anyRoom}

// A step names a frame that waits in a queue. The frame is made when it leaves, so that it has the
// times and the outcome of that moment.
type step struct {
	number  uint64
	call    *call    // If this is set, the frame is a copy of the call.
	request *Request // If this is set, the frame is the outcome of the request.
	kind    link.Kind
	result  outcome
	size    int // A probe is padded to this size.
}

const (
	// batchSize is how many bytes of frames leave together, unless a single frame has more.
	batchSize = 64 << 10
	// maxQueued is how many frames may wait for a route, besides one for each open call.
	maxQueued = 1 << 16
)

// isReliable reports whether a route delivers what it takes unless it breaks. It may be nil.
func (r *route) isReliable() bool { return r != nil && r.way >= byPipe && !r.isBroken }

// passesOnce reports whether a route hands a copy to at most one process. Streams and detours try
// again by themselves, and may then reach the successor of a process that has taken the copy.
func (r *route) passesOnce() bool { return r.way == byDatagram || r.way == byPipe }

// enqueue queues a frame, which leaves when the line is unlocked. It reports false if the frame is
// dropped. A pipe or a detour must lose none, so it breaks then.
func (l *line) enqueue(r *route, s step) bool {
	if r.isBroken || len(r.queue) > maxQueued+len(l.calls) {
		l.dropRoute(r)
		return false
	}
	if !r.isDirty {
		r.isDirty = true
		l.dirty = append(l.dirty, r)
	}
	r.queue = append(r.queue, s)
	return true
}

// dropRoute ends a pipe or a detour, which may be nil. The calls that it has carried are sent
// again.
func (l *line) dropRoute(r *route) {
	if !r.isReliable() {
		return
	}
	r.isBroken = true
	r.queue = nil
	switch r {
	case l.pipes.route:
		l.pipes.route = nil
		l.pipeDue = loop.Never
	case l.detour:
		l.detour = nil
	}
	if r.pipe != nil {
		chans.Signal(r.wake)
		go r.conn.Close() // Closing a TLS connection can wait for a write.
	}
	l.schedule(&l.receiptsDue, l.env.Clock())
	l.repeatAll()
}

// unlock releases the line, and sends the frames that were queued. It may wait for the loop.
func (l *line) unlock() {
	for len(l.dirty) > 0 {
		r := l.dirty[len(l.dirty)-1]
		l.dirty[len(l.dirty)-1] = nil
		l.dirty = l.dirty[:len(l.dirty)-1]
		r.isDirty = false
		switch r.way {
		case byPipe:
			l.startPipe(r)
		case byDetour:
			l.startDetour(r)
		default:
			l.startDatagrams()
		}
	}
	l.wakeBy(l.path.Due())
	l.mu.Unlock()
}

// drain passes the frames of a route's queue to send, until these have about most bytes. A frame is
// valid only during that call. The result is the number of frames.
func (l *line) drain(r *route, most int, send func(frame)) (count int) {
	now := l.env.Clock()
	taken := 0
	for size := 0; taken < len(r.queue) && size < most; taken++ {
		s := r.queue[taken]
		if s.kind == link.KindReceipt {
			count += l.receipts.drain(l.room(r), send)
		} else if f, isWanted := l.frameOf(s, r, now); isWanted {
			size += f.size()
			count++
			send(f)
		}
	}
	clear(r.queue[:min(taken, len(r.queue))])
	if taken >= len(r.queue) {
		r.queue = r.queue[:0]
	} else {
		r.queue = r.queue[taken:]
	}
	return count
}

// frameOf returns the frame that a step names, or false if it is no longer needed.
func (l *line) frameOf(s step, r *route, now swim.Instant) (frame, bool) {
	var answer []byte
	switch {
	case s.call != nil && (s.call.number != s.number || s.call.isOver || s.call.route != r):
		return frame{}, false
	case s.call != nil:
		return l.copyOf(s.call, now), true
	case s.kind == link.KindAgain:
		padding := make([]byte, max(s.size-numberSize-len(l.introduction), 0))
		return frame{kind: s.kind, number: s.number, rest: padding}, true
	case s.request != nil && s.request.hasEnded.Load():
		return frame{}, false
	case s.request != nil:
		s.result, answer = s.request.outcomeFor(r, now)
	}
	l.scratch = append(l.scratch[:0], byte(s.result))
	return frame{kind: link.KindDone, number: s.number, head: l.scratch, rest: answer}, true
}

// appendMessage appends a frame as a message of its own, up to its field rest.
func (l *line) appendMessage(b []byte, f frame) []byte {
	b = link.AppendMessage(b, f.kind, l.self, l.peer)
	b = binary.BigEndian.AppendUint64(b, f.number)
	if isCall(f.kind) {
		b = append(b, l.introduction...)
	}
	return append(b, f.head...)
}

// appendBatch appends a message with the frames that wait for a route, and returns their number.
func (l *line) appendBatch(b []byte, r *route) (_ []byte, count int) {
	b = l.appendMessage(b, frame{kind: link.KindBatch})
	add := func(f frame) { b = f.appendTo(b) }
	if r == l.pipes.route { // Early receipts let the member use the memory of its answers again.
		count = l.receipts.drain(r.room, add)
	}
	count += l.drain(r, batchSize, add)
	return b, count
}
