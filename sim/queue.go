package sim

import (
	"github.com/selkie-go/selkie/internal/heap"
	"github.com/selkie-go/selkie/swim"
)

// A queuedEvent is an event of the simulation that has not happened yet.
type queuedEvent struct {
	at    swim.Instant
	cause uint64 // the step that queued it

	kind queuedKind
	node *Node
	from *Node // sender of a packet
	// number of the packet's cluster
	cluster    int
	epoch      uint32         // of the process that it is for
	timer      swim.Timer[ID] // of a timer event
	due        swim.Instant   // of a timer event: its time by the node's clock
	dialResult swim.Dialled   // of a connection; timer.ID is the target
	data       []byte         // of a packet
	edges      uint8          // of a packet: how many packets in a row caused it
	sealed     *sealedPacket  // of a sealed packet
	damaged    bool           // a sealed packet was changed on its way
	do         func()         // of a call, or of what arrives on a stream
}

// flight returns the packet of the event.
func (ev *queuedEvent) flight() flight {
	return flight{from: ev.from, to: ev.node, cluster: ev.cluster, cause: ev.cause, data: ev.data, edges: ev.edges, sealed: ev.sealed, damaged: ev.damaged}
}

// A queuedKind is a kind of queued event.
type queuedKind uint8

const (
	queuedPacket queuedKind = iota // a packet arrives at a node
	queuedTimer                    // a timer event of a node is due
	queuedWake                     // a busy node can go on
	queuedDial                     // a node learns the result of a connection
	queuedStream                   // something arrives on a held stream
	queuedCall                     // a function is called
)

// A queue holds events in the order of their times. Its heap has only small entries.
// The events themselves do not move, and their memory is reused.
type queue struct {
	heap  heap.Heap[swim.Instant]
	table []*queuedEvent
	free  []uint32
	count uint64 // events so far
}

// rankBits is the number of bits for the rank in that of a heap entry. The others count events.
const rankBits = 8

// add adds an event. At the same instant a lower rank comes first, then the event that
// was added first.
func (q *queue) add(ev queuedEvent, rank uint8) {
	q.count++
	if len(q.free) == 0 {
		q.grow()
	}
	ref := q.free[len(q.free)-1]
	q.free = q.free[:len(q.free)-1]
	*q.table[ref] = ev
	q.heap.Push(ev.at, uint64(rank)<<(64-rankBits)|q.count, ref)
}

// grow makes room for more events.
func (q *queue) grow() {
	more := make([]queuedEvent, 64)
	for i := range more {
		q.free = append(q.free, uint32(len(q.table)))
		q.table = append(q.table, &more[i])
	}
}

// next returns the time of the next event.
func (q *queue) next() (swim.Instant, bool) {
	first, ok := q.heap.Top()
	return first.At, ok
}

// take removes the next event. The queue must not be empty. The caller returns the
// event's memory with done.
func (q *queue) take() (ev *queuedEvent, ref uint32) {
	ref = q.heap.Pop().Ref
	return q.table[ref], ref
}

// done returns the memory of an event.
func (q *queue) done(ref uint32) {
	*q.table[ref] = queuedEvent{} // a zero event is not counted as outstanding
	q.free = append(q.free, ref)
}
