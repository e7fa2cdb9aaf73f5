package tcp

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// A handle leads a node to the nodeSide of a transport.
type handle = tcplink.Handle

// nodeSide has the methods of a transport that only its node needs.
type nodeSide struct{ t *Transport }

func (s nodeSide) Attach(n tcplink.Node) { s.t.node.Store(&n) }

func (s nodeSide) HadHandshake(with netip.AddrPort, within time.Duration) bool {
	return s.t.peers.hadHandshake(unmap(with), within)
}

func (s nodeSide) AreHandshakesSlow() bool {
	until := s.t.slowUntil.Load()
	return until != nil && time.Now().Before(*until)
}

func (s nodeSide) Status() tcplink.Status {
	t := s.t
	status := tcplink.Status{Kind: t.kind(), Dropped: t.dropped.Load(), Refused: t.refused.Load()}
	switch t.network.(type) {
	case port, sharedPort:
		status.IsSocket = true
	}
	conns, shortage := t.peers.status()
	status.Conns = conns
	status.Connections = concern.Connections.With(shortage)
	if t.certs != nil {
		t.certs.report(&status)
	}
	if t.server != nil {
		why, isFault := t.server.whyNotServing()
		if status.Unusable = cmp.Or(status.Unusable, why); isFault {
			status.Connections = concern.SharedServer.With(why)
		}
	}
	return status
}

func (s nodeSide) Unusable() (why string) {
	if s.t.certs != nil {
		why = s.t.certs.whyUnusable()
	}
	if why == "" && s.t.server != nil {
		why, _ = s.t.server.whyNotServing()
	}
	return why
}

func (s nodeSide) Peers() (all []tcplink.Peer) {
	for _, p := range s.t.peers.all() {
		if pass := p.pass.Load(); pass != nil && p.peer != p.self {
			all = append(all, tcplink.Peer{
				Addr: p.peer, Subject: fmt.Sprintf("%.256s", pass.theirs.Subject), Issuer: fmt.Sprintf("%.256s", pass.theirs.Issuer),
				Serial: serialOf(pass.theirs), Expiry: pass.limit.NotAfter.UTC(),
			})
		}
	}
	slices.SortFunc(all, func(a, b tcplink.Peer) int { return cmp.Or(a.Addr.Compare(b.Addr), cmp.Compare(a.Serial, b.Serial)) })
	return slices.Compact(all)
}

func (s nodeSide) Trust() tcplink.Trust {
	if s.t.certs == nil {
		return tcplink.Trust{}
	}
	return annexOf(s.t.certs.current().cfg).authorities.summary
}

func (s nodeSide) Examine(chain []byte) tcplink.Verdict {
	if s.t.certs == nil {
		return tcplink.Verdict{Reason: "it does not use TLS"}
	}
	return s.t.certs.refresh().examine(chain, presentedCAs(s.t.peers.all())...)
}
