package sim

import (
	"cmp"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A Recorder records the events of a run. Set its Trace method as World.Trace.
// [Recorder.Explain] then explains a violation. The zero value is ready to use.
type Recorder struct {
	// Most is the number of events to keep, rounded up to thousands. The oldest events
	// are dropped first. If zero, it is 4 million, which take about 300 MB.
	Most int

	chunks []*chunk
	left   int // dropped events
}

// chunkSize is the number of events in a chunk.
const chunkSize = 1024

// A chunk holds consecutive events. Details that only some kinds have are in tables of
// their own. A packet is stored once, although it is sent and received.
type chunk struct {
	lines   []recorded
	bytes   []byte
	packets map[uint64]span
	spans   []span
	timers  []swim.Timer[ID]
	notes   []swim.Notification[ID]
	changes []Change
	texts   [][2]string
}

// A span is the position of a packet in the bytes of a chunk.
type span struct{ from, to uint32 }

// recorded holds the fields that all events have.
type recorded struct {
	at          swim.Instant
	step, cause uint64
	node, peer  uint32
	ref         uint32 // index in the table of its kind, plus 1
	text        uint32 // index in texts, plus 1
	kind        EventKind
}

// Trace records an event.
func (r *Recorder) Trace(e Event) {
	if n := len(r.chunks); n == 0 || len(r.chunks[n-1].lines) == chunkSize {
		r.chunks = append(r.chunks, &chunk{packets: map[uint64]span{}})
		most := cmp.Or(r.Most, 4_000_000)
		if len(r.chunks) > max(most/chunkSize, 1)+1 {
			r.left += len(r.chunks[0].lines)
			r.chunks = slices.Delete(r.chunks, 0, 1)
		}
	}
	r.chunks[len(r.chunks)-1].add(&e)
}

// Len returns the number of recorded events.
func (r *Recorder) Len() int {
	if len(r.chunks) == 0 {
		return 0
	}
	return (len(r.chunks)-1)*chunkSize + len(r.chunks[len(r.chunks)-1].lines)
}

// Left returns the number of events that were dropped. They are older than all others.
func (r *Recorder) Left() int { return r.left }

// Event returns a recorded event by its number, from 0 to Len-1. Do not modify its data.
func (r *Recorder) Event(number int) Event {
	return r.chunks[number/chunkSize].event(number % chunkSize)
}

// line returns the common fields of an event.
func (r *Recorder) line(number int) *recorded {
	return &r.chunks[number/chunkSize].lines[number%chunkSize]
}

func (c *chunk) add(e *Event) {
	line := recorded{at: e.At, step: e.Step, cause: e.Cause, node: e.Node, peer: e.Peer, kind: e.Kind}
	switch {
	case e.Kind.packet():
		c.spans = append(c.spans, c.packet(e.Data))
		line.ref = uint32(len(c.spans))
	case e.Kind == EventTimer:
		c.timers = append(c.timers, e.Timer)
		line.ref = uint32(len(c.timers))
	case e.Kind == EventNotify:
		c.notes = append(c.notes, e.Note)
		line.ref = uint32(len(c.notes))
	case e.Kind == EventChange:
		e.Change.Before.By = slices.Clone(e.Change.Before.By)
		e.Change.After.By = slices.Clone(e.Change.After.By)
		c.changes = append(c.changes, e.Change)
		line.ref = uint32(len(c.changes))
	}
	if text := [2]string{e.Text, e.By}; text != [2]string{} {
		c.texts = append(c.texts, text)
		line.text = uint32(len(c.texts))
	}
	c.lines = append(c.lines, line)
}

// packet stores a packet, unless the chunk has it already.
func (c *chunk) packet(data []byte) span {
	key := digest(data)
	if s, kept := c.packets[key]; kept {
		return s
	}
	from := uint32(len(c.bytes))
	c.bytes = append(c.bytes, data...)
	s := span{from, uint32(len(c.bytes))}
	c.packets[key] = s
	return s
}

func (c *chunk) event(number int) Event {
	l := &c.lines[number]
	e := Event{At: l.at, Step: l.step, Cause: l.cause, Node: l.node, Peer: l.peer, Kind: l.kind}
	switch {
	case e.Kind.packet():
		s := c.spans[l.ref-1]
		e.Data = c.bytes[s.from:s.to:s.to]
	case e.Kind == EventTimer:
		e.Timer = c.timers[l.ref-1]
	case e.Kind == EventNotify:
		e.Note = c.notes[l.ref-1]
	case e.Kind == EventChange:
		e.Change = c.changes[l.ref-1]
	}
	if l.text > 0 {
		e.Text, e.By = c.texts[l.text-1][0], c.texts[l.text-1][1]
	}
	return e
}
