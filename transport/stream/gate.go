package stream

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// A gate limits the open connections. A connection is a stranger until it is trusted.
type gate struct {
	limits Limits // with defaults

	mu        sync.Mutex
	prefer    func(netip.Addr) bool
	strangers []*pass              // open and not trusted, the oldest first
	sources   map[netip.Prefix]int // number of strangers by source
	trusted   int                  // open and trusted
	stats     Stats
}

// Stats are the counters of a [Listener]. They only grow.
type Stats struct {
	Accepted       uint64 // accepted connections
	Refused        uint64 // strangers that were closed because there were too many
	RefusedTrusted uint64 // calls of Trust that failed because too many were trusted
	Errors         uint64 // errors of the socket
}

// A pass is a connection in the gate. The mutex of the gate guards its standing.
type pass struct {
	gate      *gate
	socket    net.Conn
	source    netip.Prefix
	preferred bool
	is        standing
}

type standing uint8

const (
	stranger standing = iota
	trusted
	gone
)

// sourceOf returns the source of an address: an IPv4 address, or an IPv6 network of 64 bits, because
// one host may use all addresses of it.
func sourceOf(addr netip.Addr) netip.Prefix {
	bits := 64
	if addr.Is4() {
		bits = 32
	}
	source, _ := addr.Prefix(bits) // none if there is no address
	return source
}

// enter adds a connection. If there are too many strangers it closes one of them. It returns nil if
// that is the new one.
func (g *gate) enter(socket net.Conn) *pass {
	addr := addrOf(socket.RemoteAddr()).Addr()
	p := &pass{gate: g, socket: socket, source: sourceOf(addr)}
	out := g.admit(p, addr)
	if out != nil {
		refuse(out.socket)
	}
	if out == p {
		return nil
	}
	return p
}

// admit returns the stranger to close for a new connection, or nil.
func (g *gate) admit(p *pass, addr netip.Addr) (out *pass) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p.preferred = g.prefer != nil && g.prefer(addr)
	g.strangers = append(g.strangers, p)
	g.sources[p.source]++
	if len(g.strangers) > g.limits.Conns {
		out = g.least()
		out.forgetStranger()
		out.is = gone
		g.stats.Refused++
	}
	if out != p {
		g.stats.Accepted++
	}
	return out
}

// least returns the stranger to close if there are too many. Preferred addresses are last, and sources
// with the most strangers first. Of one source it is the oldest, because members are trusted soon.
func (g *gate) least() *pass {
	least := g.strangers[0]
	for _, p := range g.strangers[1:] {
		if p.preferred != least.preferred {
			if least.preferred {
				least = p
			}
		} else if g.sources[p.source] > g.sources[least.source] {
			least = p
		}
	}
	return least
}

// failed counts an error of the socket.
func (g *gate) failed() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stats.Errors++
}

// trust makes a stranger trusted, and reports whether it is.
func (p *pass) trust() bool {
	g := p.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case p.is != stranger:
		return p.is == trusted
	case g.trusted >= g.limits.Trusted:
		g.stats.RefusedTrusted++
		return false
	}
	p.forgetStranger()
	g.trusted++
	p.is = trusted
	return true
}

func (p *pass) isTrusted() bool {
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	return p.is == trusted
}

// leave removes the connection. Leaving again does nothing.
func (p *pass) leave() {
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	switch p.is {
	case stranger:
		p.forgetStranger()
	case trusted:
		p.gate.trusted--
	}
	p.is = gone
}

// forgetStranger removes the connection from the strangers.
func (p *pass) forgetStranger() {
	g := p.gate
	i := slices.Index(g.strangers, p)
	g.strangers = slices.Delete(g.strangers, i, i+1)
	if g.sources[p.source]--; g.sources[p.source] == 0 {
		delete(g.sources, p.source)
	}
}
