package memberlist

import (
	"context"
	"math"
	"net"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

func userMessage(payload []byte) *mlwire.Message {
	return &mlwire.Message{Kind: mlwire.User, Payload: payload}
}

// SendBestEffort sends a user message in one datagram, which may get lost.
func (m *Memberlist) SendBestEffort(to *Node, msg []byte) error {
	return m.network.write(target{to.FullAddress(), to.PMax}, userMessage(msg).Append(nil))
}

// SendToAddress is [Memberlist.SendBestEffort] for an address.
func (m *Memberlist) SendToAddress(a Address, msg []byte) error {
	return m.network.write(target{Address: a}, userMessage(msg).Append(nil))
}

// SendReliable sends a user message of at most 20 MiB over a stream. It returns when all is written: the
// wire has no receipt.
func (m *Memberlist) SendReliable(to *Node, msg []byte) error {
	_, err := m.network.exchange(m.ctx, to.FullAddress(), m.config.TCPTimeout, func() *mlwire.Message { return userMessage(msg) })
	return err
}

// SendTo sends a user message in one datagram.
//
// Deprecated: Use [Memberlist.SendToAddress].
func (m *Memberlist) SendTo(to net.Addr, msg []byte) error {
	return m.SendToAddress(Address{Addr: to.String()}, msg)
}

// SendToUDP sends a user message in one datagram.
//
// Deprecated: Use [Memberlist.SendBestEffort].
func (m *Memberlist) SendToUDP(to *Node, msg []byte) error { return m.SendBestEffort(to, msg) }

// SendToTCP sends a user message over a stream.
//
// Deprecated: Use [Memberlist.SendReliable].
func (m *Memberlist) SendToTCP(to *Node, msg []byte) error { return m.SendReliable(to, msg) }

// broadcastInterval returns the time between two calls of gossipBroadcasts. Originals also add broadcasts
// to their probes, so it is no longer than between these.
func (c *Config) broadcastInterval() time.Duration {
	switch {
	case !c.gossips(), c.ProbeInterval > 0 && c.ProbeInterval < c.GossipInterval:
		return c.ProbeInterval
	default:
		return c.GossipInterval
	}
}

// idleRound is the time between rounds of broadcasts if there is neither a Delegate nor a sink of metrics. To
// wake up costs as much as a datagram.
const idleRound = 5 * time.Second

// runBroadcasts runs the rounds of broadcasts until Shutdown. A program may set its Delegate after Create, and without
// a data race until it joins. So nothing reads that while the member is alone.
func (m *Memberlist) runBroadcasts() {
	var least time.Duration
	m.every(func() time.Duration { return max(m.config.broadcastInterval(), least) }, func() {
		defer measure(m.config.MetricLabels, time.Now(), "gossip")
		receivers := m.broadcastReceivers()
		if least = 0; len(receivers) == 0 || m.config.Delegate != nil {
			m.gossipBroadcasts(receivers, m.outbox.broadcast)
		} else if !hasSink() {
			least = idleRound
		}
	})
}

// finishBroadcasts runs rounds at once, until the delegate has nothing left, blocks, or has filled some datagrams.
// An original adds broadcasts to each of its goodbyes, so programs queue their last words right before Leave. They
// wait for no turn: the gossip ahead of them only repeats the goodbye.
func (m *Memberlist) finishBroadcasts(ctx context.Context, datagrams int) {
	if m.isFinishing.Swap(true) { // GetBroadcasts may call Leave
		return
	}
	defer m.isFinishing.Store(false)
	sent := newWrites()
	send := func(_ context.Context, to target, content []byte) {
		m.outbox.rush(to, content, follow([]*writes{sent}))
	}
	for left := max(datagrams, 1); left > 0 && ctx.Err() == nil; {
		served := make(chan int, 1)
		m.errands.try(func() {
			n := 0
			if receivers := m.broadcastReceivers(); len(receivers) > 0 && m.config.Delegate != nil {
				n = m.gossipBroadcasts(receivers, send)
			}
			served <- n
		})
		select {
		case n := <-served:
			if left -= n; n == 0 {
				return
			}
			sent.await(ctx, m.config.patience(), math.MaxInt64)
		case <-time.After(blockedAfter):
			return
		case <-ctx.Done():
		}
	}
}

// gossipBroadcasts sends the broadcasts of the delegate to some members. They have datagrams of their own,
// so that no probe waits for the delegate. They are fetched only as fast as they are written. It returns how many
// receivers had their turn before the broadcasts ran out.
func (m *Memberlist) gossipBroadcasts(receivers []target, send func(context.Context, target, []byte)) (served int) {
	if len(receivers) == 0 {
		return 0
	}
	defer func() { m.nextInTurn(served) }() // the others keep their turn
	limit := m.config.broadcastRoom()
	offered := min(mlwire.CompoundOverhead+limit, maxUDP-m.config.layers().Overhead())
	c := mlwire.Compound{Room: max(m.config.room(), offered)}
	for i, to := range receivers {
		isFirst := i == 0 && m.config.NodeSelection != nil // it may be the only way to another zone
		if !isFirst && m.outbox.isWriting(broadcastTraffic, to) {
			continue
		}
		payloads := m.config.Delegate.GetBroadcasts(mlwire.CompoundOverhead+1, limit)
		if len(payloads) == 0 {
			return i
		}
		payloads = slices.Clone(payloads)
		slices.Reverse(payloads) // a queue returns the newest first
		for len(payloads) > 0 {
			for c.Reset(); len(payloads) > 0 && c.Add(userMessage(payloads[0]).Append(nil)); {
				payloads = payloads[1:]
			}
			if m.ctx.Err() != nil {
				return i
			}
			send(m.ctx, to, c.Append(nil))
		}
	}
	return len(receivers)
}

// broadcastRoom returns the limit for GetBroadcasts. The largest broadcast that an original sends must
// fit, and that does not count the checksum.
func (c *Config) broadcastRoom() int {
	return c.UDPBufferSize - mlwire.CompoundOverhead - len(c.layers().Datagram(nil))
}
