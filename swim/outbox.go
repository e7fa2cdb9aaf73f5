package swim

import (
	"fmt"
	"iter"
	"math"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/heap"
)

// Never is what [Outbox.Wake] returns if no event waits: longer than any
// driver runs.
const Never = time.Duration(math.MaxInt64)

// A Datagram is a packet and its receiver.
type Datagram[ID any] struct {
	To   ID
	Data []byte
}

// String returns the length of the packet and its receiver.
func (d Datagram[ID]) String() string {
	return fmt.Sprintf("%d bytes to %v", len(d.Data), d.To)
}

// An Outbox is the [Runtime] that most drivers use. It collects what a core decides
// until the driver has carried it out, and keeps timer events until they are due.
//
// It is not safe for concurrent use. Make one with [NewOutbox].
type Outbox[ID any] struct {
	// Packets are to be sent, in this order. Their Data is valid until Reset.
	Packets []Datagram[ID]
	// Notifications are for the owner, in this order.
	Notifications []Notification[ID]
	// Dials are to be dialled, see [Runtime.Dial].
	Dials []ID

	clock func() Instant
	arena []byte // where the Data of the packets lives
	calm  int    // rounds in a row whose packets took little memory

	queue    heap.Heap[Instant] // when each event is due; refers to events
	events   []Timer[ID]        // those waiting, and vacant places
	vacant   []uint32           // places in events that may be used again
	sequence uint64             // how many events were submitted so far
}

// NewOutbox returns an empty outbox whose time is that of the clock. The clock
// must not go backwards.
func NewOutbox[ID any](clock func() Instant) *Outbox[ID] {
	return &Outbox[ID]{clock: clock}
}

// Now returns the time of the clock.
func (o *Outbox[ID]) Now() Instant { return o.clock() }

// SendTo appends a copy of the packet to Packets.
func (o *Outbox[ID]) SendTo(to ID, packet []byte) {
	if len(packet) > cap(o.arena)-len(o.arena) {
		// Packets that were handed out stay in the old arena, which lives as
		// long as they do. The new one is larger, so that after a few rounds
		// one arena holds all that a round sends.
		o.arena = make([]byte, 0, max(2*cap(o.arena), len(packet), smallArena))
	}
	start := len(o.arena)
	o.arena = append(o.arena, packet...)
	o.Packets = append(o.Packets, Datagram[ID]{to, o.arena[start:len(o.arena):len(o.arena)]})
}

// Notify appends to Notifications.
func (o *Outbox[ID]) Notify(n Notification[ID]) {
	o.Notifications = append(o.Notifications, n)
}

// Dial appends to Dials.
func (o *Outbox[ID]) Dial(to ID) { o.Dials = append(o.Dials, to) }

// kindShift leaves the low bits of a rank to the sequence: more events than
// can ever be submitted.
const kindShift = 56

// SubmitAfter keeps the event until it is due. A negative time counts as none.
func (o *Outbox[ID]) SubmitAfter(event Timer[ID], after time.Duration) {
	var place uint32
	if n := len(o.vacant); n > 0 {
		place = o.vacant[n-1]
		o.vacant = o.vacant[:n-1]
		o.events[place] = event
	} else {
		place = uint32(len(o.events))
		o.events = append(o.events, event)
	}
	// The rank repeats Timer.Compare and then counts, which makes it a total
	// order that costs one comparison.
	rank := uint64(event.Kind)<<kindShift | o.sequence
	o.sequence++
	o.queue.Push(o.clock().Add(max(0, after)), rank, place)
}

// Due removes and yields the events that are due, for [Core.HandleTimer]: by instant,
// then [Timer.Compare], then order of submission. It reads the clock before each event.
// Events that become due during the loop belong to it. If the loop ends early, the
// others stay.
func (o *Outbox[ID]) Due() iter.Seq[Timer[ID]] {
	return func(yield func(Timer[ID]) bool) {
		for {
			first, ok := o.queue.Top()
			if !ok || first.At > o.clock() || !yield(o.take()) {
				return
			}
		}
	}
}

// take removes the first event.
func (o *Outbox[ID]) take() Timer[ID] {
	place := o.queue.Pop().Ref
	event := o.events[place]
	// An identity may hold a pointer, which must not live on here.
	o.events[place] = Timer[ID]{}
	o.vacant = append(o.vacant, place)
	return event
}

// Wake returns how long the driver may sleep: the time until the next event is due, 0
// if one is, [Never] if there is none.
func (o *Outbox[ID]) Wake() time.Duration {
	first, ok := o.queue.Top()
	if !ok {
		return Never
	}
	now := o.clock()
	if first.At <= now {
		return 0
	}
	// Between the ends of time lies more than a Duration can say.
	if d := first.At.Sub(now); d > 0 {
		return d
	}
	return Never
}

// Len returns the number of events, due or not.
func (o *Outbox[ID]) Len() int { return o.queue.Len() }

// Reset forgets the packets, notifications and dials, which the driver has carried out,
// and reuses their memory. Events stay.
func (o *Outbox[ID]) Reset() {
	clear(o.Packets)
	clear(o.Notifications)
	clear(o.Dials)
	o.Packets = o.Packets[:0]
	o.Notifications = o.Notifications[:0]
	o.Dials = o.Dials[:0]
	o.resetArena()
}

const (
	smallArena = 2048 // bytes
	calmRounds = 16
)

// resetArena empties the arena. It frees the memory of a burst after some rounds that sent little.
func (o *Outbox[ID]) resetArena() {
	switch used := len(o.arena); {
	case used == 0:
	case used > smallArena || cap(o.arena) <= 2*smallArena:
		o.calm = 0
	case o.calm < calmRounds:
		o.calm++
	default:
		o.arena, o.Packets, o.calm = nil, nil, 0
	}
	o.arena = o.arena[:0]
}

// String returns the packets, the notifications, the dials and the waiting events,
// each in its order, one a line.
func (o *Outbox[ID]) String() string {
	var b strings.Builder
	for _, p := range o.Packets {
		fmt.Fprintf(&b, "send %v\n", p)
	}
	for _, n := range o.Notifications {
		fmt.Fprintf(&b, "notify %v\n", n)
	}
	for _, to := range o.Dials {
		fmt.Fprintf(&b, "dial %v\n", to)
	}
	for waiting := o.queue.Clone(); waiting.Len() > 0; {
		e := waiting.Pop()
		fmt.Fprintf(&b, "submit %v at %v\n", o.events[e.Ref], e.At)
	}
	return b.String()
}
