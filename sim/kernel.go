package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Kernel says how a machine answers connections to the node's port. It answers whether
// or not the process runs.
type Kernel uint8

// The kernels.
const (
	// KernelHonest accepts connections while a process runs, even a paused one. Otherwise
	// it refuses them.
	KernelHonest Kernel = iota
	// KernelProxy accepts all connections, as the port proxies of containers do.
	KernelProxy
	// KernelClosed refuses all connections, as a firewall that rejects them by a reset does.
	KernelClosed
	// KernelSilent answers none, as a firewall that drops, or a machine without power.
	KernelSilent
	numKernels
)

// kernel returns the kernel of the node. Of several faults the worst one counts.
func (n *Node) kernel() Kernel {
	for k := numKernels - 1; k > KernelHonest; k-- {
		if n.kernels[k] > 0 {
			return k
		}
	}
	return KernelHonest
}

// SetKernel changes how the node's machine answers connections. The function that it
// returns ends the change.
func (n *Node) SetKernel(k Kernel) (back func()) {
	n.kernels[k]++
	return func() { n.kernels[k]-- }
}

// answerDial returns the result of a connection to the node, and whether there is an
// answer.
func (n *Node) answerDial() (said swim.Dialled, ok bool) {
	switch k := n.kernel(); {
	case k == KernelSilent || n.clock.stopped || n.firewall.byICMP > 0:
		return 0, false
	case n.firewall.byReset > 0:
		return swim.DialRefused, true
	case k == KernelProxy || k == KernelHonest && n.listens(n.ports.streams):
		return swim.DialAccepted, true
	default:
		return swim.DialRefused, true
	}
}

// ports are the times at which the ports of the last process closed.
type ports struct{ streams, datagrams swim.Instant }

// closePorts closes the ports of a process whose streams break now. Half of all processes lose their sockets one by
// one, the one for datagrams last.
func (n *Node) closePorts() {
	if n.dialRNG.below(2) == 0 {
		return
	}
	most := min(5*time.Millisecond, n.core.Config().RoundTrip/10)
	n.ports.streams = n.world.now.Add(n.dialRNG.duration(0, most))
	n.ports.datagrams = n.ports.streams.Add(n.dialRNG.duration(0, most))
}

// listens reports whether a port is open. That of a process which has ended is open until an instant.
func (n *Node) listens(until swim.Instant) bool {
	return n.running || n.duplicate != nil && n.duplicate.running || n.world.now < until
}

// refusesDatagram reports whether a datagram to the node is answered by "port unreachable".
func (n *Node) refusesDatagram() bool {
	k := n.kernel()
	if k == KernelSilent || n.clock.stopped || n.firewall.noICMP > 0 {
		return false
	}
	return n.firewall.rejects() || k != KernelProxy && !n.listens(n.ports.datagrams)
}

// retries are the times at which a kernel sends the request for a connection.
var retries = [...]time.Duration{0, time.Second, 3 * time.Second}

// dialTime is how long a process tries to connect.
const dialTime = 5 * time.Second

// Dial implements [swim.Runtime].
func (r *effects) Dial(to ID) {
	n, w := (*Node)(r), r.world
	w.fold(uint64(to.Node)<<32|uint64(to.Life), 'd')
	w.oracle.dialled(n, to)
	if to.Node >= uint32(len(w.nodes)) {
		return // a made-up member
	}
	n.Dials++
	d := &dialAttempt{n: n, epoch: n.epoch, to: to, until: w.now.Add(dialTime)}
	if n.dialRNG.below(100) < n.WrongDials {
		n.wrongDial(d)
		return
	}
	d.try(0)
}

// A dialAttempt is a connection that a process tries to open.
type dialAttempt struct {
	n     *Node
	epoch uint32
	to    ID
	until swim.Instant
	done  bool
	wrong bool // its result comes only while the fault lasts
}

// try sends the request, and sends it again later if there is no answer.
func (d *dialAttempt) try(turn int) {
	w := d.n.world
	if d.done || turn == len(retries) || w.now > d.until {
		return
	}
	to := w.nodes[d.to.Node]
	if there, ok := w.pass(d.n, to); ok {
		w.After(there, func() {
			said, ok := to.answerDial()
			if back, passes := w.pass(to, d.n); ok && passes && !d.done {
				d.answer(said, back)
			}
		})
	}
	if turn+1 < len(retries) {
		w.After(retries[turn+1]-retries[turn], func() { d.try(turn + 1) })
	}
}

// answer gives the process the result of the connection after a delay.
func (d *dialAttempt) answer(said swim.Dialled, after time.Duration) {
	w := d.n.world
	at := w.now.Add(after)
	if at > d.until {
		return
	}
	w.At(at, func() {
		if !d.done && (!d.wrong || d.n.WrongDials > 0) {
			d.done = true
			d.report(said)
			if said == swim.DialRefused && d.epoch == d.n.epoch && d.n.streams.on {
				d.sendDatagram()
			}
		}
	})
}

func (d *dialAttempt) report(said swim.Dialled) {
	d.n.dialDone(&queuedEvent{cause: d.n.world.step, kind: queuedDial, node: d.n, epoch: d.epoch, timer: swim.Timer[ID]{ID: d.to}, dialResult: said})
}

// sendDatagram follows a refusal with one datagram, and reports if that is refused, too.
func (d *dialAttempt) sendDatagram() {
	w := d.n.world
	to := w.nodes[d.to.Node]
	there, arrives := w.pass(d.n, to)
	back, returns := w.pass(to, d.n)
	if !arrives || !returns || there+back > dialTime {
		return
	}
	w.After(there, func() {
		if to.refusesDatagram() {
			w.After(back, func() { d.report(swim.DialClosed) })
		}
	})
}

// wrongDial gives a process a wrong result, late, once or twice.
func (n *Node) wrongDial(d *dialAttempt) {
	said := swim.DialAccepted
	if n.dialRNG.below(2) == 0 {
		said = swim.DialRefused
	}
	d.until, d.wrong = never, true
	for range 1 + n.dialRNG.below(2) {
		again := *d
		again.answer(said, n.dialRNG.duration(0, 20*time.Second))
	}
}

// pass returns the time that a small packet takes between two machines, and whether it
// arrives.
func (w *World) pass(from, to *Node) (delay time.Duration, arrives bool) {
	link := &w.profile.Links[from.Region][to.Region]
	out := outcome{delay: w.sampler[from.Region][to.Region].draw(link.Latency, from.dialRNG)}
	for _, i := range w.impairments {
		if l := &i.Link; i.applies(from.number, to.number) {
			switch {
			case l.Cut || l.Clog || from.dialRNG.chance(l.Loss) || l.Burst != Burst{} && from.dialRNG.chance(l.Burst.Loss):
				return 0, false
			case l.Latency != Latency{}:
				out.delay += i.sampler.draw(l.Latency, from.dialRNG)
			}
		}
	}
	return out.delay, true
}

// dialDone passes the result of a connection to the core, or keeps it while the process
// is busy.
func (n *Node) dialDone(ev *queuedEvent) {
	switch {
	case ev.epoch != n.epoch || !n.running || n.blocked.depth > 0:
	case n.occupied():
		n.wait(ev)
	default:
		n.handleDial(ev)
	}
}

// handleDial passes the result of a connection to the core.
func (n *Node) handleDial(ev *queuedEvent) {
	w := n.world
	if w.Trace != nil {
		w.emit(Event{Node: n.number, Kind: EventOwner, Cause: ev.cause, Text: "hears that a connection to " + ev.timer.ID.String() + " was " + ev.dialResult.String()})
	}
	w.fold(uint64(n.number), uint64(ev.dialResult))
	n.enter(input{kind: inputDial, dial: ev.dialResult, dialed: ev.timer.ID})
	n.core.HandleDial(ev.timer.ID, ev.dialResult, (*effects)(n))
	n.exit(nil)
}
