package tcp

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/tcplink"
)

// peers decides which connection takes the datagrams for an address, and which ones end. Its
// methods may be called concurrently.
type peers struct {
	most    int
	node    *atomic.Pointer[tcplink.Node]
	dropped *atomic.Uint64
	connect func(to netip.AddrPort, why purpose) // begins to dial; endDial has to follow

	isStalled func(*packets) bool // isStalled asks the system, unless a test has replaced it.

	mu        sync.Mutex
	inUse     map[*packets]struct{}       // all that are not retired
	routes    map[netip.AddrPort]*packets // those that we send on
	dialling  map[netip.AddrPort]*queue
	opening   map[netip.AddrPort]bool     // whether a dial has reached its handshake
	replacing map[netip.AddrPort]*packets // the stalled connections for which dials are running
	crowded   time.Time                   // when there was last no room
	isClosed  bool
}

// crowdedMemory is how long the lack of room is reported.
const crowdedMemory = 5 * time.Minute

var errTooManyDials = errors.New("tcp: too many connections are being opened")

func newPeers(most int, node *atomic.Pointer[tcplink.Node], dropped *atomic.Uint64, connect func(netip.AddrPort, purpose)) *peers {
	return &peers{
		most: most, node: node, dropped: dropped, connect: connect,
		inUse: make(map[*packets]struct{}), routes: make(map[netip.AddrPort]*packets), dialling: make(map[netip.AddrPort]*queue),
		opening: make(map[netip.AddrPort]bool), replacing: make(map[netip.AddrPort]*packets),
		isStalled: func(p *packets) bool { return isUnanswered(p.system()) },
	}
}

func (s *peers) send(datagram []byte, to netip.AddrPort) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.routes[to]; p != nil {
		s.replaceIfStalled(p)
		// Either connection may be the first to work, but a copy must not raise the alarm for replays.
		if s.replacing[to] == p && !s.node.Load().HasKey() {
			s.dialling[to].addCopy(datagram)
		}
		return p.send(datagram)
	}
	switch {
	case s.isClosed:
		return net.ErrClosed
	case s.dialling[to] != nil:
	case len(s.dialling) >= 2*s.most, len(s.dialling) >= s.most && !s.node.Load().IsMember(to): // others may name any address
		return errTooManyDials
	default:
		s.dialling[to] = &queue{dropped: s.dropped}
		s.connect(to, forFirstUse)
	}
	return s.dialling[to].add(datagram)
}

// endDial drops the datagrams that still wait for a connection. The next one dials again.
func (s *peers) endDial(to netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialling[to].drop()
	delete(s.dialling, to)
	delete(s.opening, to)
	delete(s.replacing, to)
}

// setOpening notes that the handshake of a dial begins, or has failed.
func (s *peers) setOpening(to netip.AddrPort, isOpening bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opening[to] = isOpening
}

// hadHandshake reports whether the datagrams for an address wait for a handshake, or may have done
// so within a time.
func (s *peers) hadHandshake(to netip.AddrPort, within time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.routes[to]; p != nil {
		return time.Since(p.began) < within
	}
	return s.opening[to]
}

// add takes a new connection.
func (s *peers) add(p *packets) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isRoute, old := p.isRoute(), s.routes[p.peer]
	switch {
	case s.isClosed, isRoute && old != nil && outlives(old, p):
		p.retire()
		return
	case isRoute && old != nil:
		s.retire(old)
	case len(s.inUse) == s.most:
		s.makeRoom()
	}
	if s.inUse[p] = struct{}{}; !isRoute {
		return
	}
	s.routes[p.peer] = p
	if q := s.dialling[p.peer]; q != nil {
		p.change(func() { p.queue, *q = *q, p.queue })
	}
}

// outlives reports whether a connection stays although there is a newer one. If both sides have
// dialled at the same time, a mutual one stays, and of two such that of the lower address.
// Otherwise the other side has given up the older.
func outlives(old, next *packets) bool {
	isTie := old.isDialled() != next.isDialled() && next.began.Sub(old.began) < openingTime &&
		old.pass.Load().hasSameCertificates(next.pass.Load())
	return isTie && old.isMutual && (!next.isMutual || old.isDialled() == (old.self.Compare(old.peer) < 0))
}

// makeRoom ends the least recently used connection, and that of a member only if there is no other.
func (s *peers) makeRoom() {
	var least *packets
	var isLeastMember bool
	for p := range s.inUse {
		isMember := (p.isRoute() || p.remote.Addr() == p.peer.Addr()) && s.node.Load().IsMember(p.peer)
		if least == nil || isLeastMember && !isMember || isLeastMember == isMember && p.lastUsed().Before(least.lastUsed()) {
			least = p
			isLeastMember = isMember
		}
	}
	if s.retire(least); !least.isRoute() && !isLeastMember {
		least.close() // anybody can open any number of them
	}
	s.crowded = time.Now()
}

func (s *peers) retire(p *packets) {
	s.forget(p)
	p.retire()
}

func (s *peers) forget(p *packets) {
	if delete(s.inUse, p); s.routes[p.peer] == p {
		delete(s.routes, p.peer)
	}
}

// remove forgets a connection that has ended, and reports whether it was not retired.
func (s *peers) remove(p *packets) (wasInUse bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, wasInUse = s.inUse[p]
	s.forget(p)
	return wasInUse
}

// retireSome retires a part of the connections that match, so that their handshakes do not come at
// once.
func (s *peers) retireSome(matches func(*packets) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	most := max(4, len(s.inUse)/10)
	for p := range s.inUse {
		if most > 0 && matches(p) {
			most--
			s.retire(p)
		}
	}
}

// renewalRetry is how long a connection keeps its certificate after an attempt to replace it.
const renewalRetry = 4 * time.Second

// renewSome dials replacements for a part of the outdated connections, which stay in use until
// those are open. One on which only the other side sends is retired once that side has accepted our
// certificate on another. It returns those.
func (s *peers) renewSome(isOutdated func(*packets) bool) (retired []*packets) {
	s.mu.Lock()
	defer s.mu.Unlock()
	most := max(4, len(s.inUse)/10)
	for p := range s.inUse {
		switch route := s.routes[p.peer]; {
		case most == 0 || !isOutdated(p):
		case route != nil && !isOutdated(route):
			most--
			s.retire(p)
			retired = append(retired, p)
		case s.dialling[p.peer] == nil && len(s.dialling) < s.most && time.Now().After(p.renewAfter):
			most--
			p.renewAfter = time.Now().Add(renewalRetry)
			s.dialling[p.peer] = &queue{dropped: s.dropped}
			s.connect(p.peer, forRenewal)
		}
	}
	return retired
}

// retireAll retires the connections that match, and returns them.
func (s *peers) retireAll(matches func(*packets) bool) []*packets {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.DeleteFunc(slices.Collect(maps.Keys(s.inUse)), func(p *packets) bool { return !matches(p) })
	for _, p := range all {
		s.retire(p)
	}
	return all
}

// close retires all connections, also later ones, and returns them.
func (s *peers) close() []*packets {
	s.mu.Lock()
	s.isClosed = true
	s.mu.Unlock()
	return s.retireAll(func(*packets) bool { return true })
}

func (s *peers) all() []*packets {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(make([]*packets, 0, len(s.inUse)), maps.Keys(s.inUse))
}

func (s *peers) status() (conns int, crowded string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.crowded.IsZero() && time.Since(s.crowded) < crowdedMemory {
		crowded = fmt.Sprintf("the limit of %d connections was reached, so they are closed and opened again, which is slow: "+
			"raise tcp.Config.MaxConns, or look for callers that are not members", s.most)
	}
	return len(s.inUse), crowded
}
