package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
)

// idleRequests returns a client on an idle loop that knows ann.
func idleRequests(t *testing.T) (*requests, *tap) { return idleRequestsOn(t, loop.Compact) }

// idleRequestsOn is idleRequests for a packet format.
func idleRequestsOn(t *testing.T, wire loop.Wire) (*requests, *tap) {
	l := loopOf(t, wire, me, alive(ann))
	stopAtEnd(t, l)
	l.Outbox().Reset()
	p := &tap{loop: l}
	return newRequests(requestsConfig{Loop: l, Datagrams: link.NewDatagrams(p, link.Plain(), l.Log()), Streams: streamsOf(l, p)}), p
}
