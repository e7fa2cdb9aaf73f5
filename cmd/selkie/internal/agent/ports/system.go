package ports

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/transport/stream"
)

// A System is the machine whose ports are watched. Any goroutine may call it.
type System interface {
	// Sockets returns the sockets at some ports. The error is [errors.ErrUnsupported] on a system
	// that is never asked.
	Sockets(wanted map[uint16]bool) (Table, error)
	// Connect opens a TCP connection and closes it, if the address is one of this machine.
	Connect(ctx context.Context, to netip.AddrPort) Answer
	// Send sends an empty datagram. The answer is never [Accepted], because a server need not reply.
	Send(ctx context.Context, to netip.AddrPort) Answer
	// MayLeadToLoopback reports whether the machine is set up to pass the callers of an address on
	// to loopback. A test connection need not take that way.
	MayLeadToLoopback(ip netip.Addr) bool
}

// An Answer is the result of a test connection.
type Answer uint8

// A test connection has one of these results.
const (
	Unknown  Answer = iota // The address is not one of this machine, or the attempt has not ended.
	Refused                // Nothing listens, and no rule of the firewall leads to a server.
	Accepted               // A server has taken the connection.
)

// connectTimeout is ample for a connection that stays in the machine.
const connectTimeout = 500 * time.Millisecond

// Kernel is the [System] on which the process runs.
type Kernel struct{}

// Connect implements [System].
func (Kernel) Connect(ctx context.Context, to netip.AddrPort) Answer {
	if !isLocal(to.Addr()) {
		return Unknown
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	// Unlike a dial of package net, this one learns of a refusal in time on Windows too.
	conn, err := stream.Dial(ctx, netip.AddrPort{}, to, stream.Limits{})
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return Refused
	case err != nil:
		return Unknown
	}
	conn.Close()
	return Accepted
}

// Send implements [System].
func (Kernel) Send(ctx context.Context, to netip.AddrPort) Answer {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", to.String())
	if err != nil {
		return Unknown
	}
	defer conn.Close()
	err = conn.SetDeadline(time.Now().Add(connectTimeout))
	if err == nil {
		_, err = conn.Write(nil)
	}
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return Refused
	}
	return Unknown
}
