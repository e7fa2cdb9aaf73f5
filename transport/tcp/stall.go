package tcp

import (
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
	// stallInterval is the least time between two checks of a connection, and the time in which a
	// dial of its replacement must succeed. A slower dial has waited in a full queue, where a
	// handshake would only add to the load.
	stallInterval = 300 * time.Millisecond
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

// stallOf reports whether the connection that is being replaced is still in use and stalled, and
// whether the address has any connection.
func (s *peers) stallOf(to netip.AddrPort) (lasts, isConnected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.routes[to]
	return p == s.replacing[to] && s.isStalled(p), p != nil
}

// dialReplacement dials an address again and again while its connection is stalled, because the
// system would repeat a lost request only after a second. It returns nil if a dial is rejected, or
// if the connection recovers or is replaced by the other side.
func (t *Transport) dialReplacement(to netip.AddrPort) *conn {
	for {
		began := time.Now()
		c := t.dialWithin(stallInterval, to)
		lasts, isConnected := t.peers.stallOf(to)
		switch {
		case isConnected && !lasts:
			t.discard(c)
			return nil
		case c != nil:
			return c
		case !isConnected: // The old connection has timed out, so a slow one is welcome too.
			return t.dialWithin(dialTime, to)
		case time.Since(began) < stallInterval: // The dial was rejected.
			return nil
		}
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
