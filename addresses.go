package selkie

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/selkie-go/selkie/swim"
)

// defaultPort is the port of an address that lacks one.
const defaultPort = 7946

// withPort returns "host:port" of a host that may lack the port.
func withPort(at string, port uint16) string {
	host := strings.Trim(at, "[]")
	if _, err := netip.ParseAddr(host); isLiteral(at) || err != nil && strings.Contains(at, ":") {
		return at
	}
	return net.JoinHostPort(host, fmt.Sprint(port))
}

// parseBind reads [Config.Bind].
func parseBind(at string) (netip.AddrPort, error) {
	if at == "" {
		at = ":0"
	}
	found, err := net.ResolveUDPAddr("udp", withPort(at, defaultPort))
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("selkie: Config.Bind: %w", err)
	}
	if found.IP == nil {
		found.IP = net.IPv4(127, 0, 0, 1)
	}
	bind := found.AddrPort()
	return netip.AddrPortFrom(bind.Addr().Unmap(), bind.Port()), nil
}

// isLiteral reports whether a "host:port" needs no lookup.
func isLiteral(hostport string) bool {
	_, err := netip.ParseAddrPort(hostport)
	return err == nil
}

// splitHostPort takes a "host:port" apart. Neither part may be missing.
func splitHostPort(hostport string) (host string, port uint16, err error) {
	host, service, err := net.SplitHostPort(hostport)
	if err != nil {
		return "", 0, err
	}
	if host == "" || strings.ContainsAny(host, " ,/") {
		return "", 0, fmt.Errorf("%s: this is no host", hostport)
	}
	number, err := strconv.ParseUint(service, 10, 16)
	if err != nil || number == 0 {
		return "", 0, fmt.Errorf("%s: the port is not a number from 1 to 65535", hostport)
	}
	return host, uint16(number), nil
}

// resolve returns the IP addresses of a host. Tests replace it.
var resolve = func(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil // the resolver would drop its zone
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// lookup returns the addresses of a "host:port". If some are of our family, IPv4 or IPv6, the
// others are left out, because our socket may not reach them.
func lookup(ctx context.Context, hostport string, self netip.AddrPort) ([]netip.AddrPort, error) {
	host, port, err := splitHostPort(hostport)
	if err != nil {
		return nil, err
	}
	ips, err := resolve(ctx, host)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", hostport, err)
	}
	var ours, all []netip.AddrPort
	for _, ip := range ips {
		at := netip.AddrPortFrom(ip.Unmap(), port)
		all = append(all, at)
		if at.Addr().Is4() == self.Addr().Is4() {
			ours = append(ours, at)
		}
	}
	if len(ours) == 0 {
		return all, nil
	}
	return ours, nil
}

// identify returns the identity of a generation at an address. The zone of an IPv6 address may be
// the name of an interface.
func identify(at netip.AddrPort, generation uint64) (ID, error) {
	if iface, err := net.InterfaceByName(at.Addr().Zone()); err == nil {
		at = netip.AddrPortFrom(at.Addr().WithZone(strconv.Itoa(iface.Index)), at.Port())
	}
	return swim.NewID(at, generation)
}
