package simnet

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// maxWaiting is how many datagrams wait at a socket to be read, and how many connections to be
// accepted.
const maxWaiting = 1024

// A Socket is the UDP and TCP port of one process. It is a selkie.StreamTransport, and a
// tcp.Network.
type Socket struct {
	host     *Host
	received chan datagram
	accepted chan *conn
	closed   chan struct{}
}

type datagram struct {
	from    netip.AddrPort
	payload []byte
}

// Listen powers the host on, and opens its port. It panics if another socket has the port.
func (h *Host) Listen() *Socket {
	s, ok := h.TryListen(maxWaiting, maxWaiting)
	if !ok {
		panic("simnet: " + h.addr.String() + " is in use")
	}
	return s
}

// TryListen is like Listen, but reports whether the port was free. The socket has room for so many
// datagrams that are not read, and connections that are not accepted.
func (h *Host) TryListen(datagrams, connections int) (s *Socket, ok bool) {
	h.locked(func() {
		if h.socket != nil {
			return
		}
		s = &Socket{host: h, received: make(chan datagram, datagrams), accepted: make(chan *conn, connections), closed: make(chan struct{})}
		h.socket = s
		h.isOff = false
	})
	return s, s != nil
}

// Host returns the machine of the socket.
func (s *Socket) Host() *Host { return s.host }

// LocalAddr returns the address of the host.
func (s *Socket) LocalAddr() netip.AddrPort { return s.host.addr }

func (s *Socket) isOpen() bool { return s.host.socket == s }

// isClosed is the opposite of isOpen, and needs no mutex.
func (s *Socket) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

func (s *Socket) isFull() bool { return len(s.accepted) == cap(s.accepted) }

// Close frees the port, and resets the connections that were not accepted. The others stay open.
func (s *Socket) Close() error {
	s.host.locked(s.close)
	return nil
}

func (s *Socket) close() {
	if !s.isOpen() {
		return
	}
	s.host.socket = nil
	close(s.closed)
	for {
		select {
		case c := <-s.accepted:
			c.close()
		default:
			return
		}
	}
}

// Kill closes the port and all connections of the host, as the system does for a process that has
// crashed. Nothing that the process does afterwards reaches the network.
func (s *Socket) Kill() {
	s.host.locked(func() {
		s.host.resumes = time.Time{}
		s.host.thaws = time.Time{}
		s.host.isPumping = false
		s.close()
		for c := range s.host.conns {
			c.close()
		}
	})
}

// WriteTo sends a datagram. A lost one is no error.
func (s *Socket) WriteTo(b []byte, to netip.AddrPort) error {
	n := s.host.network
	n.mu.Lock()
	defer n.unlock()
	if !s.isOpen() {
		return net.ErrClosed
	}
	if s.host.frozenFor() == 0 {
		s.host.deliver(n.host(to), b)
	}
	return nil
}

// deliver sends a datagram to the process that listens at a host when it arrives.
func (h *Host) deliver(to *Host, b []byte) {
	h.network.tracer.add(datagramPacket, h, to, b)
	delay, arrives := h.sendDatagram(to, len(b))
	fates := &h.network.fates
	fates.Sent++
	if !arrives || h.network.isTooLarge(len(b)) {
		fates.Lost++
		return
	}
	d := datagram{h.addr, bytes.Clone(b)}
	h.network.events.after(delay, func() {
		if to.socket == nil || to.isOff {
			fates.Nowhere++
			return
		}
		select {
		case to.socket.received <- d:
			fates.Delivered++
		default:
			fates.Dropped++
		}
	})
}

// ReadFrom waits for a datagram. The only error is [net.ErrClosed].
func (s *Socket) ReadFrom(b []byte) (int, netip.AddrPort, error) {
	if s.isClosed() {
		return 0, netip.AddrPort{}, net.ErrClosed
	}
	select {
	case d := <-s.received:
		var handling time.Duration
		s.host.locked(func() { handling = s.host.resources.Handling + s.host.frozenFor() })
		err := s.sleep(context.Background(), handling)
		return copy(b, d.payload), d.from, err
	case <-s.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

// Refused sends a datagram, and reports whether the other machine or its firewall answers that no
// process listens there.
func (s *Socket) Refused(ctx context.Context, b []byte, at netip.AddrPort) bool {
	from, n := s.host, s.host.network
	var roundTrip time.Duration
	var isRefused bool
	from.locked(func() {
		if !s.isOpen() {
			return
		}
		to := n.host(at)
		from.deliver(to, b)
		roundTrip = from.queueDelay() + 2*n.latency(from, to)
		isRefused = errors.Is(n.rejection(from, to), syscall.ECONNREFUSED) ||
			to.socket == nil && !n.isTooLarge(len(b)) && !n.losesDatagram(from, to) && !n.losesDatagram(to, from)
	})
	return s.sleep(ctx, roundTrip) == nil && isRefused
}

// Dial opens a connection. The error wraps [syscall.ECONNREFUSED] if no process listens at the
// address.
func (s *Socket) Dial(ctx context.Context, at netip.AddrPort) (net.Conn, error) {
	if s.isClosed() {
		return nil, net.ErrClosed
	}
	to := s.host.network.Host(at)
	s.host.locked(func() { s.host.sent.Dials++ })
	for timeout := time.Second; ; timeout = min(2*timeout, longestTimeout) {
		wait, isAnswered := s.shakeHands(to)
		if !isAnswered {
			wait = timeout
		}
		err := s.sleep(ctx, wait)
		if err != nil {
			return nil, err
		}
		if isAnswered {
			return s.connect(to)
		}
	}
}

// shakeHands sends the first packet of a connection. It reports whether an answer will come, and
// after how long.
func (s *Socket) shakeHands(to *Host) (roundTrip time.Duration, isAnswered bool) {
	from, n := s.host, s.host.network
	n.mu.Lock()
	defer n.unlock()
	n.tracer.add(handshakePacket, from, to, nil)
	roundTrip = from.send(to, 1, 0)
	if n.rejection(from, to) != nil {
		return roundTrip + n.latency(to, from), true
	}
	if n.losesSegment(from, to) || n.cutsConnection(from, to) || to.socket != nil && to.socket.isFull() {
		return 0, false
	}
	return roundTrip + to.send(from, 1, 0), !n.losesSegment(to, from)
}

// connect completes a handshake. The other side can accept the connection when the last packet of
// that has arrived.
func (s *Socket) connect(to *Host) (net.Conn, error) {
	from, n := s.host, s.host.network
	n.mu.Lock()
	defer n.unlock()
	listener, refusal := to.socket, n.rejection(from, to)
	switch {
	case !s.isOpen():
		return nil, net.ErrClosed
	case refusal != nil:
		return nil, refusal
	case listener == nil:
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to.addr), Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	ours, theirs := newConnection(from, to)
	n.events.after(n.latency(from, to), func() {
		if listener.isOpen() && !listener.isFull() {
			listener.accepted <- theirs
		} else {
			theirs.close()
		}
	})
	return ours, nil
}

// Accept waits for a connection. The only error is [net.ErrClosed].
func (s *Socket) Accept() (net.Conn, error) {
	select {
	case c := <-s.accepted:
		return c, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// sleep waits for some time, unless the context ends or the socket is closed.
func (s *Socket) sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return context.Cause(ctx)
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-s.closed:
		return net.ErrClosed
	}
}
