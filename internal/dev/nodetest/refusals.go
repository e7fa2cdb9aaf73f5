package nodetest

import (
	"net/netip"
	"syscall"

	"github.com/selkie-go/selkie/internal/simnet"
)

// Refuse lets a running machine look crashed to all others, and them to it, until the result is
// called. That happens when the proxy ends through which all its traffic passes.
func Refuse(network *simnet.Network, machine netip.Addr) (undo func()) {
	var before func(from, to netip.AddrPort) error
	isOver := false // The network's mutex guards it.
	network.Change(func(c *simnet.Conditions) {
		before = c.Reject
		c.Reject = func(from, to netip.AddrPort) error {
			switch {
			case !isOver && (from.Addr() == machine) != (to.Addr() == machine):
				return syscall.ECONNREFUSED
			case before != nil:
				return before(from, to)
			}
			return nil
		}
	})
	network.CloseConnectionsOf(machine)
	return func() { network.Change(func(*simnet.Conditions) { isOver = true }) }
}
