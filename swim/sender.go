package swim

import (
	"errors"
	"slices"
)

// A sender fills packets, and hands them to the runtime.
type sender[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members    *members[ID, Addr]
	self       *self[ID, Addr]
	suspicions *suspicions[ID, Addr]
	queue      *queue[ID, Addr]
	contacts   *contacts[ID, Addr]

	shared StateHandler[ID] // nil if the owner shares nothing

	out  Packet[ID] `hash:"-"` // the packet that is written
	data []byte     `hash:"-"` // its bytes
}

// A content says what a packet carries besides its header, and besides our record of the
// receiver, which it carries when the receiver needs it.
type content uint8

const (
	withUpdates content = 1 << iota // updates and payloads, as far as they fit
	withTarget                      // our record of Header.About

	headerOnly content = 0
)

// newPacket returns an empty packet. It is valid until the next one.
func (s *sender[ID, Addr]) newPacket(h *Header[ID]) *Packet[ID] {
	s.out.Reset()
	s.out.Header = *h
	return &s.out
}

// send sends a packet to a slot of the roster, or to [none] if the receiver is not
// known. It carries the header, then the record that the receiver needs, then updates
// and payloads.
func (s *sender[ID, Addr]) send(to uint32, h Header[ID], room int, with content) error {
	if room < s.cfg.MaxPacket { // the receiver never answered us (rule 9.3)
		with = headerOnly
	}
	if to != none && h.Message.kind().request && !s.members.at(to).isReached() {
		with = headerOnly
		if s.contacts.isUnanswered(h.Dst) { // then it gets no digest either
			room = min(room, safePacket)
		}
	}
	p := s.newPacket(&h)
	first, skip := s.firstRecord(to, &h, with)
	if first != none {
		s.appendRecords(p, []uint32{first})
	}
	own := len(p.Updates) // it does not count as a transmission
	if with&withUpdates != 0 && h.Message.HasUpdates() && s.queue.hasUpdates() {
		s.appendRecords(p, s.queue.gather(room, skip))
	}
	payloads := with&withUpdates != 0 && s.queue.hasPayloads() && s.queue.wantsPayloads(to)
	if payloads {
		s.queue.appendPayloads(p, to, room-own*s.codec.MaxUpdate()-s.codec.MaxHeader())
	}
	if err := s.transmit(p, room); err != nil {
		return err
	}
	if own > 0 && first == to && p.Updates[0].Sent {
		s.members.at(to).flags &^= isBehind
	}
	if len(p.Updates) > own {
		s.queue.markSent(p.Updates[own:])
	}
	if payloads {
		s.queue.markPayloadsSent(to)
	}
	return nil
}

// firstRecord returns the slot of the record that a packet begins with, and that of the queued update
// that it leaves out. Each may be [none]. Updates about the receiver are sent to it, too: in a
// cluster of two they would otherwise never leave the queue.
func (s *sender[ID, Addr]) firstRecord(to uint32, h *Header[ID], with content) (first, skip uint32) {
	first = none
	switch {
	case !h.Message.HasUpdates():
	case with&withTarget != 0:
		first = s.members.slotOf(h.About)
	case to != none && s.limits.Terse && s.members.at(to).state == Left:
		// The record would say that the member is down, and foca answers that with a new identity. Rule 7.4.
	case to != none && isNeededBy(s.members.at(to), h, s.self.inc):
		first = to
	case to != none && h.Message == MessagePing && s.members.at(to).state == Alive && s.members.savesConnections():
		first = to // A partner may never verify us, so its ack needs this room for the digests. Rule 12.6.
	case h.Message.isRelayResult():
		first = s.members.refuted(h.About)
	}
	switch {
	case first != none && (first == to || s.suspicions.mayBeSent(s.members.at(first), with&withTarget != 0)):
		return first, first
	case h.Message == MessageNack:
		return none, s.members.slotOf(h.About) // a nack that begins with the target's record accuses it
	case to != none && s.members.at(to).state == Left:
		return none, to
	}
	return none, none
}

// isNeededBy reports whether a packet should carry our record of its receiver. A suspect
// always learns of the suspicion, and a member that we hold down that it is down. The first
// ping to a member carries its record too, and one to a member whose header is longer than
// ours: that makes room for the answer, which may not be larger than the ping. A member that
// left is told so by gossip alone, in case somebody made it up. Rule 4.6.
func isNeededBy[ID comparable](r *record[ID], h *Header[ID], ours Incarnation) bool {
	if r.id != h.Dst || r.state == Left && h.Message != MessageGossip {
		return false
	}
	switch ping := h.Message == MessagePing || h.Message == MessageIndirectPing; {
	case r.state == Alive:
	case ping && !r.isReached(): // an answer is all that it takes
		return false
	default:
		return true
	}
	const short = 1 << 7 // incarnations below it take one byte
	longer := r.inc > ours && r.inc >= short
	return r.flags&isBehind != 0 || h.Message.kind().request && (longer || !r.isVerified())
}

// gossipWith sends a gossip to a member, if it was reached.
func (s *sender[ID, Addr]) gossipWith(to uint32, with content) {
	if r := s.members.at(to); r.isReached() {
		s.send(to, Header[ID]{Dst: r.id, Message: MessageGossip}, s.cfg.MaxPacket, with)
	}
}

// gossipAbout sends our record of one member to another, if that was reached. It does not count as a transmission.
func (s *sender[ID, Addr]) gossipAbout(to, about uint32) {
	if r := s.members.at(to); r.isReached() && !s.members.at(about).isDoubted() {
		p := s.newPacket(&Header[ID]{Dst: r.id, Message: MessageGossip})
		s.appendRecords(p, []uint32{about})
		_ = s.transmit(p, s.cfg.MaxPacket) // it is counted, and regular gossip follows
	}
}

// sendSuspicion tells a suspect of the suspicion, and nothing else.
func (s *sender[ID, Addr]) sendSuspicion(slot uint32) {
	if r := s.members.at(slot); r.takesNotices() {
		_ = s.send(slot, Header[ID]{Dst: r.id, Message: MessageGossip}, s.cfg.MaxPacket, headerOnly) // it counts its errors
	}
}

// sendPadded sends an announce, padded to a size, or not at all if that is 0. Its answer may not be
// larger, so long identities raise the size. Rule 9.3.
func (s *sender[ID, Addr]) sendPadded(h Header[ID], size int) error {
	if size > 0 && !s.limits.Unpadded {
		size = max(size, s.answerSize(&h))
	}
	p := s.newPacket(&h)
	p.PadTo = size
	return s.transmit(p, s.cfg.MaxPacket)
}

// answerSize returns how many bytes the receiver of an announce needs to answer at all. It measures
// a turn-undead, which is longer than an empty feed because it names a third identity.
func (s *sender[ID, Addr]) answerSize(announce *Header[ID]) int {
	if announce.Anybody {
		return s.codec.MaxHeader() // We do not know which identity will answer.
	}
	answer := s.newPacket(&Header[ID]{
		Message:          MessageTurnUndead,
		Src:              announce.Dst,
		SrcIncarnation:   s.highestIncarnation(announce.Dst),
		Dst:              s.self.id,
		About:            s.self.id,
		AboutIncarnation: s.self.inc,
	})
	s.data, _ = s.codec.Append(s.data[:0], s.cfg.MaxPacket, answer) // The announce fails too.
	return len(s.data)
}

// highestIncarnation returns an incarnation that a member will not pass before we hear of it. The
// limit of the codec would only let forged records have more padding sent to strangers.
func (s *sender[ID, Addr]) highestIncarnation(id ID) Incarnation {
	const unheard = 1 << 20
	var known Incarnation
	if slot, isKnown := s.members.findID(id); isKnown {
		known = min(s.members.at(slot).inc, s.limits.Incarnation)
	}
	return known + min(unheard, s.limits.Incarnation-known)
}

// appendRecords appends the records of some slots as others get them. It touches all of them
// before it reads the first, so that waiting for memory overlaps.
func (s *sender[ID, Addr]) appendRecords(p *Packet[ID], slots []uint32) {
	s.members.touch(slots)
	n := len(p.Updates)
	p.Updates = slices.Grow(p.Updates, len(slots))[:n+len(slots)]
	for i, slot := range slots {
		s.suspicions.fillUpdate(&p.Updates[n+i], s.members.at(slot))
	}
}

// transmit completes the header, encodes the packet and hands it to the runtime. It
// fails if not even the header has room. It leaves out the digest and the version of
// our metadata if that helps: later packets carry them.
func (s *sender[ID, Addr]) transmit(p *Packet[ID], room int) error {
	h := &p.Header
	h.Src, h.SrcIncarnation, h.SrcState, h.SrcMetadata = s.self.id, s.self.inc, s.self.state(), s.self.meta
	// Each ping carries our digest, and its ack if the ping did. In a small packet the receiver's record
	// has priority over the digest.
	carries := h.Message == MessagePing || h.Message == MessageAck && s.in.Header.Digest.Members != 0
	if carries && h.SrcState == Alive && !s.limits.Unsynced && (room == s.cfg.MaxPacket || len(p.Updates) == 0) {
		h.Digest = s.members.currentDigest()
	}
	if h.Message == MessageAck && s.shared != nil {
		h.StateDigest = s.shared.Digest()
	}
	data, err := s.codec.Append(s.data[:0], room, p)
	if errors.Is(err, ErrTooBig) && (h.Digest.Members != 0 || h.StateDigest != 0) {
		h.Digest, h.StateDigest = Digest{}, 0
		data, err = s.codec.Append(s.data[:0], room, p)
	}
	if errors.Is(err, ErrTooBig) && h.SrcMetadata != 0 {
		h.SrcMetadata = 0
		data, err = s.codec.Append(s.data[:0], room, p)
	}
	if errors.Is(err, ErrTooBig) {
		return s.drop(DropTooLarge)
	}
	if err != nil {
		s.stats.EncodeErrors++
		return err
	}
	s.data = data
	s.stats.Sent[h.Message]++
	s.self.noteHeaderSent()
	s.rt.SendTo(h.Dst, data)
	if s.cfg.Notify.Sent {
		s.rt.Notify(Notification[ID]{Kind: NotifySent, Message: h.Message, Number: h.Number, Member: Member[ID]{ID: h.Dst}})
	}
	return nil
}

// numSent returns how many updates were sent before the first that was not. If none
// was, it returns 1, so that the first is skipped.
func numSent[ID any](updates []Update[ID]) int {
	for i := range updates {
		if !updates[i].Sent {
			return max(i, 1)
		}
	}
	return len(updates)
}

func (s *sender[ID, Addr]) releaseMemory() { s.out.shrink() }

// shrink frees the memory of a packet that had many updates.
func (p *Packet[ID]) shrink() {
	if cap(p.Updates) > hintBatch {
		*p = Packet[ID]{Header: p.Header}
	}
}
