package selkie

import (
	"net/netip"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// This file applies rule E8, which keeps callers from the loopback addresses of other machines.

// usesSockets reports whether a transport is known to use the sockets of the system. Only then do
// the members' addresses tell machines apart. Members in memory share one loopback interface,
// whatever their addresses are.
func usesSockets(transport Transport) bool {
	link := tcplink.Of(transport)
	return hasUDPSocket(transport) || (link != nil && link.Status().IsSocket)
}

// isForeignLoopback reports whether a member offers an address that only its own machine can reach,
// and this node is on another one.
func (x *serviceIndex) isForeignLoopback(offered, member netip.AddrPort) bool {
	if !x.usesSockets {
		return false
	}
	return catalog.IsForeignLoopback(offered.Addr(), member.Addr(), x.view.self.Addr().Addr())
}
