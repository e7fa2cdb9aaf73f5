package parttest

import (
	"testing"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
)

// IdleClient returns a client on an idle loop that knows ann.
func IdleClient(t *testing.T) (*peer.Client, *Tap) { return IdleClientOn(t, loop.Compact) }

// IdleClientOn is IdleClient for a packet format.
func IdleClientOn(t *testing.T, wire loop.Wire) (*peer.Client, *Tap) {
	l := NewLoop(t, wire, Me, Alive(Ann))
	StopAtEnd(t, l)
	l.Outbox().Reset()
	p := &Tap{Loop: l}
	return peer.NewClient(peer.Config{Loop: l, Datagrams: link.NewDatagrams(p, link.Plain(), l.Log()), Streams: NewStreams(l, p)}), p
}
