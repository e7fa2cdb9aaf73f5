package stream

import "net/netip"

// exceedsPerSource reports whether [Limits.PerSource] forbids another stranger from an address. The
// mutex is held.
func (g *gate) exceedsPerSource(addr netip.Addr) bool {
	if g.limits.PerSource <= 0 {
		return false
	}
	open := 0
	for _, p := range g.strangers {
		if addrOf(p.socket.RemoteAddr()).Addr() == addr {
			open++
		}
	}
	return open >= g.limits.PerSource
}
