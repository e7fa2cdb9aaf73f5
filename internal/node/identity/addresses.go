package identity

import (
	"context"
	"net"
	"net/netip"
	"strconv"

	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/localaddr"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/swim"
)

// withPort adds the port to an address that lacks it. A malformed address is returned unchanged.
func withPort(at string, port uint16) string {
	if a, err := input.Split(at, port); err == nil {
		return a.String()
	}
	return at
}

// isLiteral reports whether a "host:port" needs no lookup.
func isLiteral(hostport string) bool {
	_, err := netip.ParseAddrPort(hostport)
	return err == nil
}

// ThisMachine returns the addresses and the resolver of this machine.
func ThisMachine() localaddr.Machine {
	m := localaddr.This()
	m.Lookup = func(ctx context.Context, host string) ([]netip.Addr, error) { return testhook.Resolve(ctx, host) }
	return m
}

// MachineOf is like ThisMachine, but uses the network interfaces from the test hooks if they are
// set.
func MachineOf(hooks testhook.Hooks) localaddr.Machine {
	m := ThisMachine()
	if hooks.Interfaces != nil {
		m.Interfaces = func(localaddr.Detail) ([]localaddr.Interface, error) { return hooks.Interfaces() }
	}
	return m
}

// At returns the identity of a generation at an address. The zone of an IPv6 address may be
// the name of an interface.
func At(at netip.AddrPort, generation uint64) (swim.ID, error) {
	if iface, err := net.InterfaceByName(at.Addr().Zone()); err == nil {
		at = netip.AddrPortFrom(at.Addr().WithZone(strconv.Itoa(iface.Index)), at.Port())
	}
	return swim.NewID(at, generation)
}
