package selkie

import (
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// connections is what the node knows of a transport that carries datagrams over connections. Any goroutine may call
// it.
type connections struct {
	transport tcplink.Transport // nil for other transports
}

func (c connections) status() tcplink.Status {
	if c.transport == nil {
		return tcplink.Status{Kind: tcplink.UDP}
	}
	return c.transport.Status()
}

// attach tells the transport of the members, and where to report.
func (c connections) attach(view func() *view, broken func(ID), stranger func(netip.AddrPort, tcplink.Kind)) {
	if c.transport == nil {
		return
	}
	c.transport.Attach(tcplink.Node{
		Addr:     func() netip.AddrPort { return view().self.Addr() },
		IsMember: func(at netip.AddrPort) bool { return view().isActive(at) },
		Stranger: stranger,
		Broken: func(at netip.AddrPort) {
			id, _ := identity.At(at, 0) // no member has the zero identity
			if m, ok := view().find(id.Addr()); ok && !m.Self {
				broken(m.ID)
			}
		},
	})
}

// diagnose reports the problems of the transport.
func (c connections) diagnose(now time.Time, p *problem.List) {
	if c.transport != nil {
		s := c.transport.Status()
		p.Set(now, problem.Certificate, s.Certificate)
		p.Set(now, problem.Connections, s.Connections)
	}
}
