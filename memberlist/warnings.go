package memberlist

import (
	"net"
	"slices"
	"sync"
	"time"
)

// warnings tell the operator of a setup that works badly.
type warnings struct{ blockedUDP, seeds throttle }

// A throttle lets each subject pass once a minute, and maxSubjects of them.
type throttle struct {
	mu     sync.Mutex
	since  time.Time
	passed []string
}

const maxSubjects = 8

func (t *throttle) allows(subject string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.since) >= time.Minute {
		t.since = time.Now()
		t.passed = nil
	}
	if len(t.passed) == maxSubjects || slices.Contains(t.passed, subject) {
		return false
	}
	t.passed = append(t.passed, subject)
	return true
}

// missesUDP follows a ping that was answered over a stream. It reports whether datagrams seem
// blocked: one may get lost or be late, so that takes two probes in a row.
func (b *bridge) missesUDP(id identity) bool {
	p := b.peers.byName[id.name]
	if p == nil || !b.pings.awaitsAck(id) {
		return false
	}
	wasMissing := p.missesAck
	p.missesAck = true
	return wasMissing
}

func (m *Memberlist) warnOfBlockedUDP(name string) {
	if m.warnings.blockedUDP.allows(name) {
		m.log.printf("WARN", "Was able to connect to %q over TCP but UDP probes failed, network may be misconfigured or very slow", name)
	}
}

func (m *Memberlist) warnOfSeed(seed string, err error) {
	if m.ctx.Err() == nil && m.warnings.seeds.allows(seed) {
		m.log.printf("WARN", "Failed to resolve %q: %v", seed, err)
	}
}

func (m *Memberlist) warnIfPublic(ip net.IP) {
	if ip.IsGlobalUnicast() && !isPrivate(ip) && !m.config.EncryptionEnabled() {
		m.log.printf("WARN", "Binding to public address without encryption! Anybody who reaches %v can join", ip)
	}
}

// awaitsAck reports whether the latest probe is of a member, and got no ack in a datagram.
func (ps *pings) awaitsAck(id identity) bool {
	return ps.probe.to == id && slices.ContainsFunc(ps.ring[:], func(p *ping) bool { return p != nil && p.request == ps.probe && p.sent >= 0 })
}
