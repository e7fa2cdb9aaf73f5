// Package tcp is a transport for networks without UDP, and for clusters that admit members by
// certificate. It carries datagrams and streams over TCP, plain or with mutual TLS 1.3.
//
//	certificates, err := tcp.Files("member.pem", "member.key", "ca.pem", "members.example.com")
//	...
//	transport, err := tcp.Listen(netip.MustParseAddrPort("0.0.0.0:7946"), tcp.Config{TLS: certificates})
//	...
//	node, err := selkie.Start(ctx, selkie.Config{Transport: transport, Seeds: seeds})
//
// All members of a cluster need the same transport. Up to 40 members all connect to each other, and
// in a larger cluster each talks to about 20. Beyond 48 peers, connections are closed after an idle
// minute. The node reports what is wrong with certificates among its problems. A type that wraps a
// [Transport] has to embed it.
package tcp

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/transport/stream"
)

// A Config has the settings of a [Transport].
type Config struct {
	// TLS returns our certificate and the rules for those of others, as the result of [Files] does.
	// It is nil for plain TCP.
	//
	// It is called for each connection, and every 1.5 s. When it returns another pointer, open
	// connections are verified again, and those with an older certificate of ours are replaced.
	// While that certificate is valid, it is offered to members that refuse the new one, and stays
	// in use if we would refuse the new one ourselves.
	//
	// ServerName is the DNS name or URI that every member has, callers too; a wildcard does not
	// stand for it. Without it, callers need no name, and the others the IP address that was
	// dialled. A callback can take the place of all that: set InsecureSkipVerify and
	// RequireAnyClientCert. Callbacks also get our own certificate, and those that an operator
	// checks with 'selkie access'. Versions, protocols and resumption are set by the transport, and
	// GetConfigForClient is not allowed.
	TLS func() *tls.Config
	// MaxConns is how many connections may carry datagrams, 2,048 by default. A member takes one
	// with TLS, and two without or behind a proxy. Beyond that the least recently used one is
	// closed, which is slow, and a problem of the node.
	MaxConns int
}

// A Transport is a selkie.StreamTransport. Its methods may be called concurrently.
type Transport struct {
	handle
	network Network
	certs   *certificates // nil for plain TCP
	server  *server       // nil unless the port is shared

	ctx     context.Context
	stop    context.CancelFunc
	workers workers
	close   func() error

	node       atomic.Pointer[tcplink.Node]
	open       registry
	peers      *peers
	handshakes chan struct{} // has an element for each that we have begun for datagrams
	received   chan datagram
	accepted   chan net.Conn
	served     atomic.Int32              // trusted streams of others
	slowUntil  atomic.Pointer[time.Time] // until when handshakes count as slow; nil if none was

	dropped, refused atomic.Uint64
}

type datagram struct {
	data []byte
	from netip.AddrPort
}

const (
	// patience is how long data may wait to be acknowledged.
	patience = 3 * time.Second
	// openingTime is how long a connection may take to open. A handshake that is given up is made
	// again, and then an overloaded machine never recovers.
	openingTime = 10 * time.Second
	// maxHandshakes bounds Transport.handshakes. The listener bounds those of callers.
	maxHandshakes = 32
	// maxReceived is how many datagrams wait for ReadFrom. Others wait in their connections.
	maxReceived = 64
)

// A Network has the connections beneath a [Transport]. A Conn of package mem is one.
type Network interface {
	// Dial opens a connection, with the errors of selkie.StreamTransport.
	Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error)
	// Accept waits for a connection. An error means that no more will come.
	Accept() (net.Conn, error)
	// LocalAddr returns the address that Accept serves.
	LocalAddr() netip.AddrPort
	// Close also ends a waiting Accept.
	Close() error
}

// Listen opens a TCP port. With port 0 the system chooses one. The IPv6 wildcard also accepts IPv4.
func Listen(bind netip.AddrPort, cfg Config) (*Transport, error) {
	l, err := stream.Listen(bind, stream.Limits{Handshake: openingTime, Trusted: math.MaxInt})
	if err != nil {
		return nil, fmt.Errorf("tcp: %w", err)
	}
	t, err := New(port{l}, cfg)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return t, nil
}

// New returns a transport over other connections than those of the system, such as those of package
// mem. The network has to limit how many callers there are. Closing the transport closes it.
func New(network Network, cfg Config) (*Transport, error) {
	t, err := newTransport(network, cfg)
	if err != nil {
		return nil, err
	}
	t.workers.start(t.acceptAll)
	return t, nil
}

func newTransport(network Network, cfg Config) (*Transport, error) {
	if cfg.MaxConns < 0 {
		return nil, errors.New("tcp: Config.MaxConns is negative")
	}
	t := &Transport{
		network: network, handshakes: make(chan struct{}, maxHandshakes),
		received: make(chan datagram, maxReceived), accepted: make(chan net.Conn),
	}
	if cfg.TLS != nil {
		var err error
		if t.certs, err = newCertificates(cfg.TLS); err != nil {
			return nil, fmt.Errorf("tcp: Config.TLS: %w", err)
		}
	}
	t.handle = tcplink.NewHandle(nodeSide{t})
	t.ctx, t.stop = context.WithCancel(context.Background())
	t.close = sync.OnceValue(t.end)
	t.node.Store(&tcplink.Node{
		Addr: network.LocalAddr, IsMember: func(netip.AddrPort) bool { return false },
		Broken: func(netip.AddrPort) {}, Stranger: func(netip.AddrPort, tcplink.Kind) {},
		HasKey: func() bool { return false },
	})
	t.peers = newPeers(cmp.Or(cfg.MaxConns, 2048), &t.node, &t.dropped, func(to netip.AddrPort, why purpose) {
		t.workers.start(func() { t.connect(to, why) })
	})
	if t.certs != nil {
		t.certs.offers.open = t.peers.all
	}
	t.workers.start(t.watch)
	return t, nil
}

// WriteTo queues a datagram of at most 65,535 bytes, and opens a connection if there is none. It
// returns an error if too many wait for the address. One that has waited for a second is dropped.
// One that is sent while its connection is replaced after a stall can arrive twice.
func (t *Transport) WriteTo(b []byte, to netip.AddrPort) error {
	switch {
	case t.ctx.Err() != nil:
		return net.ErrClosed
	case len(b) == 0 || len(b) > math.MaxUint16:
		return fmt.Errorf("tcp: a datagram cannot have %d bytes", len(b))
	case !to.IsValid():
		return errors.New("tcp: invalid address to send to")
	}
	return t.peers.send(b, unmap(to))
}

// ReadFrom waits for a datagram, and cuts it to the length of b. The source is the address that we
// dialled, or the one that a caller has named. The only error is [net.ErrClosed].
func (t *Transport) ReadFrom(b []byte) (n int, from netip.AddrPort, err error) {
	select {
	case d := <-t.received:
		return copy(b, d.data), d.from, nil
	case <-t.ctx.Done():
		return 0, from, net.ErrClosed
	}
}

// Dial opens a stream. It returns when TCP has connected, also to a paused process. The handshake
// comes with the first read or write, and so do its errors.
func (t *Transport) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	c, err := t.dial(ctx, unmap(to))
	if err != nil {
		return nil, err
	}
	return &dialledStream{streamConn: streamConn{conn: c}, transport: t}, nil
}

// Accept waits for a stream whose caller was verified. The only error is [net.ErrClosed].
func (t *Transport) Accept() (net.Conn, error) {
	select {
	case c := <-t.accepted:
		return c, nil
	case <-t.ctx.Done():
		return nil, net.ErrClosed
	}
}

// LocalAddr returns the address of the port.
func (t *Transport) LocalAddr() netip.AddrPort { return t.network.LocalAddr() }

// Prefer sets which callers keep their place if too many have not been verified yet. A node calls
// it.
func (t *Transport) Prefer(preferred func(netip.Addr) bool) {
	if p, ok := t.network.(port); ok {
		p.Prefer(preferred)
	}
}

func (t *Transport) kind() tcplink.Kind {
	if t.certs == nil {
		return tcplink.TCP
	}
	return tcplink.TLS
}

// Close writes the datagrams that wait, for a tenth of a second at most, and closes the port and
// all connections. Closing again does nothing.
func (t *Transport) Close() error { return t.close() }

func (t *Transport) end() error {
	err := t.network.Close()
	awaitDone(t.ctx, t.peers.close())
	t.stop()
	t.open.close()
	t.workers.wait()
	return err
}

// A port is the network of the system.
type port struct{ *stream.Listener }

func (p port) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (p port) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return dialSystem(ctx, p.LocalAddr(), to)
}

func dialSystem(ctx context.Context, local, to netip.AddrPort) (net.Conn, error) {
	c, err := stream.Dial(ctx, local, to, stream.Limits{Handshake: openingTime})
	if err != nil {
		return nil, err
	}
	return c, nil
}

func unmap(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// workers are goroutines that Close waits for.
type workers struct {
	mu       sync.Mutex
	isClosed bool
	group    sync.WaitGroup
}

// start runs a function on a goroutine. After wait it reports false instead.
func (w *workers) start(f func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isClosed {
		w.group.Go(f)
	}
	return !w.isClosed
}

func (w *workers) wait() {
	w.mu.Lock()
	w.isClosed = true
	w.mu.Unlock()
	w.group.Wait()
}
