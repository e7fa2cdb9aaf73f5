package memberlist

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// A ping is a packet of the core that waits for an ack. An ack has no sender, so each receiver gets a
// number of its own.
type ping struct {
	seq  uint32
	sent swim.Instant // -1 after its ack
	request
}

// A request has the header fields of a ping.
type request struct {
	message   swim.Message
	number    uint32
	to, about identity
}

// pings are the latest pings, by their numbers.
type pings struct {
	ring     [512]*ping
	last     uint32
	probe    request      // the latest direct one
	answered swim.Instant // when any was last
}

func (ps *pings) nextSeq() uint32 {
	ps.last++
	return ps.last
}

func (ps *pings) find(seq uint32) *ping {
	if p := ps.ring[seq%uint32(len(ps.ring))]; p != nil && p.seq == seq {
		return p
	}
	return nil
}

// repeats reports whether a packet asks a member for what an earlier one has.
func (ps *pings) repeats(h *header) bool {
	return ps.index(request{h.Message, h.Number, h.Dst, h.About}) >= 0
}

// index returns the place of the ping for a request, or -1.
func (ps *pings) index(r request) int {
	return slices.IndexFunc(ps.ring[:], func(p *ping) bool { return p != nil && p.request == r })
}

// add returns the number for a packet. A helper that is asked again gets the same number.
func (ps *pings) add(h *header, now swim.Instant) uint32 {
	r := request{h.Message, h.Number, h.Dst, h.About}
	if h.Message == swim.MessagePing && h.Number != ps.probe.number {
		ps.probe = r
	}
	if h.Message == swim.MessagePingReq {
		if i := ps.index(r); i >= 0 {
			return ps.ring[i].seq
		}
	}
	seq := ps.nextSeq()
	ps.ring[seq%uint32(len(ps.ring))] = &ping{seq, now, r}
	return seq
}

// input hands the core a packet from an active member. The header repeats the core's
// record of that member.
func (b *bridge) input(from *peer, h header, updates ...update) {
	h.Src, h.SrcIncarnation, h.Dst = from.id, swim.Incarnation(from.Incarnation), b.self.id
	b.codec.header, b.codec.updates = h, updates
	b.core.HandleData(standIn[:], b.out)
	if h.Message == swim.MessageAck {
		b.out.Dials = b.out.Dials[:0] // handleProbeAck tests fewer ports
	}
	b.flush()
}

// activeAt returns the active member with a name and address, or nil. After we left there is none,
// because the core answers nothing.
func (b *bridge) activeAt(name string, ip []byte, port uint16) *peer {
	if p := b.peers.byName[name]; p != nil && p.isActive() && p.isAt(ip, port) && b.self.isActive() {
		return p
	}
	return nil
}

// handlePing answers a ping for this member, also from an unknown sender. A sender
// that is dead or left here is notified of that.
func (b *bridge) handlePing(m *mlwire.Message, from target, payload []byte) {
	if p := b.activeAt(m.SourceNode, m.SourceAddr, m.SourcePort); p != nil {
		b.codec.ackPayload = payload
		b.input(p, header{Message: swim.MessagePing, Number: m.SeqNo})
		return
	}
	answer := mlwire.Compound{Room: b.config.room()}
	answer.Add((&mlwire.Message{Kind: mlwire.Ack, SeqNo: m.SeqNo, Payload: payload}).Append(nil))
	switch p, _ := b.find(m.SourceNode); {
	case !b.self.isActive():
		answer.Add(b.self.goodbye())
	case p == nil:
	case p.isAt(m.SourceAddr, m.SourcePort):
		answer.Add(p.accusation(mlwire.Suspect, b.self.Name))
		if answer.Add(b.self.alive); m.Name == b.self.Name {
			p.pingedUs = b.out.Now()
		}
	case m.Name == b.self.Name:
		if b.notePing(p, m.SourceAddr, m.SourcePort); p.isListedAt(m.SourceAddr, m.SourcePort) {
			answer.Add(b.self.alive) // it gets no gossip, and may suspect us
		}
	}
	b.host.send(from, answer.Append(nil))
}

// handleIndirectPing makes the core ping for another member. It reports false if the
// core does not know both.
func (b *bridge) handleIndirectPing(m *mlwire.Message) bool {
	asker, about := b.activeAt(m.SourceNode, m.SourceAddr, m.SourcePort), b.activeAt(m.Name, m.Addr, m.Port)
	if asker == nil || about == nil {
		return false
	}
	h := header{Message: swim.MessagePingReq, Number: m.SeqNo, About: about.id}
	if m.WantsNack {
		h.NackAfter = uint32(b.config.nackAfter().Milliseconds())
	}
	b.input(asker, h)
	return true
}

// nackAfter returns how long a helper may wait for its nack to arrive in time (Lifeguard, section IV-A).
func (c *Config) nackAfter() time.Duration {
	return max((c.ProbeInterval-c.ProbeTimeout)*4/5, c.ProbeTimeout/2, time.Millisecond)
}

// answerer returns the ping with a number and its receiver, or nil.
func (b *bridge) answerer(seq uint32) (*ping, *peer) {
	if asked := b.pings.find(seq); asked != nil && asked.sent >= 0 {
		if p, _ := b.find(asked.to.name); p != nil && p.id == asked.to {
			return asked, p
		}
	}
	return nil, nil
}

// handleAck takes an ack that arrived some time ago.
func (b *bridge) handleAck(m *mlwire.Message, ago time.Duration) {
	asked, p := b.answerer(m.SeqNo)
	if p == nil || b.confirmComeback(p) {
		return
	}
	roundTrip := max(0, b.out.Now().Sub(asked.sent)-ago)
	if asked.sent = -1; asked.message != swim.MessagePingReq {
		p.lag, p.missesAck = roundTrip, false
		b.noteLag(roundTrip)
	}
	if b.noteAnswer(p, asked.message); !p.isActive() {
		return
	}
	switch asked.message {
	case swim.MessagePing:
		b.input(p, header{Message: swim.MessageAck, Number: asked.number})
		b.handleProbeAck(p, roundTrip, m.Payload)
	case swim.MessagePingReq:
		b.input(p, header{Message: swim.MessageForwardedAck, Number: asked.number, About: asked.about})
	case swim.MessageIndirectPing:
		b.input(p, header{Message: swim.MessageIndirectAck, Number: asked.number, About: asked.about})
	}
}

// handleProbeAck reports a round trip, and tests the port of a member that we probe often: a refusal
// counts only if the port was open before. To test all ports would cost more than all probes.
func (b *bridge) handleProbeAck(p *peer, roundTrip time.Duration, payload []byte) {
	if !b.self.isActive() {
		return
	}
	b.host.pinged(p.node, roundTrip, payload)
	now := b.out.Now()
	if !p.portTested && b.slowAck == 0 && p.lastAck > 0 && now.Sub(p.lastAck) < 3*b.config.ProbeInterval {
		p.portTested = true
		b.host.dial(p.id, p.target)
	}
	p.lastAck = now
}

// smallCluster is the largest cluster in which all members may ask the same member for
// its list at once.
const smallCluster = 32

// noteAnswer decides whether the answer to a message needs a push/pull. After a partition the other side
// has forgotten us, or holds us dead, and nothing else tells it. A suspect may have refuted, and an
// original does not repeat a refutation that we missed.
func (b *bridge) noteAnswer(p *peer, to swim.Message) {
	_, state := b.find(p.Name)
	now, last := b.out.Now(), b.pings.answered
	b.pings.answered = now
	wasSaidDead := p.deadSince != 0
	p.deadSince = 0
	wasCutOff := now.Sub(last) > b.longestPause && b.core.Stats().Health > 0
	switch {
	case !b.self.isActive() || state == swim.Left:
	case wasCutOff, state == swim.Down && (to == swim.MessageAnnounce || b.core.NumActive() < smallCluster):
		b.host.rejoin(p.target)
	case state != swim.Alive && now.Sub(p.since) > b.config.ProbeInterval, state == swim.Suspect && wasSaidDead && now.Sub(p.since) >= deadStep:
		b.host.repair(p.target)
	}
}

// handleNack takes a nack. It accuses the target if its datagram has a suspicion by its sender.
func (b *bridge) handleNack(m *mlwire.Message, datagram []mlwire.Message) {
	asked, helper := b.answerer(m.SeqNo)
	if helper == nil || !helper.isActive() || asked.message != swim.MessagePingReq {
		return
	}
	var accusation []update
	if p, state := b.find(asked.about.name); state == swim.Suspect && slices.ContainsFunc(datagram, func(m mlwire.Message) bool {
		return m.Kind == mlwire.Suspect && m.Name == p.Name && m.From == helper.Name && m.Incarnation == p.Incarnation
	}) {
		accusation = append(accusation, p.record(swim.Suspect))
	}
	b.input(helper, header{Message: swim.MessageNack, Number: asked.number, About: asked.about}, accusation...)
}

// handleDial takes what the machine of a member has said to a connection. That of a paused process accepts it.
func (b *bridge) handleDial(id identity, result swim.Dialled) {
	if p := b.peers.byName[id.name]; p != nil && b.slowAck != 0 {
		p.portTested = false // the core ignores it
	}
	b.core.HandleDial(id, result, b.out)
	b.flush()
}

// handleStreamAck takes the answer to a ping over a stream. It counts for the probe, too.
func (b *bridge) handleStreamAck(id identity) {
	p, state := b.find(id.name)
	if p != nil && b.confirmComeback(p) || !state.Active() || !b.self.isActive() {
		return
	}
	if b.noteAnswer(p, swim.MessagePing); b.pings.probe.to == id {
		b.input(p, header{Message: swim.MessageAck, Number: b.pings.probe.number})
	}
}
