package pinger

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// network is the [Network] of a node.
type network struct {
	loop      *loop.Loop
	client    *peer.Client
	features  *peer.Features
	areScarce func() bool
	answered  func(at swim.Addr, sent, now swim.Instant, byStream bool) bool
}

func (n *network) NumPeers() int              { return n.loop.Core().NumActive() }
func (n *network) IsBusy() bool               { return !n.client.Budget().IsCalm() }
func (n *network) AreConnectionsScarce() bool { return n.areScarce() }

func (n *network) Peers() iter.Seq[swim.Addr] {
	return func(yield func(swim.Addr) bool) {
		for m := range n.loop.Core().Active() {
			if !yield(m.ID.Addr()) {
				return
			}
		}
	}
}

// quietStart is for how long after the start of a node its log leaves out silent members.
const quietStart = 10 * time.Second

func (n *network) Log(at swim.Addr, isSilent bool) {
	level := slog.LevelInfo
	if n.loop.Clock().Sub(loop.ClockStart) < quietStart { // The saved members may not have started yet.
		level = slog.LevelDebug
	}
	message := "a member answers pings again"
	if isSilent {
		message = "a member does not answer pings"
	}
	n.loop.Log().Log(n.loop.Context(), level, message, "member", at)
}

func (n *network) Send(p Ping) time.Duration {
	m, _ := n.loop.Core().Member(p.To)
	if n.client.MayAsk(m.ID) == nil {
		// Members of all releases ignore what follows the features.
		var rest []byte
		if silent, ok := n.loop.Core().Member(p.Silent); ok && n.features.Ours() != 0 {
			rest = link.AppendID(n.features.AppendOurs(nil), silent.ID)
		}
		n.client.Send(link.KindPing, m.ID, n.client.AppendRequest(nil, m.ID, uint64(p.Time), rest))
		if p.UsesStream() && n.client.HasSecondWay() {
			n.pingByStream(m.ID, p.Time)
		}
	}
	if !n.client.OnlyTCP() {
		return n.client.RoundTrips().RetryAfter(m.ID)
	}
	// A connection may need a handshake. One lost segment holds up all pings, and TCP repeats it at growing intervals.
	wait := n.client.RoundTrips().StreamTime(m.ID)
	if p.Try >= streamTry {
		wait = max(wait, n.loop.Core().Config().RoundTrip)
	}
	return wait
}

// pingByStream sends an empty packet of the protocol over a new stream. Members of every release confirm that from their
// loop, so a paused process does not.
func (n *network) pingByStream(to swim.ID, now swim.Instant) {
	packet, err := n.client.AppendIntroduction(nil, to)
	if err != nil {
		return
	}
	question := link.Question{Head: link.AppendMessage(nil, link.KindPacket, n.loop.Core().Self().ID, to), Payload: packet}
	trips := n.client.RoundTrips()
	timeout := max(n.loop.Core().Config().Period, trips.StreamTime(to))
	n.loop.Go(func() {
		ctx, cancel := context.WithTimeout(n.loop.Context(), timeout)
		defer cancel()
		if err := n.client.Streams().AskOnce(ctx, to, question, func(link.Message) error { return nil }); err != nil {
			return
		}
		n.loop.DoIfOpen(func() {
			trips.NoteBound(to, n.loop.Clock().Sub(now)/3, 2) // A new stream takes three round trips.
			n.answered(to.Addr(), now, n.loop.Clock(), true)
		})
	})
}
