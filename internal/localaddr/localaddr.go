// Package localaddr finds the address that a member binds to or advertises. It may be given as an
// IP address, a host name, an interface or a subnet, so that one configuration serves many
// machines.
package localaddr

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/input"
)

// A Lookup returns the IP addresses of a host name.
type Lookup func(ctx context.Context, host string) ([]netip.Addr, error)

// A Machine knows its interfaces, and the addresses of names.
type Machine struct {
	Interfaces func(Detail) ([]Interface, error)
	Lookup     Lookup
	IsListed   func(ctx context.Context, host string) bool // the hosts file has it
}

// An Absent is the error for an address that the machine does not have at the moment, or a name
// that cannot be looked up. Unlike other errors, it may end without a change of the setting.
type Absent struct{ error }

func (e Absent) Unwrap() error { return e.error }

func absent(format string, args ...any) error { return Absent{fmt.Errorf(format, args...)} }

// Bind returns the address to listen at. Without a host that is 127.0.0.1, and without a port 7946.
// IPv4 is preferred. An error begins with the quoted address or host.
func (m Machine) Bind(ctx context.Context, s string) (netip.AddrPort, error) {
	found, err := m.find(ctx, s, netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), input.DefaultPort), netip.Addr{})
	if err != nil {
		return netip.AddrPort{}, err
	}
	return found[0], nil
}

// Advertise returns the addresses at which others may reach a socket, which gives a missing host or
// port. Its family is preferred. Only a host name has several. An error begins with the quoted
// address or host.
func (m Machine) Advertise(ctx context.Context, s string, bound netip.AddrPort) ([]netip.AddrPort, error) {
	found, err := m.find(ctx, s, bound, bound.Addr())
	switch {
	case err != nil:
		return nil, err
	case found[0].Addr().IsUnspecified():
		return nil, fmt.Errorf("%.80q is all addresses of this machine: name the one that others reach", s)
	case found[0].Port() == 0:
		return nil, fmt.Errorf("%.80q: nobody can reach port 0", s)
	}
	return found, nil
}

// find returns at least one address. preset has the parts that s lacks, and bound is the address of
// the socket if there is one.
func (m Machine) find(ctx context.Context, s string, preset netip.AddrPort, bound netip.Addr) (found []netip.AddrPort, err error) {
	a, err := input.Split(s, preset.Port())
	if err != nil {
		return nil, err
	}
	ips := []netip.Addr{preset.Addr()}
	switch at, isLiteral := a.Literal(); {
	case strings.Contains(a.Host, "/"):
		ips[0], err = m.inSubnet(a.Host, bound)
	case isLiteral:
		ips[0] = at.Addr()
	case a.Host != "":
		ips, err = m.named(ctx, s, a.Host, bound)
	}
	if err != nil {
		return nil, err
	}
	for _, ip := range ips {
		found = append(found, netip.AddrPortFrom(ip, a.Port))
	}
	return found, nil
}

// named returns the addresses of a host or an interface. s is the whole setting.
func (m Machine) named(ctx context.Context, s, name string, bound netip.Addr) ([]netip.Addr, error) {
	all, _ := m.Interfaces(WithNames) // host names work where the interfaces cannot be listed
	i := slices.IndexFunc(all, func(i Interface) bool { return i.Name == name })
	if i >= 0 && !m.isHostToo(ctx, name, all) {
		ip, err := all[i].address(bound)
		return []netip.Addr{ip}, err
	}
	if _, err := input.ParseAddress(s, 0); err != nil {
		return nil, err
	}
	ips, err := m.Lookup(ctx, name)
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound || err == nil && len(ips) == 0 {
		return nil, &Unknown{name, all, err}
	}
	if err != nil {
		return nil, absent("%q is not an interface, and cannot be looked up: %w: this machine has %s", name, err, list(addressesOf(all)))
	}
	return OfFamily(ips, bound), nil
}

// An Unknown is the error for a name that neither a host nor an interface has.
type Unknown struct {
	name       string
	interfaces []Interface
	lookup     error
}

func (e *Unknown) Error() string {
	return fmt.Sprintf("%q: no such host or interface: this machine has %s", e.name, list(addressesOf(e.interfaces)))
}

func (e *Unknown) Unwrap() error { return e.lookup }

// hostTime is how long a name server has to say that the name of an interface is that of a host,
// too.
const hostTime = time.Second

// isHostToo reports whether the name of an interface is meant as a host. A name server counts only
// if it names this machine, because some answer to any name.
func (m Machine) isHostToo(ctx context.Context, name string, all []Interface) bool {
	ctx, cancel := context.WithTimeout(ctx, hostTime)
	defer cancel()
	if m.IsListed(ctx, name) {
		return true
	}
	ips, _ := m.Lookup(ctx, name) // usually there is no such host
	return slices.ContainsFunc(ips, func(ip netip.Addr) bool { return has(all, ip) })
}

// Has reports whether an address is one of this machine. It is true if the interfaces cannot be
// listed.
func (m Machine) Has(ip netip.Addr) bool {
	if ip.IsUnspecified() || ip.IsLoopback() {
		return true
	}
	all, err := m.Interfaces(OnlyAddrs)
	return err != nil || has(all, ip)
}

// Addresses names the addresses of the machine, apart from loopback and link-local ones.
func (m Machine) Addresses() string {
	all, _ := m.Interfaces(WithNames) // without them it has no address to name
	return list(slices.DeleteFunc(addressesOf(all), func(a address) bool { return a.ip.IsLoopback() || a.ip.IsLinkLocalUnicast() }))
}

// OtherSource returns the address from which a socket on all addresses sends to another machine, if
// this machine has the advertised address and that is not the one. It sends nothing.
func (m Machine) OtherSource(ctx context.Context, advertised netip.Addr, to netip.AddrPort) netip.Addr {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", to.String())
	if err != nil {
		return netip.Addr{}
	}
	source, _ := netip.ParseAddrPort(conn.LocalAddr().String())
	if conn.Close() != nil || source.Addr() == advertised || advertised.IsLoopback() || !m.Has(advertised) {
		return netip.Addr{}
	}
	return source.Addr()
}

// OfFamily returns the addresses of the family of ours, or of IPv4 if that is zero. If there is
// none, it returns all. Addresses of IPv4 are not mapped.
func OfFamily(ips []netip.Addr, ours netip.Addr) []netip.Addr {
	var same, all []netip.Addr
	for _, ip := range ips {
		ip = ip.Unmap()
		if all = append(all, ip); ip.Is6() == ours.Is6() {
			same = append(same, ip)
		}
	}
	if len(same) == 0 {
		return all
	}
	return same
}
