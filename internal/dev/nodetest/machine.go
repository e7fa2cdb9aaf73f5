package nodetest

import (
	"context"
	"net"
	"net/netip"
	"sync"

	"github.com/selkie-go/selkie/internal/localaddr"
	"github.com/selkie-go/selkie/internal/simnet"
)

// AnySubnet is a value for Config.Advertise that stands for the address of a [Machine].
const AnySubnet = "0.0.0.0/0"

// A Machine has one interface, whose address a test can change.
type Machine struct {
	network *simnet.Network

	mu     sync.Mutex
	at     netip.AddrPort
	socket *simnet.Socket // nil until ListenOnAll
}

// NewMachine returns a machine that has an address of a simulated network.
func NewMachine(network *simnet.Network, at netip.AddrPort) *Machine {
	return &Machine{network: network, at: at}
}

// Interfaces is for the hooks of a node on the machine.
func (m *Machine) Interfaces() ([]localaddr.Interface, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return []localaddr.Interface{{Name: "eth0", IsUp: true, Addrs: []netip.Addr{m.at.Addr()}}}, nil
}

// Readdress changes only what [Machine.Interfaces] returns.
func (m *Machine) Readdress(ip netip.Addr) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = netip.AddrPortFrom(ip, m.at.Port())
}

// MoveTo gives the machine another address, at which the socket of [Machine.ListenOnAll] goes on.
// Nothing answers at the old one any more.
func (m *Machine) MoveTo(at netip.AddrPort) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.socket
	m.at, m.socket = at, m.network.Host(at).Listen()
	old.Host().PowerOff()
	_ = old.Close() // It never fails.
}

// Socket returns the socket at the present address of the machine.
func (m *Machine) Socket() *simnet.Socket {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.socket
}

// ListenOnAll returns a transport that is bound to all addresses of the machine.
func (m *Machine) ListenOnAll() *Wildcard {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.socket = m.network.Host(m.at).Listen()
	return &Wildcard{m}
}

// A Wildcard is a transport that follows its machine to a new address.
type Wildcard struct{ machine *Machine }

// LocalAddr implements [selkie.Transport].
func (w *Wildcard) LocalAddr() netip.AddrPort {
	at := w.machine.Socket().LocalAddr()
	if at.Addr().Is6() {
		return netip.AddrPortFrom(netip.IPv6Unspecified(), at.Port())
	}
	return netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port())
}

// ReadFrom implements [selkie.Transport].
func (w *Wildcard) ReadFrom(b []byte) (int, netip.AddrPort, error) {
	for {
		used := w.machine.Socket()
		n, from, err := used.ReadFrom(b)
		if err == nil || used == w.machine.Socket() {
			return n, from, err
		}
	}
}

// Accept implements [selkie.StreamTransport].
func (w *Wildcard) Accept() (net.Conn, error) {
	for {
		used := w.machine.Socket()
		conn, err := used.Accept()
		if err == nil || used == w.machine.Socket() {
			return conn, err
		}
	}
}

// WriteTo implements [selkie.Transport].
func (w *Wildcard) WriteTo(b []byte, to netip.AddrPort) error {
	return w.machine.Socket().WriteTo(b, to)
}

// Dial implements [selkie.StreamTransport].
func (w *Wildcard) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return w.machine.Socket().Dial(ctx, to)
}

// Refused is [simnet.Socket.Refused].
func (w *Wildcard) Refused(ctx context.Context, b []byte, to netip.AddrPort) bool {
	return w.machine.Socket().Refused(ctx, b, to)
}

// Close implements [selkie.Transport].
func (w *Wildcard) Close() error { return w.machine.Socket().Close() }
