package memberlist

import (
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// A process may claim the name of a member at another address. The member may have crashed, and
// nobody repeats the claim when the name is free. So it is remembered until then. But it may also
// come from a namesake in another cluster, which takes us for the last owner of our address. So
// unless a push/pull has listed the process, it is told nothing before it was checked.

// notePing takes the source of a ping for a claim, because originals pass no alive message with a
// conflict on.
func (b *bridge) notePing(p *peer, ip net.IP, port uint16) {
	if isNew := p.claim == nil || !isAt(p.claim, ip, port); isNew && !b.isForgotten(p) && isIP(ip) && b.config.IPAllowed(ip) == nil {
		b.noteClaim(p, &mlwire.Member{Name: p.Name, Addr: ip, Port: port})
	}
}

// isListedAt reports whether a push/pull has had the name of a peer at another address.
func (p *peer) isListedAt(ip net.IP, port uint16) bool {
	return p.listed != nil && isAt(p.listed, ip, port)
}

// noteClaim remembers the latest claim.
func (b *bridge) noteClaim(p *peer, m *mlwire.Member) {
	claim := cloneMember(m)
	if p.claim = &claim; !p.isActive() {
		b.awaitName(p)
	}
}

// awaitName lets a process that claims the name of a member that is gone have it, as soon as that
// is allowed.
func (b *bridge) awaitName(p *peer) {
	if p.claim == nil || p.isClaimDue {
		return
	}
	var wait time.Duration
	if p.State != int(StateLeft) {
		wait = min(b.config.DeadNodeReclaimTime, b.config.GossipToTheDeadTime, day) + time.Millisecond - b.out.Now().Sub(p.since)
	}
	p.isClaimDue = true
	b.after(max(wait, 0), func() {
		p.isClaimDue = false
		if current, state := b.find(p.Name); current == p && !state.Active() {
			if p.isListedAt(p.claim.Addr, p.claim.Port) { // its refutation may spare the looks
				b.host.send(target{Address: nodeOf(p.claim).FullAddress()}, p.accusation(mlwire.Suspect, b.self.Name))
			}
			b.host.verify(p.claim, p.Incarnation)
		}
	})
}

// lookSpacing is the mean time between the looks of two members at one claim. Each look costs the
// process all its state, and the first that ends spares the others.
const lookSpacing = 20 * time.Millisecond

func (m *Memberlist) verify(claim *mlwire.Member, last uint32) {
	m.errands.try(func() {
		m.pause(rand.N(time.Duration(1+min(m.NumMembers(), maxTold)) * lookSpacing))
		own, isValid := m.askClaimant(claim, last)
		if !isValid || m.hasMember(claim) {
			return
		}
		if m.mergeEntries([]mlwire.Member{own}) == nil && m.hasMember(claim) {
			alive := (&mlwire.Message{Kind: mlwire.Alive, Member: own}).Append(nil)
			m.tellEach(func(target) []byte { return alive })
		}
	})
}

// hasMember reports whether an active member has a name and address.
func (m *Memberlist) hasMember(other *mlwire.Member) (has bool) {
	m.step(func() { has = m.bridge.activeAt(other.Name, other.Addr, other.Port) != nil })
	return has
}

// maxLooks is after how many looks a process that has not raised its incarnation is taken as it is.
const maxLooks = 4

// askClaimant returns the latest state of the process of a claim, and whether that is there, of our
// cluster and no member yet. Its incarnation should be above the last one of its name, because
// originals still gossip the end of that.
func (m *Memberlist) askClaimant(claim *mlwire.Member, last uint32) (own mlwire.Member, isValid bool) {
	to := target{Address: nodeOf(claim).FullAddress()}
	accusation := mlwire.Message{Kind: mlwire.Suspect, Member: mlwire.Member{Name: claim.Name, Incarnation: last}, From: m.config.Name}
	for looks := 1; !m.hasMember(claim); looks++ {
		entry, isAlone, err := m.examine(to.Address, m.bridge.isAliveHereToo)
		own, own.Port = entry, m.config.portOf(&entry)
		isValid = !isAlone && err == nil && own.State == int(StateAlive) && isAt(&own, claim.Addr, claim.Port)
		if !isValid || own.Incarnation > last || looks == maxLooks {
			return own, isValid
		}
		m.step(func() { m.send(to, accusation.Append(nil)) })
		m.pause(min(m.config.ProbeTimeout, time.Second) / 4) // for its refutation
	}
	return own, false
}

// isAliveHereToo reports whether an entry of a list is alive, and is an active member of ours. If
// it is gone on one side, the other cluster may have its name and address by now.
func (b *bridge) isAliveHereToo(m mlwire.Member) bool {
	return m.State == int(StateAlive) && b.remembers(m) && (m.Name == b.self.Name || b.peers.byName[m.Name].isActive())
}

// claimName pings the members the first time that a list has our name at another address.
func (m *Memberlist) claimName(list []mlwire.Member) {
	var self *Node
	if !m.step(func() { self = m.bridge.self.node }) {
		return
	}
	if !slices.ContainsFunc(list, func(e mlwire.Member) bool {
		return e.Name == self.Name && e.State != int(StateLeft) && (!self.Addr.Equal(e.Addr) || m.config.portOf(&e) != self.Port)
	}) || m.hasClaimed.Swap(true) {
		return
	}
	m.errands.try(func() {
		m.tellEach(func(to target) (ping []byte) {
			m.step(func() { ping = m.bridge.self.ping(to.Name, m.bridge.pings.nextSeq()).Append(nil) })
			return ping
		})
	})
}

// maxTold is how many members are told of a claim directly.
const maxTold = 64

// tellEach sends members what originals do not pass on. It writes one datagram at a time, so that
// probes find room.
func (m *Memberlist) tellEach(message func(to target) []byte) {
	for _, to := range m.nextInTurn(maxTold) {
		if content := message(to); m.ctx.Err() == nil {
			m.outbox.broadcast(m.ctx, to, content)
		}
	}
}
