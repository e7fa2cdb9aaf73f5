package tcp

import (
	"cmp"

	"github.com/selkie-go/selkie/internal/tcplink"
)

// A handle leads a node to the nodeSide of a transport.
type handle = tcplink.Handle

// nodeSide has the methods of a transport that only its node needs.
type nodeSide struct{ t *Transport }

func (s nodeSide) Attach(n tcplink.Node) { s.t.node.Store(&n) }

func (s nodeSide) Status() tcplink.Status {
	t := s.t
	status := tcplink.Status{Kind: t.kind(), Dropped: t.dropped.Load(), Refused: t.refused.Load()}
	status.Conns, status.Connections = t.peers.status()
	if t.certs != nil {
		status.Expiry, status.Unusable, status.Certificate = t.certs.status()
	}
	if t.server != nil {
		why, isFault := t.server.whyNotServing()
		if status.Unusable = cmp.Or(status.Unusable, why); isFault {
			status.Connections = why
		}
	}
	return status
}
