package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A streamEnd is one side of a held stream. What it sends arrives in order, and is sent again until
// it does.
type streamEnd struct {
	n      *Node
	epoch  uint32 // of the process
	other  *streamEnd
	with   ID   // the member at the other side
	open   bool // it has greeted the other side, or was greeted
	closed bool // nothing arrives any more

	lastArrival swim.Instant // of what was sent to it
}

const (
	// firstResend is when a kernel sends a lost segment again. The time doubles up to keepAlive.
	firstResend = 200 * time.Millisecond
	keepAlive   = 25 * time.Second
)

// send has the process at the other side call a function, unless that side is closed by then.
func (e *streamEnd) send(do func()) { e.transmit(do, firstResend) }

func (e *streamEnd) transmit(do func(), resend time.Duration) {
	w, to := e.n.world, e.other
	if to.closed {
		return
	}
	delay, arrives := w.pass(e.n, to.n)
	if !arrives || delay > dialTime || !e.n.carriesStreams() || !to.n.carriesStreams() {
		w.After(resend, func() { e.transmit(do, min(2*resend, keepAlive)) })
		return
	}
	to.lastArrival = max(to.lastArrival, w.now.Add(delay))
	w.At(to.lastArrival, func() { to.deliver(do) })
}

// deliver has the process at this side call a function as soon as it is free, unless the side is
// closed by then.
func (e *streamEnd) deliver(do func()) {
	n := e.n
	ev := queuedEvent{cause: n.world.step, kind: queuedStream, node: n, do: func() {
		if !e.closed {
			do()
		}
	}}
	switch {
	case e.epoch != n.epoch || !n.running:
	case n.blocked.depth > 0:
		n.blocked.events = append(n.blocked.events, ev)
	case n.occupied():
		n.wait(&ev)
	default:
		ev.do()
	}
}

// carriesStreams reports whether the machine sends and receives segments. A dead one breaks no
// stream: the other side learns of the end by a keep-alive, once the machine is back.
func (n *Node) carriesStreams() bool {
	return n.kernel() != KernelSilent && !n.clock.stopped && !n.firewall.rejects()
}
