package swim

import "bytes"

// everyPacket is how often a whole packet is read back. That costs as much as writing
// it did.
const everyPacket = 32

// Sent tells the guard of a packet that the core sent. Call it from the Runtime's
// SendTo, or use [Guard.Watch]. It may also be called afterwards, and then reads the
// packet from its bytes.
func (g *Guard[ID, Addr]) Sent(to ID, packet []byte) {
	c := g.core
	g.input.packets++
	if len(packet) > c.cfg.MaxPacket {
		g.violated("S13", "a packet of %d bytes, at most %d", len(packet), c.cfg.MaxPacket)
	}
	said := &c.out // what the packet was made of
	if c.rt == nil || (g.turn+g.input.packets)%everyPacket == 0 {
		if !g.readBack(packet) {
			return
		}
	}
	if c.rt == nil {
		said = &g.pkt
		for i := range said.Updates {
			said.Updates[i].Sent = true
		}
	}
	g.checkHeader(to, &said.Header)
	g.checkRoom(&said.Header, len(packet))
	if len(said.Updates) > 0 {
		g.checkUpdates(said)
	}
}

// readBack reads a packet and writes it again, which must give the same bytes.
func (g *Guard[ID, Addr]) readBack(packet []byte) bool {
	c := g.core
	if err := c.codec.Parse(packet, &g.pkt); err != nil {
		g.violated("S13", "sent %x: %v", packet, err)
		return false
	}
	if g.pkt.Header.Message == MessageAnnounce {
		g.pkt.PadTo = len(packet)
	}
	var err error
	if g.buf, err = c.codec.Append(g.buf[:0], len(packet), &g.pkt); err != nil || !bytes.Equal(g.buf, packet) {
		g.violated("S13", "sent %x, which encodes as %x (%v)", packet, g.buf, err)
	}
	if c.rt != nil && !g.sameHeader(&c.out.Header, &g.pkt.Header) {
		g.violated("S13", "sent %v from %v as %v from %v", c.out.Header, c.out.Header.Src, g.pkt.Header, g.pkt.Header.Src)
	}
	return true
}

// sameHeader reports whether a header that was read back is the one that was sent, as
// far as the format can express it.
func (g *Guard[ID, Addr]) sameHeader(sent, read *Header[ID]) bool {
	if g.core.limits == unlimited {
		return *sent == *read
	}
	l := &g.core.limits
	about := sent.About == read.About || sent.Message == MessageTurnUndead // whose receiver it goes without saying
	return about && sent.Src == read.Src && sent.Dst == read.Dst && sent.Message == read.Message && sent.SrcState == read.SrcState &&
		min(sent.SrcIncarnation, l.Incarnation) == read.SrcIncarnation && sent.Number&l.Number == read.Number
}

// checkHeader checks that a packet says who we are, and is not for ourselves.
func (g *Guard[ID, Addr]) checkHeader(to ID, h *Header[ID]) {
	self := &g.core.self
	if h.Dst != to || h.Dst.Addr() == self.addr {
		g.violated("S9", "a packet for %v was handed over for %v", h.Dst, to)
	}
	if g.core.rt != nil && (h.Src != self.id || h.SrcIncarnation != self.inc || h.SrcMetadata != self.meta && h.SrcMetadata != 0) {
		g.violated("S3", "a packet of %v %d says %v %d", self.id, self.inc, h.Src, h.SrcIncarnation)
	}
	left := g.self.state() == Left && g.self.id == h.Src || self.state() == Left
	if h.SrcState != Alive && h.SrcState != Left || left != (h.SrcState == Left) {
		g.violated("S24", "a header of %v says %v after leave (%v)", h.Src, h.SrcState, left)
	}
}

// checkRoom checks that an answer to a member that never answered us is not larger than
// its request, because its address may be false. A feed may be larger in a format that
// cannot pad an announce.
func (g *Guard[ID, Addr]) checkRoom(h *Header[ID], size int) {
	in := &g.core.in.Header
	if !g.input.packet || size <= g.input.size || !h.Message.kind().answer ||
		h.Message == MessageNack || in.Message == MessageTurnUndead || in.Message.isReconciled() || h.Message == MessageFeed && g.core.limits.Unpadded || h.Dst.Addr() != in.Src.Addr() {
		return
	}
	// The flag is of the last life that is known at that address.
	slot, known := g.core.members.find(h.Dst.Addr())
	if s := g.shadow(slot); !known || s.flags&isVerified == 0 || s.is.id.Addr() != h.Dst.Addr() {
		g.violated("S14", "%d bytes of %v, which never answered us, were answered with %d", g.input.size, h.Dst, size)
	}
}

// checkUpdates checks that updates are about others and agree with our records, and
// that none is sent more often than configured. Updates about the receiver, results of
// relays and feeds do not count.
func (g *Guard[ID, Addr]) checkUpdates(p *Packet[ID]) {
	c := g.core
	limit := g.limit()
	to := p.Header.Dst.Addr()
	for i := range p.Updates {
		u := &p.Updates[i]
		if !u.Sent {
			continue
		}
		at := u.ID.Addr()
		if at == c.self.addr {
			g.violated("S9", "an update about ourselves: %v", u)
			continue
		}
		slot, known := c.members.find(at)
		if !known {
			if c.rt != nil {
				g.violated("S15", "sent %v, which is not known", u)
			}
			continue
		}
		v := version[ID]{id: u.ID, inc: u.Incarnation, meta: u.Metadata, state: u.State, proof: u.Proof, n: uint8(len(u.By))}
		copy(v.by[:], u.By)
		if c.rt != nil && v != g.versionOf(c.members.at(slot)) {
			g.violated("S15", "sent %v, but knows %v", u, c.members.at(slot).member())
		}
		if at == to || p.Header.Message.isRelayResult() && u.ID == p.Header.About || p.Header.Message.isReconciled() || len(g.journal.forgotten) > 0 {
			continue
		}
		s := g.shadow(slot)
		if s.sent != v {
			s.sent, s.timesSent = v, 0
		}
		most := limit
		if c.members.at(slot).priority == prioRefute {
			most = min(2*limit, MaxTransmissions)
		}
		if s.timesSent++; s.timesSent > most && c.rt != nil {
			g.violated("S15", "sent %v %d times, at most %d", u, s.timesSent, most)
		}
	}
}

// limit returns how often an update may be sent now.
func (g *Guard[ID, Addr]) limit() int { return g.core.size().transmissions }

// checkPacket checks that a packet for another member changes nothing, that only
// answers verify their senders, and that an input causes a bounded number of packets.
func (g *Guard[ID, Addr]) checkPacket() {
	c, in := g.core, &g.input
	if in.packets > 0 {
		// The event of a probe may end one, notify a member that is down, and ping.
		most := 4 + max(c.cfg.IndirectProbes, c.cfg.Gossip.Num, c.cfg.Announce.Num, 2*c.cfg.AnnounceDown.Num)
		if c.self.id != g.self.id {
			// A renewal that waited comes with whatever input is next: it is
			// announced to the member that demanded it, and gossiped.
			most += 1 + c.cfg.Gossip.Num
		}
		if synced := c.in.Header.Message; in.packet && (synced.isReconciled() || synced == MessageSync) {
			most += maxSyncPackets
		}
		if in.packet || in.fired && in.event.Kind == TimerGossip {
			most += alertsPerRound + unconfirmedPerRound
		}
		if in.fired && in.event.Kind == TimerProbe {
			most += maxIntroductions
		}
		if g.self.state() != Left && c.self.state() == Left { // members that we asked learn that we left
			most += len(c.join.contacts.list) + c.members.lost.len()
		}
		if c.limits.Terse && c.self.state() == Left {
			most += c.leaveAcksNeeded()
		}
		if in.fired && in.event.Kind == TimerNack {
			most += nacksPerEvent // a core that hears nobody pings the asker, too
		}
		if in.packets > most {
			g.violated("S14", "%d packets at once, at most %d", in.packets, most)
		}
	}
	h := &c.in.Header
	understood := in.packet && in.read && c.stats.Received[h.Message] != in.received[h.Message]
	if in.packet && !understood && len(g.journal.touched)+len(g.journal.forgotten) > 0 {
		g.violated("S10", "a packet that is not for us changed what is known: %v to %v", h, h.Dst)
	}
	if understood && h.Dst != g.self.id && (h.Message != MessageAnnounce || h.Dst.Addr() != g.self.addr) {
		g.violated("S10", "%v heard %v, which is for %v", g.self.id, h, h.Dst)
	}
	if grown := c.gossip.updates.len() - g.stats.queued; understood && h.Message.isReconciled() && !c.limits.Unsynced && grown > 1 {
		g.violated("S15", "%v made us tell %d updates, of which its header is one", h, grown)
	}
	g.checkAcked(h, understood)
	if understood {
		g.noteVerdicts()
		g.checkVerified(h)
		g.checkHeard(h)
	}
}

// checkAcked checks that only the target or a helper can answer a probe.
func (g *Guard[ID, Addr]) checkAcked(h *Header[ID], understood bool) {
	c, p := g.core, &g.probe
	if !understood || h.Message != MessageAck && h.Message != MessageForwardedAck {
		if c.detector.probe.acked && (!p.acked || p.number != c.detector.probe.number) {
			g.violated("S11", "probe %d of %v was answered by nobody", c.detector.probe.number, c.detector.probe.target)
		}
		return
	}
	from := h.Src
	if h.Message == MessageForwardedAck {
		from = h.About
	}
	matches := p.running && h.Number == p.number && from == p.target
	if c.detector.probe.acked && !p.acked && !matches {
		g.violated("S11", "probe %d of %v was answered by %v from %v", p.number, p.target, h, h.Src)
	}
}

// checkHeard follows when the core last heard a member. In two cases only the core
// knows: whether it obeyed a turn-undead, and whether it listened to a sender that has
// no record after the packet.
func (g *Guard[ID, Addr]) checkHeard(h *Header[ID]) {
	c := g.core
	slot, known := c.members.find(h.Src.Addr())
	switch {
	case h.Message == MessageTurnUndead, !known, c.members.at(slot).id != h.Src:
		g.lastHeard = max(g.lastHeard, c.detector.pause.lastHeard)
	case c.members.times(slot).heard == c.now:
		g.lastHeard = c.now
	}
}

// checkVerified checks that only an answer verifies the address of its sender.
func (g *Guard[ID, Addr]) checkVerified(h *Header[ID]) {
	slot, known := g.core.members.find(h.Src.Addr())
	if !known {
		return
	}
	s, r := g.shadow(slot), g.core.members.at(slot)
	if r.flags&isVerified == s.flags&isVerified {
		return
	}
	if r.flags&isVerified != 0 && !h.Message.kind().answer {
		g.violated("S14", "a %v made us take %v for verified", h.Message, h.Src)
	}
	s.flags = s.flags&^isVerified | r.flags&isVerified
}
