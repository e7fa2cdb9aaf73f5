package tcp

import (
	"context"
	"net/netip"
	"time"
)

// This file replaces a connection that has stalled: the system retransmits its data, and gets no
// acknowledgement. A firewall may have forgotten the connection, or the system may still be backing
// off after an outage. A new connection works at once in both cases. A busy or paused peer causes
// no stall, because its system still acknowledges.
//
// The old connection stays in use until the new one is open, so a dead machine is reported as soon
// as without a replacement. A handshake begins only if a dial succeeds while the stall lasts.

const (
	// stallInterval is the least time between two checks of a connection, and the time between two
	// dials of its replacement. It does not divide the second after which the system repeats a
	// dial, or two dials would succeed at once when an outage ends.
	stallInterval = 300 * time.Millisecond
	// replacementTime limits the dials for one stall. They go on after the old connection has timed
	// out, because that is when its peer is about to be declared down.
	replacementTime = 2 * patience
	// maxReplacements is how many connections may be replaced at a time. Others wait for a place,
	// or time out.
	maxReplacements = 8
	// minReplacedAge limits the handshakes on a path on which every connection stalls. Both sides
	// would also take an earlier replacement for a simultaneous dial, see outlives.
	minReplacedAge = openingTime
)

// replaceIfStalled begins to replace a connection if it has stalled, and the limits allow that. The
// caller holds s.mu.
func (s *peers) replaceIfStalled(p *packets) {
	age := time.Since(p.began)
	if age < minReplacedAge || age < p.checked+stallInterval {
		return
	}
	p.checked = age
	hasRoom := len(s.replacing) < maxReplacements && len(s.dialling) < s.most
	if hasRoom && s.dialling[p.peer] == nil && s.isStalled(p) {
		s.replacing[p.peer] = p
		s.dialling[p.peer] = &queue{dropped: s.dropped}
		s.connect(p.peer, forStall)
	}
}

// needsReplacement reports whether the stalled connection to an address has neither recovered nor
// been replaced by the other side.
func (s *peers) needsReplacement(to netip.AddrPort) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.routes[to]
	return p == nil || (p == s.replacing[to] && s.isStalled(p))
}

// dialReplacement dials an address at short intervals, because the system would repeat a lost
// request only after a second. It returns nil if a dial is rejected, the time is up, or the
// connection is no longer needed.
func (t *Transport) dialReplacement(to netip.AddrPort) *conn {
	ctx, cancel := context.WithTimeout(t.ctx, replacementTime)
	defer cancel()
	results := make(chan *conn)
	for ctx.Err() == nil && t.peers.needsReplacement(to) {
		t.workers.start(func() { t.tryDial(ctx, to, results) })
		select {
		case c := <-results:
			// On a path that is merely slow or lossy, the acknowledgement has come first.
			if t.peers.needsReplacement(to) {
				return c
			}
			t.discard(c)
			return nil
		case <-time.After(stallInterval):
		case <-ctx.Done():
		}
	}
	return nil
}

// tryDial dials once. It sends the connection to results, or nil after a rejection, and nothing if
// there is no answer.
func (t *Transport) tryDial(ctx context.Context, to netip.AddrPort, results chan<- *conn) {
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := time.AfterFunc(dialTime, cancel)
	defer timeout.Stop()
	c, err := t.dial(attempt, to)
	if err != nil && attempt.Err() != nil {
		return
	}
	select {
	case results <- c:
	case <-ctx.Done():
		t.discard(c)
	}
}

// discard closes an unused connection, if there is one. Like an unused stream, it must not make an
// HTTP server on a shared port log an error.
func (t *Transport) discard(c *conn) {
	if c != nil {
		unused := &dialledStream{streamConn: streamConn{conn: c}, transport: t}
		unused.Close()
	}
}
