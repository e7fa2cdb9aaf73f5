package localaddr

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// An Interface is a network interface of a machine.
type Interface struct {
	Name  string
	IsUp  bool
	Addrs []netip.Addr // without zones
	// Floating has those of Addrs whose prefix is /32 or /128, as that of a floating IP usually is.
	Floating []netip.Addr
}

// A Detail says what a list of interfaces has to include.
type Detail uint8

// On a host with many containers, the names and states cost far more than the addresses.
const (
	WithNames Detail = iota
	OnlyAddrs        // The names and states may be missing, and so may interfaces without an address.
)

// add adds an address with the length of its prefix.
func (i *Interface) add(ip netip.Addr, prefix int) {
	i.Addrs = append(i.Addrs, ip)
	if prefix == ip.BitLen() {
		i.Floating = append(i.Floating, ip)
	}
}

// An address is an IP address of an interface.
type address struct {
	ip         netip.Addr
	of         string
	isFloating bool
}

func addressesOf(all []Interface) (found []address) {
	for _, i := range all {
		for _, ip := range i.Addrs {
			if i.IsUp {
				found = append(found, address{ip: ip, of: i.Name, isFloating: slices.Contains(i.Floating, ip)})
			}
		}
	}
	return found
}

func has(all []Interface, ip netip.Addr) bool {
	return slices.ContainsFunc(all, func(i Interface) bool { return slices.Contains(i.Addrs, ip.Unmap().WithZone("")) })
}

// withZone returns the address as a socket needs it.
func (a address) withZone() netip.Addr {
	if a.ip.IsLinkLocalUnicast() {
		return a.ip.WithZone(a.of)
	}
	return a.ip
}

// list names some addresses, and counts the others.
func list(all []address) string {
	const most = 8
	if len(all) == 0 {
		return "no address"
	}
	var names []string
	for _, a := range all[:min(len(all), most)] {
		names = append(names, fmt.Sprintf("%v (%s)", a.ip, a.of))
	}
	if more := len(all) - most; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// address returns the one address of the interface. Link-local ones do not count, because an
// interface has them while it still waits for its real one.
func (i Interface) address(bound netip.Addr) (netip.Addr, error) {
	usable := slices.DeleteFunc(slices.Clone(i.Addrs), netip.Addr.IsLinkLocalUnicast)
	switch {
	case !i.IsUp:
		return netip.Addr{}, absent("%q: the interface is down", i.Name)
	case len(i.Addrs) == 0:
		return netip.Addr{}, absent("%q: the interface has no address", i.Name)
	case len(usable) == 0:
		return netip.Addr{}, absent("%q: the interface has only a link-local address: write %v if that is meant", i.Name, address{ip: i.Addrs[0], of: i.Name}.withZone())
	}
	i.Addrs = OfFamily(usable, bound)
	return only(i.Name, addressesOf([]Interface{i}), bound, netip.Addr{})
}

// inSubnet returns the one address of the machine in a subnet. Loopback and link-local addresses
// count only in a subnet of their kind.
func (m Machine) inSubnet(s string, bound netip.Addr) (netip.Addr, error) {
	subnet, err := netip.ParsePrefix(s)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("%.80q is not a subnet such as 10.0.0.0/8 or fd00::/64", s)
	}
	interfaces, err := m.Interfaces(WithNames)
	if err != nil {
		return netip.Addr{}, absent("%q: the interfaces cannot be listed: %w", s, err)
	}
	all, written := addressesOf(interfaces), subnet.Addr()
	matches := slices.DeleteFunc(slices.Clone(all), func(a address) bool {
		return !subnet.Contains(a.ip) || a.ip.IsLoopback() != written.IsLoopback() || a.ip.IsLinkLocalUnicast() != written.IsLinkLocalUnicast()
	})
	if len(matches) == 0 {
		return netip.Addr{}, absent("%q: this machine has no address in the subnet: it has %s", s, list(all))
	}
	return only(s, matches, bound, written)
}

// only returns the single address among the matches of a setting, or that of the socket, or the one
// that was written. A floating address does not count beside a single other one. The matches are of
// one family.
func only(setting string, matches []address, bound, written netip.Addr) (netip.Addr, error) {
	if bound.Is4() && matches[0].ip.Is6() {
		return netip.Addr{}, absent("%q matches only IPv6, and the socket at %v has only IPv4", setting, bound)
	}
	for _, a := range matches {
		if a.withZone() == bound || a.ip == written {
			return a.withZone(), nil
		}
	}
	fixed := slices.DeleteFunc(slices.Clone(matches), func(a address) bool { return a.isFloating })
	switch {
	case isOneAddress(fixed):
		return fixed[0].withZone(), nil
	case isOneAddress(matches):
		return matches[0].withZone(), nil
	}
	return netip.Addr{}, fmt.Errorf("%q matches several addresses: %s: name one, or a subnet that has only one", setting, list(matches))
}

// isOneAddress reports whether a list has exactly one address, which several interfaces may share.
func isOneAddress(all []address) bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(a address) bool { return a.withZone() != all[0].withZone() })
}
