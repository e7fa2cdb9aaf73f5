package memberlist

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/transport/stream"
	"github.com/selkie-go/selkie/transport/udp"
)

// A NetTransportConfig holds the settings of a [NetTransport].
type NetTransportConfig struct {
	BindAddrs    []string // IP addresses or host names, "" for all; at least one, and datagrams are sent from the first
	BindPort     int      // for UDP and TCP at all of them; 0 for any that is free
	Logger       *log.Logger
	MetricLabels []metricLabel
}

// A NetTransport is a [NodeAwareTransport] over UDP and TCP.
type NetTransport struct {
	inbox
	config    NetTransportConfig
	listeners []*net.TCPListener
	sockets   []*udp.Conn
	receiver  atomic.Pointer[func(*Packet)] // takes the place of PacketCh, to wake no second goroutine
}

const bindTries = 10 // a port that is free for TCP may be taken for UDP

// NewNetTransport listens at all addresses, or at none and returns an error.
func NewNetTransport(config *NetTransportConfig) (*NetTransport, error) {
	if len(config.BindAddrs) == 0 {
		return nil, errors.New("at least one bind address is required")
	}
	for try := 1; ; try++ {
		t := &NetTransport{inbox: newInbox(0), config: *config}
		err := t.listen()
		if err == nil {
			return t, nil
		}
		if _ = t.Shutdown(); config.BindPort != 0 || try == bindTries {
			return nil, err
		}
	}
}

func (t *NetTransport) listen() error {
	port := t.config.BindPort
	for _, addr := range t.config.BindAddrs {
		local, err := resolveBindAddr(addr)
		if err != nil {
			return fmt.Errorf("invalid bind address %q: %w", addr, err)
		}
		local.Port = port
		listener, err := net.ListenTCP("tcp", local)
		if err != nil {
			return err
		}
		t.listeners = append(t.listeners, listener)
		port = t.GetAutoBindPort()
		socket, err := udp.Listen(listener.Addr().(*net.TCPAddr).AddrPort()) // of both families, if the listener is
		if err != nil {
			return err
		}
		t.sockets = append(t.sockets, socket)
		buf := make([]byte, 1<<16)
		go t.repeat(func() error { return t.accept(listener) })
		go t.repeat(func() error { return t.read(socket, buf) })
	}
	return nil
}

// resolveBindAddr returns the address for an IP, also in brackets, or a host name. Only "" and the
// wildcards stand for all addresses.
func resolveBindAddr(addr string) (*net.TCPAddr, error) {
	host := strings.TrimSuffix(strings.TrimPrefix(addr, "["), "]")
	local, err := net.ResolveTCPAddr("tcp", net.JoinHostPort(host, "0"))
	if err == nil && addr != "" && net.ParseIP(host) == nil && (local.IP == nil || local.IP.IsUnspecified()) {
		return nil, errors.New("it names no address of this machine")
	}
	return local, err
}

// repeat calls f until the transport is closed. It waits longer after each error in a row.
func (t *NetTransport) repeat(f func() error) {
	for wait := time.Duration(0); ; {
		switch err := f(); {
		case err == nil:
			wait = 0
		case errors.Is(err, net.ErrClosed):
			return
		default:
			cmp.Or(t.config.Logger, log.Default()).Printf("[ERR] memberlist: %v", err)
			<-time.After(wait)
			wait = clamp(2*wait, time.Millisecond, time.Second)
		}
	}
}

func (t *NetTransport) accept(listener net.Listener) error {
	conn, err := listener.Accept()
	if err != nil {
		return err
	}
	return t.IngestStream(conn)
}

func (t *NetTransport) read(socket *udp.Conn, buf []byte) error {
	n, from, err := socket.ReadFrom(buf)
	if err != nil {
		return err
	}
	count(t.config.MetricLabels, n, "udp", "received")
	p := &Packet{bytes.Clone(buf[:n]), net.UDPAddrFromAddrPort(from), time.Now()}
	if receive := t.receiver.Load(); receive != nil {
		(*receive)(p)
		return nil
	}
	return deliver(t.packets, p, t.closed)
}

func (t *NetTransport) bound() *net.TCPAddr { return t.listeners[0].Addr().(*net.TCPAddr) }

// GetAutoBindPort returns the port that the transport listens at.
func (t *NetTransport) GetAutoBindPort() int { return t.bound().Port }

// FinalAdvertiseAddr returns ip and port, or else the first bind address. If that stands for all
// addresses, it returns a private address of the machine. Without one "0.0.0.0" is an error, and "" or "::"
// give a public address, or else loopback.
func (t *NetTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if ip != "" {
		addr, err := netip.ParseAddr(ip)
		if err != nil {
			return nil, 0, fmt.Errorf("failed to parse advertise address %q", ip)
		}
		return addr.Unmap().AsSlice(), port, nil
	}
	bound := t.bound()
	if !bound.IP.IsUnspecified() {
		return bound.IP, bound.Port, nil
	}
	own, err := chooseAddress(t.config.BindAddrs[0], ownAddresses())
	return own.To16(), bound.Port, err // in 16 bytes, as the original does here
}

// chooseAddress returns the address to advertise for a bind address that stands for all.
func chooseAddress(bind string, own []net.IP) (net.IP, error) {
	if i := slices.IndexFunc(own, isPrivate); i >= 0 {
		return own[i], nil
	}
	if bind == "0.0.0.0" {
		return nil, errors.New("no private IP address found: set AdvertiseAddr")
	}
	if i := slices.IndexFunc(own, net.IP.IsGlobalUnicast); i >= 0 {
		return own[i], nil
	}
	return net.IPv4(127, 0, 0, 1), nil
}

// ownAddresses returns the addresses of the machine, that of the default route first.
func ownAddresses() (ips []net.IP) {
	if route, err := net.Dial("udp", "203.0.113.1:9"); err == nil { // this sends nothing
		ips = append(ips, route.LocalAddr().(*net.UDPAddr).IP)
		route.Close()
	}
	addrs, _ := net.InterfaceAddrs()
	for _, addr := range addrs {
		if network, ok := addr.(*net.IPNet); ok {
			ips = append(ips, network.IP)
		}
	}
	return ips
}

// isPrivate reports whether an address is routed, but not on the internet (RFC 6890).
func isPrivate(ip net.IP) bool {
	others, _ := ParseCIDRs([]string{"100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "240.0.0.0/4"})
	return ip.IsPrivate() || slices.ContainsFunc(others, func(n net.IPNet) bool { return n.Contains(ip) })
}

// WriteTo implements [Transport]. If the send buffer is full, it waits for room, at most 10 seconds.
func (t *NetTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	err := whileBufferIsFull(func() error { return t.tryWrite(b, addr) })
	return time.Now(), err
}

// maxBufferWait is well above the 3 s for which Linux holds the datagrams for a dead machine.
const maxBufferWait = 10 * time.Second

func isBufferFull(err error) bool { return errors.Is(err, syscall.EAGAIN) }

// whileBufferIsFull repeats a write that finds no room. It polls, because to wait in the socket would block the
// writes of the protocol.
func whileBufferIsFull(write func() error) error {
	err := write()
	for began, pause := time.Now(), 50*time.Microsecond; isBufferFull(err) && time.Since(began) < maxBufferWait; err = write() {
		<-time.After(pause)
		pause = min(2*pause, 2*time.Millisecond)
	}
	return err
}

// tryWrite is WriteTo without waiting for room.
func (t *NetTransport) tryWrite(b []byte, addr string) error {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		resolved, err := net.ResolveUDPAddr("udp", addr)
		if err != nil {
			return err
		}
		to = resolved.AddrPort()
	}
	return t.sockets[0].WriteTo(b, to)
}

// WriteToAddress implements [NodeAwareTransport].
func (t *NetTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

// DialTimeout implements [Transport]. On Linux its error tells a firewall that rejects from a closed port, if it
// has an IP address and a timeout.
func (t *NetTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil || timeout == 0 || to.Addr().IsUnspecified() { // net.Dial tries both versions of IP for ::
		return net.DialTimeout("tcp", addr, timeout)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := stream.Dial(ctx, netip.AddrPort{}, to, stream.Limits{})
	if err != nil {
		return nil, err
	}
	if socket, ok := c.Conn.(*net.TCPConn); ok { // with the settings of net.Dial; if they fail, so does its first use
		_, _ = socket.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true}), socket.SetDeadline(time.Time{})
	}
	return c.Conn, nil
}

// DialAddressTimeout implements [NodeAwareTransport].
func (t *NetTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// Shutdown closes all sockets. Streams that are open stay so.
func (t *NetTransport) Shutdown() error {
	t.close()
	for _, listener := range t.listeners {
		listener.Close()
	}
	for _, socket := range t.sockets {
		socket.Close()
	}
	return nil
}
