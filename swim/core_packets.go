package swim

// HandleData takes a packet from the network. It is parsed and checked as a
// whole before any of it counts.
//
// An ignored packet is counted by its reason, which is returned as a [Drop]. How much of
// the packet was used depends on the reason:
//
//   - nothing: [DropMalformed], [DropTooBig], [DropEcho], [DropMisaddressed],
//     [DropWrongAddress], [DropSelfRelay], [DropUnasked]
//   - that we were down before we refuted, for one [NotifyRejoin]: [DropStaleUndead]
//   - that there is a later identity of our address: [DropOldIdentity]
//   - at most the sender's record in the header: [DropDownSender], [DropFull],
//     [DropNewRate], [DropJump]
//   - the header and all updates, for every other reason
//
// Errors of the [BroadcastHandler] and of the codec, and [ErrFull] at
// Config.MaxBroadcasts, are returned, too. The rest of the packet was used.
func (c *Core[ID, Addr]) HandleData(packet []byte, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if err := c.parse(packet); err != nil {
		return err
	}
	h := &c.in.Header
	c.stats.Received[h.Message]++
	c.stats.Drops[DropUnknownField] += uint64(c.in.Unknown)
	var err error
	switch {
	case h.Message == MessageTurnUndead:
		if err := c.self.handleTurnUndead(h); err != nil {
			return err
		}
	case h.Message == MessageFeed && !c.contacts.noteAnswer(h.Src), h.Message == MessageDiff && !c.sync.isExpected(h):
		return c.drop(DropUnasked)
	default:
		err = c.handlePacket(h, len(packet))
	}
	c.finish()
	return err
}

// parse reads a packet and decides whether it is for us. Rules 9.1 and 9.6.
func (c *Core[ID, Addr]) parse(packet []byte) error {
	switch h := &c.in.Header; {
	case len(packet) > c.cfg.MaxReceive:
		return c.drop(DropTooBig)
	case c.codec.Parse(packet, &c.in) != nil, h.Message.hasSyncBody() && !c.sync.parse(&c.in):
		return c.drop(DropMalformed)
	case h.Src.Addr() == c.self.addr:
		return c.drop(DropEcho)
	case h.Message == MessageAnnounce && h.Dst.Addr() != c.self.addr:
		return c.drop(DropWrongAddress)
	case h.Dst != c.self.id:
		return c.misaddressed(h, len(packet))
	case h.Message.HasAbout() && h.Message != MessageTurnUndead && h.About.Addr() == c.self.addr:
		return c.drop(DropSelfRelay)
	}
	return nil
}

// misaddressed handles a packet for another identity. An announce needs our address
// only. The sender of another packet for an earlier life of ours gets an empty gossip,
// whose header says who we are now. If the packet is for a later life, we renew above
// that. Rule 6.5.
func (c *Core[ID, Addr]) misaddressed(h *Header[ID], size int) error {
	if h.Dst.Addr() != c.self.addr || !c.self.isForUs(h) {
		return c.drop(DropMisaddressed)
	}
	if h.Message == MessageAnnounce {
		return nil
	}
	switch {
	case !c.self.running() || h.Message.kind().answer:
	case h.Dst.Supersedes(c.self.id) && c.ids.credible(h.Dst): // made up, or there is another process
		c.self.newerIdentity(h.Dst)
		c.finish()
		return c.drop(DropOldIdentity)
	case c.self.id.Supersedes(h.Dst):
		c.notices.sendHeader(h.Src, size)
	}
	return c.drop(DropMisaddressed)
}

// handlePacket uses a valid packet of that size: its header, its updates, its payloads, and then
// its message.
func (c *Core[ID, Addr]) handlePacket(h *Header[ID], size int) error {
	if c.cfg.Notify.Received {
		c.rt.Notify(Notification[ID]{Kind: NotifyReceived, Message: h.Message, Number: h.Number, Member: headerRecord(h)})
	}
	sender, err := c.merger.handleHeader(h, size)
	if err != nil {
		return err
	}
	gossipWaits := h.Message == MessageFeed && c.introductions.noteAnswer(c.members.at(sender))
	known := c.members.len()
	c.sync.clearCorrections()
	if len(c.in.Updates) > 0 {
		sender = c.merger.applyPacket(&c.in, sender)
	}
	if c.self.owesActive && h.Dst == c.self.id && sender != none && c.members.at(sender).isActive() {
		c.self.noteAddressed()
	}
	if h.Message == MessageFeed {
		c.join.handleFeed(h, len(c.in.Updates), c.members.len() > known)
	}
	if len(c.in.Payloads) > 0 {
		err = c.queue.receivePayloads(&c.in)
	}
	if answerErr := c.answer(sender, h, size, gossipWaits); err == nil {
		err = answerErr
	}
	if c.state.holdsAny() && h.Message.kind().answer {
		c.state.sendHeld(sender)
	}
	return err
}

// answer hands a message to its part. A packet causes at most one answer, to its
// sender. An answer causes only what rule 9.2 lists.
func (c *Core[ID, Addr]) answer(sender uint32, h *Header[ID], size int, gossipWaits bool) error {
	if c.self.phase == phaseLeft || c.self.phase == phaseDefunct {
		return c.drop(DropDefunct)
	}
	if sender == none || c.members.at(sender).id != h.Src {
		return c.drop(DropDownSender) // an update in the packet replaced or removed its sender
	}
	r := c.members.at(sender)
	if r.isUnconfirmed() && !r.isReached() {
		c.health.noteBadNetwork() // the answer has no room for the suspicion, so rounds of gossip alert it
	}
	c.partners.noteRequest(h)
	room := c.answerRoom(r, size)
	switch h.Message {
	case MessagePing:
		return c.sender.send(sender, Header[ID]{Dst: h.Src, Message: MessageAck, Number: h.Number}, room, withUpdates)
	case MessageIndirectPing:
		c.relayChoice.noteRelayed(r, h)
		return c.sender.send(sender, Header[ID]{Dst: h.Src, Message: MessageIndirectAck, Number: h.Number, About: h.About}, room, withUpdates)
	case MessageAck:
		if c.self.phase == phaseLeaving {
			return c.leaver.handleAck(h, r)
		}
		if err := c.detector.handleAck(h, r); err != nil {
			return err
		}
		c.rollCall.noteDigest(h.Digest)
		c.sync.compareDigest(h.Src, h.Digest)
		c.state.compare(sender, h.StateDigest)
	case MessageForwardedAck:
		c.notices.noteForwardedAck()
		return c.detector.handleForwardedAck(h, r)
	case MessageNack:
		return c.detector.handleNack(h, r)
	case MessagePingReq:
		return c.relays.handlePingReq(h)
	case MessageIndirectAck:
		return c.relays.handleIndirectAck(h, r)
	case MessageAnnounce:
		if h.SrcState == Left || h.Page == noPage {
			return nil // It takes back that it wanted to join, or asks for no list.
		}
		if err := c.join.sendFeed(sender, h.Page, size); err != nil {
			return err
		}
		c.sync.noteRecordsSent(r)
	case MessageSync:
		return c.sync.handleSync(sender, h, min(room, c.cfg.partRoom(size)))
	case MessageDiff:
		c.introductions.noteAnswer(r)
		return c.sync.handleDiff(sender, h, size)
	case MessageFeed, MessageRecords:
		if gossipWaits {
			c.sender.gossipWith(sender, withUpdates)
		}
		return c.sync.sendCorrections(sender, h.Number, size)
	case MessageState:
		return c.state.handle(sender, c.in.Payloads)
	case MessageGossip, MessageBroadcast:
		switch {
		case c.self.hasRefuted && c.cfg.LongestPause != Off:
			// The sender may be the only member that we reach. Rule 2.3.
			_ = c.sender.send(sender, Header[ID]{Dst: h.Src, Message: MessageGossip}, room, headerOnly) // It counts its errors.
		case c.self.owesHeader || r.isUnconfirmed():
			c.notices.sendHeader(h.Src, size)
		}
	}
	return nil
}
