package tcp

import "github.com/selkie-go/selkie/internal/tcplink"

// A handle leads a node to the nodeSide of a transport.
type handle = tcplink.Handle

// nodeSide has the methods of a transport that only its node needs.
type nodeSide struct{ t *Transport }

func (s nodeSide) Attach(n tcplink.Node) { s.t.node.Store(&n) }

func (s nodeSide) Status() tcplink.Status {
	t := s.t
	status := tcplink.Status{Kind: t.kind(), Dropped: t.dropped.Load(), Refused: t.refused.Load()}
	status.Conns, status.Crowded = t.peers.status()
	if t.certs != nil {
		status.Expiry, status.Unusable, status.Certificate = t.certs.status()
	}
	if t.server != nil && status.Unusable == "" {
		status.Unusable = t.server.whyNotServing()
	}
	return status
}
