package swim

import "cmp"

// headerRecord returns the record of the sender in a header.
func headerRecord[ID any](h *Header[ID]) Member[ID] {
	return Member[ID]{ID: h.Src, Incarnation: h.SrcIncarnation, State: h.SrcState, Metadata: h.SrcMetadata}
}

// handleHeader merges the sender's record in the header of a packet of that size. It returns the
// sender's slot, or why the rest of the packet is ignored. Rule 1.5.
func (m *merger[ID, Addr]) handleHeader(h *Header[ID], size int) (sender uint32, err error) {
	sender, known := m.members.find(h.Src.Addr())
	if !known || !repeatsRecord(m.members.at(sender), h) {
		if sender, err = m.mergeHeader(h, size); err != nil {
			return none, err
		}
	}
	m.members.times(sender).heard = m.now
	m.health.noteHeard()
	return sender, nil
}

// repeatsRecord reports whether a header says only what the record of an alive member
// does.
func repeatsRecord[ID comparable](r *record[ID], h *Header[ID]) bool {
	return r.id == h.Src && r.inc == h.SrcIncarnation && r.meta == h.SrcMetadata && r.state == Alive && h.SrcState == Alive &&
		!r.isDoubted()
}

// mergeHeader is handleHeader for a header that differs from our record. Rules 2.8 and 9.5.
func (m *merger[ID, Addr]) mergeHeader(h *Header[ID], size int) (sender uint32, err error) {
	var was record[ID]
	if slot, known := m.members.find(h.Src.Addr()); known {
		was = *m.members.at(slot)
	}
	if sender, err = m.applyHeader(h, was.isActive()); err != nil {
		return none, err
	}
	r := m.members.at(sender)
	if was.isLost() && h.Message == MessageAnnounce && r.isActive() && r.isReached() && !m.limits.Unsynced {
		m.join.noteReturned(h.Src)
	}
	if r.id != h.Src || r.state == Down || r.state == Left && h.SrcState != Left || isBeyondRepair(r, h) {
		m.notices.refuseSender(r, h, size)
		return none, m.drop(DropDownSender)
	}
	if r.inc > h.SrcIncarnation || r.meta > h.SrcMetadata {
		r.flags |= isBehind
	}
	if was.state == Down && !was.isDoubted() && was.id == h.Src && !m.limits.Unsynced { // in such a format every turn-undead makes the receiver renew
		m.notices.addDead(deadMember[ID]{id: h.Src, refuted: true, verdict: was.inc})
	}
	return sender, nil
}

// applyHeader applies the record in a header. It returns the slot of the address, or why it has none.
func (m *merger[ID, Addr]) applyHeader(h *Header[ID], wasActive bool) (uint32, error) {
	oldRecords := m.stats.Drops[DropOldRecord]
	// In a Terse format our updates would say that the member is down. So we send them only
	// after it had its time to tell the others itself.
	delay := m.limits.Terse && h.SrcState == Left && wasActive && m.queue.mayDelayLeave()
	refused := m.apply(&Update[ID]{Member: headerRecord(h)}, origin{spread: !delay})
	if delay {
		m.queue.delayLeave(h.Src)
	}
	m.stats.Drops[DropOldRecord] = oldRecords // an old header is not a dropped update
	if slot, known := m.members.find(h.Src.Addr()); known {
		return slot, nil
	}
	return none, cmp.Or[error](refused, DropFull) // a record may have had to go at once
}

// isBeyondRepair reports whether our record of the sender is so far ahead that the sender
// would reject it as corrupt, and has to renew. A header without room says nothing of
// metadata.
func isBeyondRepair[ID Identity[ID, Addr], Addr comparable](r *record[ID], h *Header[ID]) bool {
	isBeyond := isJump(uint64(h.SrcIncarnation), uint64(r.inc)) || h.SrcMetadata > 0 && isJump(h.SrcMetadata, r.meta)
	if r.state == Left || h.Message.kind().answer || !isBeyond {
		return false
	}
	_, renewable := h.Src.Renew()
	return renewable
}

// applyPacket merges the updates of a packet. They may replace or remove its sender, so it returns the
// slot of the sender's address afterwards, or [none].
func (m *merger[ID, Addr]) applyPacket(p *Packet[ID], sender uint32) uint32 {
	h, changes, alerts := &p.Header, m.members.changes, m.notices.numAlerts()
	m.applyAll(p.Updates, m.originOf(h, sender))
	if h.Message.isReconciled() && m.notices.numAlerts() > alerts {
		m.notices.setBridge(h.Src)
		m.notices.sendAlerts()
	}
	if m.members.changes != changes {
		return m.members.slotOf(h.Src)
	}
	return sender
}

// originOf returns the origin of the updates of a packet. Rules 5.7 and 8.5.
func (m *merger[ID, Addr]) originOf(h *Header[ID], sender uint32) origin {
	if !h.Message.isReconciled() {
		return origin{spread: true, accuses: h.Message == MessageNack}
	}
	compares := !m.limits.Unsynced
	trusted := h.Message != MessageRecords || m.sync.expectsRecords(m.members.at(sender))
	return origin{reconciled: true, trusted: trusted, wantsCorrections: trusted && compares, spread: !compares}
}

// applyAll merges the records of a packet. It looks some of them up ahead.
func (m *merger[ID, Addr]) applyAll(updates []Update[ID], o origin) {
	var hints [hintBatch]uint32
	for len(updates) > 0 {
		batch := updates[:min(hintBatch, len(updates))]
		updates = updates[len(batch):]
		m.members.hint(batch, &hints)
		changes := m.members.changes
		for i := range batch {
			if slot := hints[i]; slot != none && m.members.changes == changes {
				m.mergeRecord(slot, m.members.at(slot), &batch[i], o)
			} else {
				m.apply(&batch[i], o)
			}
		}
	}
}
