package chaos

import (
	"bytes"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// resources are what a machine has to work with. The zero value has no limits.
type resources struct {
	rate    int           // of the upload, in bytes a second
	latency time.Duration // which it adds to each of its paths, in both directions
	// backlog is how much of the upload's queue TCP fills. A fair queue keeps that near zero.
	backlog  time.Duration
	handling time.Duration // of each datagram or segment that arrives
}

func (r resources) String() string {
	return fmt.Sprintf("%d kbit/s with a backlog of %v, a latency of %v, and %v for each packet", r.rate/kilobit, r.backlog, r.latency, r.handling)
}

const (
	kilobit      = 1000 / 8 // bytes
	longestQueue = 300 * time.Millisecond
	segmentSize  = 1400
	headerSize   = 40 // of IP, and of UDP or TCP
)

// A link connects a machine to the network, and counts what it sends. Datagrams and the segments of streams wait in one
// queue, which drops datagrams when it is long.
type link struct {
	bytes, dials atomic.Int64  // including what the queue drops
	turn         chan struct{} // has a token while a stream waits for room in the queue

	mu        sync.Mutex
	resources resources
	free      time.Time // when the queue is empty
	resumes   time.Time // when the process goes on after a pause
}

func (n *network) linkOf(at netip.AddrPort) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.links[at] == nil {
		n.links[at] = &link{turn: make(chan struct{}, 1)}
	}
	return n.links[at]
}

func (l *link) limit(r resources) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resources = r
}

func (l *link) limits() resources {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.resources
}

func (l *link) pause(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resumes = time.Now().Add(d)
}

// untilHandled returns how long a packet waits that arrives now.
func (l *link) untilHandled() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(time.Until(l.resumes), l.resources.handling)
}

// enqueue returns after how long a packet has left, or false if it may be dropped and is.
func (l *link) enqueue(size int, mayDrop bool) (time.Duration, bool) {
	l.bytes.Add(int64(size + headerSize))
	l.mu.Lock()
	defer l.mu.Unlock()
	queue, rate := max(time.Until(l.free), 0), l.resources.rate
	if rate == 0 || mayDrop && queue > longestQueue {
		return 0, rate == 0
	}
	l.free = time.Now().Add(queue + time.Duration(size+headerSize)*time.Second/time.Duration(rate))
	return time.Until(l.free), true
}

// enqueueSegment waits until a stream may send its next segment, and returns after how much longer this one has left.
func (l *link) enqueueSegment(size int) time.Duration {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	wait, _ := l.enqueue(size, false)
	rest := min(wait, l.limits().backlog)
	sleep(wait - rest)
	return rest
}

// latencyTo returns what the links at both ends add to the latency of a path.
func (s *socket) latencyTo(to netip.AddrPort) time.Duration {
	return max(s.link.limits().latency, s.network.linkOf(to).limits().latency)
}

func (s *socket) WriteTo(b []byte, to netip.AddrPort) error {
	wait, ok := s.link.enqueue(len(b), true)
	if wait += s.latencyTo(to); ok && wait == 0 {
		return s.Conn.WriteTo(b, to)
	}
	if ok {
		b = bytes.Clone(b)
		time.AfterFunc(wait, func() { s.Conn.WriteTo(b, to) })
	}
	return nil
}

func (s *socket) ReadFrom(b []byte) (int, netip.AddrPort, error) {
	size, from, err := s.Conn.ReadFrom(b)
	if err == nil {
		sleep(s.link.limits().handling)
	}
	return size, from, err
}
