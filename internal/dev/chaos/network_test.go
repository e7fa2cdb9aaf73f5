package chaos

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/transport/mem"
)

type protocols uint8

const (
	udp protocols = 1 << iota
	tcp
)

type path struct{ from, to netip.AddrPort }

// A network is one of package mem whose cuts and latency also affect open streams.
type network struct {
	mem           *mem.Network
	delaysStreams bool // loss does that too

	mu      sync.Mutex
	rand    *rand.Rand
	loss    float64
	rate    int // of the streams of each socket together, in bytes a second; 0 is no limit
	cuts    map[path]protocols
	dark    map[netip.AddrPort]bool // machines without power
	sockets map[netip.AddrPort]*socket
	links   map[netip.AddrPort]*link
	changed chan struct{}   // closed and replaced with each change
	streams context.Context // of all that are open
	reset   context.CancelFunc
}

func newNetwork(latency time.Duration, r *rand.Rand) *network {
	n := &network{
		mem: mem.NewNetwork(), rand: r, cuts: map[path]protocols{}, dark: map[netip.AddrPort]bool{},
		sockets: map[netip.AddrPort]*socket{}, links: map[netip.AddrPort]*link{}, changed: make(chan struct{}),
	}
	n.streams, n.reset = context.WithCancel(context.Background())
	n.mem.Latency = latency
	n.mem.Lost = func(from, to netip.AddrPort) bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.dark[from] || n.cuts[path{from, to}]&udp != 0 || r.Float64() < n.loss
	}
	return n
}

func (n *network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
}

func (n *network) cut(from, to netip.AddrPort, p protocols) {
	n.change(func() { n.cuts[path{from, to}] |= p })
}

func (n *network) resetStreams() {
	n.change(func() {
		n.reset()
		n.streams, n.reset = context.WithCancel(context.Background())
	})
}

// await waits until a path carries TCP, and reports whether that was before the context ended.
func (n *network) await(ctx context.Context, p path) bool {
	for {
		n.mu.Lock()
		isOpen, changed := n.cuts[p]&tcp == 0 && !n.dark[p.from] && !n.dark[p.to], n.changed
		n.mu.Unlock()
		if isOpen {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// A socket is the transport of one process.
type socket struct {
	*mem.Conn
	network    *network
	link       *link
	hasCrashed atomic.Bool
	busy       time.Time // until when its upload is; the network guards it
}

func (n *network) listen(at netip.AddrPort) (*socket, error) {
	conn, err := n.mem.Listen(at)
	s := &socket{Conn: conn, network: n, link: n.linkOf(at)}
	n.change(func() { n.sockets[at], n.dark[at] = s, false })
	return s, err
}

func (s *socket) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	n, out, back := s.network, path{s.LocalAddr(), to}, path{to, s.LocalAddr()}
	s.link.dials.Add(1)
	if !n.await(ctx, out) || !n.await(ctx, back) || !s.shakeHands(ctx, to) {
		return nil, context.Cause(ctx)
	}
	far, err := s.Conn.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	near, middle := net.Pipe()
	open, end := context.WithCancel(n.streams)
	context.AfterFunc(open, func() {
		middle.Close()
		far.Close()
	})
	go s.forward(open, end, out, middle, far)
	go n.sockets[to].forward(open, end, back, far, middle)
	return stream{near, far}, nil
}

// shakeHands waits for the round trip that opens a stream, and reports whether that was before the context ended.
func (s *socket) shakeHands(ctx context.Context, to netip.AddrPort) bool {
	out, _ := s.link.enqueue(0, false)
	back, _ := s.network.linkOf(to).enqueue(0, false)
	if wait := out + back + 2*s.latencyTo(to); wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// A segment is a part of a stream on its way.
type segment struct {
	data []byte
	due  time.Time
}

// forward carries what this socket writes to a stream, and then the end of the stream.
func (s *socket) forward(ctx context.Context, end func(), p path, from, to net.Conn) {
	buffered, window := make(chan []byte, 4), make(chan segment, 32)
	go func() {
		defer close(buffered)
		for buffer := make([]byte, 16<<10); ; {
			size, err := from.Read(buffer)
			if err != nil {
				return
			}
			buffered <- bytes.Clone(buffer[:size])
		}
	}()
	go s.transmit(ctx, p.to, buffered, window)
	receiver := s.network.linkOf(p.to)
	for next := range window {
		sleep(max(time.Until(next.due), s.upload(len(next.data))) + receiver.untilHandled())
		if s.network.await(ctx, p) && !s.hasCrashed.Load() {
			to.Write(next.data)
		}
	}
	s.network.await(ctx, p)
	end()
}

// transmit moves the bytes of a stream from its buffer through the link.
func (s *socket) transmit(ctx context.Context, to netip.AddrPort, buffered <-chan []byte, window chan<- segment) {
	defer close(window)
	for data := range buffered {
		for len(data) > 0 && ctx.Err() == nil {
			size := len(data)
			if s.link.limits().rate > 0 {
				for len(data) < segmentSize && len(buffered) > 0 { // writes that have waited share a segment
					data = append(data, <-buffered...)
				}
				size = min(len(data), segmentSize)
			}
			wait := s.link.enqueueSegment(size) + s.latencyTo(to) + s.network.delay()
			window <- segment{data[:size], time.Now().Add(wait)}
			data = data[size:]
		}
	}
}

// delay returns how long a segment travels. TCP repeats a lost one ever later.
func (n *network) delay() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := n.mem.Latency
	for wait := 200 * time.Millisecond; n.delaysStreams && wait < 10*time.Second && n.rand.Float64() < n.loss; wait *= 2 {
		d += wait
	}
	return d
}

// upload returns after how long some more bytes have left the socket.
func (s *socket) upload(size int) time.Duration {
	n := s.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.rate == 0 {
		return 0
	}
	s.busy = time.Now().Add(max(time.Until(s.busy), 0) + time.Duration(size)*time.Second/time.Duration(n.rate))
	return time.Until(s.busy)
}

// A stream is a pipe with the addresses of another connection.
type stream struct {
	net.Conn
	addressed net.Conn
}

func (s stream) LocalAddr() net.Addr  { return s.addressed.LocalAddr() }
func (s stream) RemoteAddr() net.Addr { return s.addressed.RemoteAddr() }
