package faults

import (
	"fmt"
	"net/netip"
)

// An identityKind says what makes up the identities and headers of a cluster. Their sizes decide
// whether an answer fits into the bytes of its question.
type identityKind struct {
	// isIPv6 gives the machines addresses that they have chosen themselves, and that share little.
	isIPv6 bool
	// isPlain leaves out names and keys, as the README's program does.
	isPlain bool
}

// identityKindOf gives four in thirteen seeds IPv6, and makes half of those plain.
func identityKindOf(seed uint64) identityKind {
	switch seed % 13 {
	case 2, 7:
		return identityKind{isIPv6: true}
	case 8, 9:
		return identityKind{isIPv6: true, isPlain: true}
	}
	return identityKind{}
}

// address returns the address of a machine, by its number from 1. Machines that have moved are in
// another network.
func (k identityKind) address(number byte, hasMoved bool) netip.AddrPort {
	const port = 7946
	switch {
	case k.isIPv6 && hasMoved:
		return netip.MustParseAddrPort(fmt.Sprintf("[2001:db8:2::%x00:5ff:fe00:1]:%d", number, port))
	case k.isIPv6:
		return netip.MustParseAddrPort(fmt.Sprintf("[2001:db8:1::%x00:5ff:fe00:1]:%d", number, port))
	case hasMoved:
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 51, 100, number}), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, number}), port)
}

// anySubnet returns a value for Config.Advertise that stands for the address of a machine.
func (k identityKind) anySubnet() string {
	if k.isIPv6 {
		return "2001:db8::/32"
	}
	return "0.0.0.0/0"
}

// checkIntroductions checks that each member has had an answer from every other one. Without that,
// it would neither probe that member nor gossip with it.
func (c *cluster) checkIntroductions() *violation {
	if !c.identities.isPlain || c.isLarge() {
		return nil
	}
	for _, p := range c.running() {
		for _, q := range c.running() {
			isReached := p == q
			p.loop.DoIfOpen(func() { isReached = isReached || p.loop.Core().Reached(q.Self().ID) })
			if !isReached {
				return violated("", "%v has never had an answer from %v", p, q)
			}
		}
	}
	return nil
}
