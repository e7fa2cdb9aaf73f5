package selkietest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/internal/simnet"
)

// The node listens on nodePort, and the program's own connections come from dialPort.
const (
	nodePort = 7946
	dialPort = 65535
)

// A Machine gives a process access to the simulated network, in place of package net. Its
// connections suffer from the same faults as the node, and end with the process. Any goroutine may
// use it.
type Machine struct {
	network *network
	ip      netip.Addr
	dialler *simnet.Socket

	mu      sync.Mutex
	zone    string
	sockets []*simnet.Socket
	isDead  bool
	thaws   time.Time // The latest freeze ends then.
}

type machineKey struct{}

// MachineOf returns the machine of a process, given the context of its start function. It returns
// nil for any other context.
func MachineOf(ctx context.Context) *Machine {
	m, _ := ctx.Value(machineKey{}).(*Machine)
	return m
}

// Listen opens a TCP port of the machine.
func (m *Machine) Listen(port uint16) (net.Listener, error) {
	if port == 0 {
		return nil, fmt.Errorf("selkietest: choose a port other than 0, as each machine has all of them: %w", syscall.EINVAL)
	}
	socket := m.open(port)
	if socket == nil {
		return nil, fmt.Errorf("selkietest: the port %d is in use, or the process has ended: %w", port, syscall.EADDRINUSE)
	}
	return listener{socket}, nil
}

// open returns a new socket, or nil if the port is in use or the process has ended.
func (m *Machine) open(port uint16) *simnet.Socket {
	const backlog = 1024
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isDead {
		return nil
	}
	host := m.network.engine.Host(netip.AddrPortFrom(m.ip, port))
	socket, ok := host.TryListen(backlog, backlog)
	if !ok {
		return nil
	}
	host.SetZone(m.zone)
	if left := time.Until(m.thaws); left > 0 {
		host.Freeze(left)
	}
	m.sockets = append(m.sockets, socket)
	return socket
}

// A listener is a socket as a [net.Listener].
type listener struct{ socket *simnet.Socket }

func (l listener) Accept() (net.Conn, error) { return l.socket.Accept() }
func (l listener) Close() error              { return l.socket.Close() }
func (l listener) Addr() net.Addr            { return net.TCPAddrFromAddrPort(l.socket.LocalAddr()) }

// DialContext opens a TCP connection, like the method of [net.Dialer]. The host of the address is an
// IP address or the name of a member.
func (m *Machine) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if network != "tcp" && network != "tcp4" {
		return nil, net.UnknownNetworkError(network)
	}
	to, err := m.network.resolve(address)
	if err != nil {
		return nil, err
	}
	conn, err := m.dialler.Dial(ctx, to)
	if _, isExplained := err.(*net.OpError); err != nil && !isExplained { //nolint:errorlint // Only the outermost error counts.
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return conn, err
}

// eachSocket calls a function for every socket that the process has opened.
func (m *Machine) eachSocket(visit func(*simnet.Socket)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.sockets {
		visit(s)
	}
}

func (m *Machine) setZone(zone string) {
	m.mu.Lock()
	m.zone = zone
	m.mu.Unlock()
	m.eachSocket(func(s *simnet.Socket) { s.Host().SetZone(zone) })
}

func (m *Machine) freeze(d time.Duration) {
	m.mu.Lock()
	m.thaws = time.Now().Add(d)
	m.mu.Unlock()
	m.eachSocket(func(s *simnet.Socket) { s.Host().Freeze(d) })
}

func (m *Machine) powerOff() {
	m.network.change(func(f *faults) { f.isOff[m.ip] = true })
	m.eachSocket(func(s *simnet.Socket) { s.Host().PowerOff() })
}

func (m *Machine) kill() {
	m.mu.Lock()
	m.isDead = true
	m.mu.Unlock()
	m.eachSocket((*simnet.Socket).Kill)
}
