package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// effects is the [swim.Runtime] of a node.
type effects Node

// Now implements [swim.Runtime].
func (r *effects) Now() swim.Instant { return r.clock.at(r.world.now) }

// SendTo implements [swim.Runtime].
func (r *effects) SendTo(to ID, packet []byte) {
	n, w := (*Node)(r), r.world
	w.fold(uint64(to.Node)<<32|uint64(to.Life), digest(packet))
	w.oracle.sent(n, to, packet)
	f := flight{from: n, cause: w.step, data: packet, edges: w.oracle.edges}
	if n.sealer != nil {
		n.seal(to, &f)
	}
	if n.blocked.depth > 0 {
		n.holdBack(to, f)
		return
	}
	n.send(to, f)
}

// send sends a packet.
func (n *Node) send(to ID, f flight) {
	n.Traffic.Packets++
	n.Traffic.Bytes += uint64(len(f.data))
	if c := n.world.connections; c != nil {
		c.send(to, f)
		return
	}
	n.world.send(to, f)
}

// SubmitAfter implements [swim.Runtime].
func (r *effects) SubmitAfter(event swim.Timer[ID], after time.Duration) {
	n := (*Node)(r)
	if g := n.seen.guard; g != nil {
		g.Submitted(event, after)
	}
	shift := n.late
	if n.Lag > 0 {
		shift += n.rng.duration(0, n.Lag)
	}
	if n.Early > 0 && n.rng.below(8) == 0 {
		shift = -n.Early
	}
	n.schedule(event, n.clock.at(n.world.now).Add(after), n.world.step, shift)
}

// Notify implements [swim.Runtime].
func (r *effects) Notify(note swim.Notification[ID]) {
	n := (*Node)(r)
	w := n.world
	w.fold(uint64(note.Kind), uint64(note.Member.ID.Node)<<32|uint64(note.Member.ID.Life))
	if w.Trace != nil {
		w.emit(Event{Node: n.number, Kind: EventNotify, Note: note, Cause: w.step})
	}
	w.oracle.notified(n, note)
	w.reporter.notified(n, &note)
	if n.owner != nil {
		n.owner.notified(&note)
	}
	if n.OnNotify != nil {
		n.OnNotify(note)
	}
}
