package catalog

import "net/netip"

// IsForeignLoopback applies rule E8 to an offered address. member and caller are the addresses of
// the member that offers it and of the node that asks. They count as one machine if they are equal,
// or if either is a loopback address, because no other machine could talk to that.
func IsForeignLoopback(offered, member, caller netip.Addr) bool {
	isSameMachine := member == caller || member.IsLoopback() || caller.IsLoopback()
	return offered.IsLoopback() && !isSameMachine
}
