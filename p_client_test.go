package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
)

// idleRequests returns a client on an idle loop that knows ann.
func idleRequests(t *testing.T) (*requests, *parttest.Tap) { return idleRequestsOn(t, loop.Compact) }

// idleRequestsOn is idleRequests for a packet format.
func idleRequestsOn(t *testing.T, wire loop.Wire) (*requests, *parttest.Tap) {
	l := parttest.NewLoop(t, wire, parttest.Me, parttest.Alive(parttest.Ann))
	parttest.StopAtEnd(t, l)
	l.Outbox().Reset()
	p := &parttest.Tap{Loop: l}
	return newRequests(requestsConfig{Loop: l, Datagrams: link.NewDatagrams(p, link.Plain(), l.Log()), Streams: parttest.NewStreams(l, p)}), p
}
