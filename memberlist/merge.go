package memberlist

import (
	"bytes"
	"errors"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

const (
	// maxAliveSize limits the bytes that are kept of one member. Gossip of an original
	// has room for 1,400.
	maxAliveSize = 4096
	// minWitnesses is how many accusers in one datagram count as [swim.ProofWitnessed], for which the wire has no field.
	minWitnesses = 3
)

// admit completes an alive message, and returns an error if it is invalid or not
// allowed.
func (c *Config) admit(m *mlwire.Member) error {
	m.Port = c.portOf(m)
	switch {
	case !isIP(m.Addr):
		return errors.New("invalid address")
	case len(m.Name)+len(m.Meta)+len(m.Vsn) > maxAliveSize:
		return mlwire.ErrTooBig
	case len(m.Vsn) < numVersions || m.Vsn[0] == 0 || m.Vsn[0] > m.Vsn[1]:
		return errors.New("invalid protocol versions")
	}
	return c.IPAllowed(m.Addr)
}

// portOf returns the port of a member. Before version 2 all had the same.
func (c *Config) portOf(m *mlwire.Member) uint16 {
	if m.Port == 0 || c.ProtocolVersion < versionPorts {
		return uint16(c.BindPort)
	}
	return m.Port
}

// isKnown reports whether an alive message describes an active member as we know it.
func (b *bridge) isKnown(m *mlwire.Member) bool {
	p := b.peers.byName[m.Name]
	return m.Name == b.self.Name || p != nil && p.isActive() && p.isDescribedBy(m)
}

// handleAlive merges an alive message that was admitted.
func (b *bridge) handleAlive(m *mlwire.Member) {
	switch p, state := b.find(m.Name); {
	case m.Name == b.self.Name:
		b.handleOwnAlive(m)
	case m.Incarnation == 0: // originals take such a member for dead
	case p == nil:
		b.peers.sweep(b.core)
		b.beginLife(identity{name: m.Name}, m)
	case b.mayBeOld(p, m):
		if !p.isRetryDue { // Gossip comes many times.
			b.doubtComeback(p, m)
		}
	case b.mayReturn(p, state, m):
		b.beginLife(identity{m.Name, p.id.life + 1}, m)
	case !p.isAt(m.Addr, m.Port):
		b.host.conflict(p.node, nodeOf(m))
		b.noteClaim(p, m)
	case state == swim.Down && p.refutedAt > p.Incarnation:
		refuted := *m
		refuted.Incarnation = p.refutedAt
		b.beginLife(identity{m.Name, p.id.life + 1}, &refuted)
	case !state.Active():
		b.doubtDeparture(p)
	case m.Incarnation > p.Incarnation:
		changed := !bytes.Equal(p.Meta, m.Meta)
		p.describe(m)
		if p.deadSince = 0; state == swim.Suspect {
			p.since = b.out.Now()
		}
		b.apply(p.record(swim.Alive), true)
		count(b.config.MetricLabels, 1, "msg", "alive")
		if changed {
			b.host.notify(NodeUpdate, p.node)
		}
	}
}

// mayReturn reports whether an alive message brings back a member that is gone.
func (b *bridge) mayReturn(p *peer, state swim.State, m *mlwire.Member) bool {
	switch {
	case state.Active():
		return false
	case b.isForgotten(p):
		return true
	case p.isAt(m.Addr, m.Port):
		return m.Incarnation > p.Incarnation
	}
	return state == swim.Left || b.out.Now().Sub(p.since) >= b.config.DeadNodeReclaimTime
}

func (b *bridge) beginLife(id identity, m *mlwire.Member) {
	if b.core.NumActive()+b.core.Stats().Unconfirmed >= b.core.Config().MaxMembers {
		b.log.printf("WARN", "Ignoring node %q: there are too many", m.Name)
		return
	}
	p := &peer{id: id, began: b.out.Now()}
	if last := b.peers.byName[m.Name]; last != nil {
		p.Member, p.node = last.Member, last.node // The node is kept if the member returns unchanged.
		last.endComeback()
	}
	p.describe(m)
	b.peers.byName[m.Name] = p
	b.apply(p.record(swim.Alive), true)
	b.noteGrowth()
	count(b.config.MetricLabels, 1, "msg", "alive")
}

// accused returns the member that a suspect or dead message is about, and takes over
// the incarnation. It returns nil if the message is old, or about an unknown member or
// this one.
func (b *bridge) accused(m *mlwire.Member) *peer {
	p, state := b.find(m.Name)
	switch {
	case m.Name == b.self.Name:
		b.refute(m.Incarnation)
	case state == swim.Left || m.Incarnation < p.Incarnation:
	case state.Active() || m.Incarnation == p.Incarnation: // for the core a later suspicion ends a death
		p.Incarnation = m.Incarnation
		return p
	}
	return nil
}

// handleAccusation merges a suspect or dead message. It also gets the number of the
// member's accusers in the datagram so far.
func (b *bridge) handleAccusation(m *mlwire.Message, accusers int) {
	if len(m.From) > maxAliveSize {
		return
	}
	if p, _ := b.find(m.Name); p != nil && m.Kind == mlwire.Dead && m.From == m.Name {
		p.endComeback() // A process that has left still acks, but adds its goodbye.
	}
	p := b.accused(&m.Member)
	if p == nil {
		return
	}
	u := p.record(swim.Suspect)
	u.By = []identity{{name: m.From}}
	switch {
	case m.Kind == mlwire.Dead && m.From == m.Name:
		b.markLeft(p)
		return
	case m.Kind == mlwire.Dead:
		u.State, u.Proof = swim.Down, swim.ProofRefused // the core believes neither, and tests the port
		b.noteDead(p)
	case accusers >= minWitnesses:
		u.Proof = swim.ProofWitnessed
	}
	b.core.HandleUpdate(u, b.out)
	b.flush()
}

// lingerTime is for how long after GossipToTheDeadTime an original may still remember a member that is gone: it
// forgets only between two rounds of probes. A process that returns meanwhile has to raise its incarnation.
const lingerTime = 10 * time.Minute

func (b *bridge) markLeft(p *peer) {
	u := p.record(swim.Left)
	u.Remaining = uint32((clamp(b.config.GossipToTheDeadTime, 0, day) + lingerTime).Milliseconds())
	isNew := p.isActive() && b.out.Now().Sub(p.began) < newMemberTime
	if b.apply(u, true); isNew {
		b.after(time.Second, func() { // a process that really leaves has ended by then, or says so again
			if current, state := b.find(p.Name); current == p && state == swim.Left {
				b.doubtDeparture(p)
			}
		})
	}
}

// handleEntry merges one member of a push/pull. If the member is dead on one side
// only, it is notified at once, so that it can refute.
func (b *bridge) handleEntry(m *mlwire.Member) {
	p, state := b.find(m.Name)
	isSame := p != nil && p.isAt(m.Addr, m.Port)
	if m.Name == b.self.Name {
		b.adoptAddress(m)
	}
	switch said := NodeStateType(m.State); {
	case said == StateAlive && b.mayBeOld(p, m):
		b.doubtComeback(p, m)
	case said == StateAlive:
		if b.handleAlive(m); p != nil && p.claim != nil && isAt(p.claim, m.Addr, m.Port) {
			p.listed = p.claim
		}
	case said > StateLeft, p != nil && !isSame, b.accused(m) == nil:
	case said == StateLeft:
		b.markLeft(p)
	case state.Active():
		b.apply(p.record(swim.Suspect), false)
		b.host.send(p.target, p.accusation(mlwire.Suspect, b.self.Name))
	}
}
