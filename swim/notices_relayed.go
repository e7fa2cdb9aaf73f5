package swim

// A suspect beyond a cut gets none of our notices, and gossip may miss the few members that reach
// it. So notices also go through a relay, as a ping-req that begins with the suspect's record. The
// relay's ping carries the suspicion, and the forwarded ack carries the refutation. The relay is
// asked for no nack, so it pings once and accuses nobody. Rule 4.17.

// isRelayedNotice reports whether a packet is such a notice.
func isRelayedNotice[ID comparable](p *Packet[ID]) bool {
	h := &p.Header
	if h.Message != MessagePingReq || h.NackAfter != 0 || len(p.Updates) == 0 {
		return false
	}
	return p.Updates[0].ID == h.About && p.Updates[0].State == Suspect
}

// hadFinalNotice reports whether a member is a suspect to which we have sent the final notice.
func (t *suspicions[ID, Addr]) hadFinalNotice(r *record[ID]) bool {
	return r.state == Suspect && t.at(r.suspicion).noticeSent != 0
}

// relayNotice tells a suspect of the suspicion through a relay. number is that of a probe that is
// over, so that the answer settles none.
func (n *notices[ID, Addr]) relayNotice(suspect, number uint32) {
	r := n.members.at(suspect)
	if !n.mayRelayNotice(r) {
		return
	}
	relay, found := n.relayChoice.forNotice(suspect)
	if !found {
		return
	}
	if !r.takesNotices() {
		n.relayedInVain++
	}
	h := Header[ID]{Dst: n.members.at(relay).id, Message: MessagePingReq, Number: number, About: r.id}
	_ = n.sender.send(relay, h, n.cfg.MaxPacket, withTarget) // The sender counts its errors.
}

func (n *notices[ID, Addr]) mayRelayNotice(r *record[ID]) bool {
	switch {
	case n.cfg.LongestPause == Off || n.cfg.IndirectProbes == Off || !n.self.isActive():
		return false
	case n.health.congestion() > 0: // Overload causes these suspicions, and must not cause more work.
		return false
	case r.isDoubted() || n.suspicions.proofOf(r) == ProofRefused:
		return false
	}
	// A relay of another implementation would ping any number of invented addresses.
	return r.takesNotices() || n.relayedInVain < maxInVain
}

// noteForwardedAck notes that a relay has reached a member for us.
func (n *notices[ID, Addr]) noteForwardedAck() { n.relayedInVain = 0 }
