package sim

import (
	"github.com/selkie-go/selkie/swim"
)

// A guard checks the promises of a single core.
type guard = swim.Guard[ID, uint32]

// guarded gives a node a new guard, which takes the current records for valid.
func (o *oracle) guarded(n *Node) { n.seen.guard = swim.NewGuard(n.core) }

// received tells the guard that the next input is a packet.
func (o *oracle) received(n *Node, packet []byte) {
	if g := n.seen.guard; g != nil {
		g.Received(packet)
	}
}

// fired tells the guard that the next input is a timer event.
func (o *oracle) fired(n *Node, event swim.Timer[ID]) {
	if g := n.seen.guard; g != nil {
		g.Fired(event)
	}
}

// sent gives the guard a packet that the node sends.
func (o *oracle) sent(n *Node, to ID, packet []byte) {
	if g := n.seen.guard; g != nil {
		g.Sent(to, packet)
	}
}

// checkGuard runs the checks of the guard after an input, and passes the changes of
// records to the oracle.
func (o *oracle) checkGuard(n *Node) {
	g := n.seen.guard
	if g == nil {
		return
	}
	if err := g.Check(); err != nil {
		o.report(n, err)
	}
	changes := g.Changes()
	for i := range changes {
		o.changed(n, &changes[i])
	}
}

// report records the violations that a guard found. Among dishonest members only the
// limits of packets and tables are checked.
func (o *oracle) report(n *Node, err error) {
	if all, ok := err.(interface{ Unwrap() []error }); ok {
		for _, one := range all.Unwrap() {
			o.report(n, one)
		}
		return
	}
	v, ok := err.(*swim.Violation)
	if ok && (o.honest || v.Invariant == "S13" || v.Invariant == "S16") {
		o.broken(v.Invariant, n, n.number, "%s", v.What)
	}
}
