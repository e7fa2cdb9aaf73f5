package memberlist

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/stream"
)

// These methods make a Memberlist the [host] of its bridge. They run under its lock.

func (m *Memberlist) send(to target, content []byte) {
	var followers []*writes
	switch self := &m.bridge.self; {
	case !self.isActive() && bytes.Contains(content, self.goodbye()):
		followers = append(followers, m.goodbyes)
	case len(m.updating) > 0 && bytes.Contains(content, self.alive):
		followers = slices.Collect(maps.Keys(m.updating))
	}
	m.outbox.send(m.ctx, to, content, follow(followers))
}

func (m *Memberlist) isBehind() bool { return m.outbox.queued[gossipTraffic].Load() > 0 }

func (m *Memberlist) probing() (isBusy bool, took time.Duration) {
	return m.outbox.isBusy(probeTraffic), time.Duration(m.outbox.took[probeTraffic].Load())
}

func (m *Memberlist) notify(kind NodeEventType, node *Node) {
	if p := m.bridge.peers.byName[node.Name]; kind == NodeLeave && p != nil && p.State == int(StateLeft) {
		m.notifier.goodbye(node)
		return
	}
	m.notifier.event(kind, node)
}

func (m *Memberlist) conflict(existing, other *Node) {
	m.log.printf("ERR", "Conflicting address for %q. Mine: %s Theirs: %s", existing.Name, existing.Address(), other.Address())
	if d := m.config.Conflict; d != nil && !m.notifier.offer(&m.notifier.conflicts, func() {
		m.notifier.handOut(existing, func(n *Node) { d.NotifyConflict(n, other) })
	}) {
		m.log.printf("WARN", "handler queue full, dropping conflict of %q", existing.Name)
	}
}

func (m *Memberlist) pinged(node *Node, roundTrip time.Duration, payload []byte) {
	if d := m.config.Ping; d != nil {
		payload = bytes.Clone(payload)
		if !m.notifier.offer(&m.notifier.pings, func() { d.NotifyPingComplete(node, roundTrip, payload) }) {
			m.log.printf("WARN", "handler queue full, dropping round trip to %q", node.Name)
		}
	}
}

// windowsRefused is the ECONNREFUSED of Windows.
const windowsRefused = syscall.Errno(10061)

func (m *Memberlist) dial(id identity, to target) {
	if m.config.DisableTcpPings || to.understands < versionStreamPing {
		return
	}
	ping := m.bridge.self.ping(to.Name, m.bridge.pings.nextSeq())
	m.errands.try(func() {
		if disabled := m.config.DisableTcpPingsForNode; disabled != nil && disabled(to.Name) {
			return
		}
		wasOpen := false
		switch _, err := m.network.exchange(m.ctx, to.Address, m.config.ProbeInterval, func() *mlwire.Message {
			wasOpen = true
			m.step(func() { m.bridge.handleDial(id, swim.DialAccepted) })
			return ping
		}); {
		case err == nil:
			m.step(func() {
				if m.bridge.missesUDP(id) {
					m.warnOfBlockedUDP(to.Name)
				}
				m.bridge.handleStreamAck(id)
			})
		case wasOpen, errors.Is(err, stream.ErrRejected): // only a firewall refuses a stream that is open
		case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, windowsRefused):
			m.step(func() { m.bridge.handleDial(id, swim.DialRefused) })
		}
	})
}
