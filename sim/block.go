package sim

import "github.com/selkie-go/selkie/swim"

// A blockedProcess holds the packets and events that wait while a process is blocked
// at its sockets. All other parts of the process go on. This is the anomaly of the
// Lifeguard paper (section V): agents block immediately before every send and after
// every receive.
//
// A core handles one input at a time. The paper measured memberlist, where each goroutine
// blocks at its own next packet:
//
//   - The probing goroutine starts its timeouts, and blocks before it sends
//     the ping. The timeouts expire meanwhile. Afterwards it sends the ping,
//     finds the timeout expired, asks relays, finds the second timeout expired,
//     and suspects the target at once. One tick of its ticker waits, so the next
//     probe starts at once too. A goroutine that blocks after the ping does so
//     before it asks the relays. So each block of more than a period causes one
//     false suspicion, however long it is.
//   - The gossiping goroutine blocks before it sends a packet that it has
//     already composed. One tick waits.
//   - The timers of suspicions send nothing, so they expire on time. Members that
//     have refuted are declared dead, because the refutation is still unread.
//   - The reading goroutine holds one packet. The others wait in the socket, whose
//     buffer of 2 MB has room for thousands.
//
// The simulator does the same. It keeps the packets that the core sends. A timer event
// that caused such a packet blocks its thread, and further events of that thread wait.
// All other timer events come on time. Arriving packets wait in the socket, up to
// World.Backlog. At the end the kept packets are sent first, because their senders wait
// for nothing else. Then come the waiting events, and then the packets in the socket. So
// expired timeouts end their probes before any ack is read.
type blockedProcess struct {
	depth   int            // active blocks
	packets []unsentPacket // not sent yet
	events  []queuedEvent  // of blocked threads
	socket  []queuedEvent  // packets that have arrived
	running thread         // thread of the current event
	stuck   threads
}

// An unsentPacket is a packet that waits until the process is no longer blocked.
type unsentPacket struct {
	to ID
	flight
}

// A thread is a group of tasks that run in one goroutine of memberlist.
type thread uint8

const (
	noThread thread = iota // events that never wait for others
	probes
	gossips
	announces
	contacts
)

// threads is a set of threads.
type threads uint8

func (t threads) has(one thread) bool { return t&(1<<one) != 0 && one != noThread }

// threadOf returns the thread of a timer event. The events of suspicions have none,
// because they send nothing. Nor have nacks, because each has its own goroutine in
// memberlist.
func threadOf(k swim.TimerKind) thread {
	switch k {
	case swim.TimerIndirect, swim.TimerProbe:
		return probes
	case swim.TimerGossip:
		return gossips
	case swim.TimerAnnounce:
		return announces
	case swim.TimerAnnounceDown:
		return contacts
	default:
		return noThread
	}
}

// Block blocks the process whenever it sends or receives. Its timers go on. Each Block
// needs its own Unblock.
func (n *Node) Block() {
	g := &n.blocked
	if g.depth++; g.depth > 1 {
		return
	}
	n.world.note(n, EventPause, 0)
	rest := n.waiting[:0]
	for i := range n.waiting { // packets that a busy process has not read
		if n.waiting[i].kind == queuedPacket {
			g.socket = append(g.socket, n.waiting[i])
		} else {
			rest = append(rest, n.waiting[i])
		}
	}
	n.waiting = rest
}

// Unblock ends one Block. After the last one the process handles the events that
// waited.
func (n *Node) Unblock() {
	g := &n.blocked
	if g.depth == 0 {
		return
	}
	if g.depth--; g.depth > 0 {
		return
	}
	n.world.note(n, EventResume, 0)
	for _, k := range g.packets {
		n.send(k.to, k.flight)
		n.world.release(k.data)
	}
	g.packets, g.stuck = g.packets[:0], 0
	for _, waited := range []*[]queuedEvent{&g.events, &g.socket} {
		for i := range *waited {
			n.resumeEvent(&(*waited)[i])
		}
		*waited = (*waited)[:0]
	}
	n.wakeLater()
}

// resumeEvent handles an event that waited, or keeps it if the process is busy.
func (n *Node) resumeEvent(ev *queuedEvent) {
	switch {
	case n.occupied():
		ev.epoch = n.epoch
		n.waiting = append(n.waiting, *ev)
	case ev.kind == queuedTimer:
		n.tick(ev)
	case ev.kind == queuedStream:
		ev.do()
	default:
		n.receive(ev)
		n.world.release(ev.data)
	}
}

// holdBack keeps a packet until the process is no longer blocked. The thread that sent it
// is blocked too.
func (n *Node) holdBack(to ID, f flight) {
	g := &n.blocked
	f.data = n.world.copyOf(f.data)
	g.packets = append(g.packets, unsentPacket{to, f})
	g.stuck |= 1 << g.running
}

// keepInSocket keeps an arriving packet in the socket.
func (n *Node) keepInSocket(ev *queuedEvent) {
	if len(n.blocked.socket) >= n.world.socketSize() {
		n.world.lose(ev.flight(), "socket")
		n.world.release(ev.data)
		return
	}
	n.blocked.socket = append(n.blocked.socket, *ev)
}

// clear drops everything that waits.
func (b *blockedProcess) clear(w *World) {
	for _, k := range b.packets {
		w.release(k.data)
	}
	for i := range b.socket {
		w.release(b.socket[i].data)
	}
	*b = blockedProcess{}
}
