package resolver

import (
	"net/netip"

	"github.com/selkie-go/selkie/internal/catalog"
)

// This file applies rule E8, which keeps callers from the loopback addresses of other machines.

// isForeignLoopback reports whether a member offers an address that only its own machine can reach,
// and this node is on another one.
func (x *serviceIndex) isForeignLoopback(offered, member netip.AddrPort) bool {
	if !x.usesSockets {
		return false
	}
	return catalog.IsForeignLoopback(offered.Addr(), member.Addr(), x.view.Self().Addr().Addr())
}
