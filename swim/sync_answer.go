package swim

import "github.com/selkie-go/selkie/internal/sketch"

// A syncAnswer is what the cells of a member tell us: the answer that it gets.
type syncAnswer struct {
	head   byte     // diffFound, diffMore or diffList
	from   int      // the first cell that we need, with diffMore
	wanted []uint64 // symbols of the records that we lack, with diffFound
	lacked []uint32 // slots of the records that the other member lacks, with diffFound
}

// handleSync answers the cells that a member sent.
func (s *syncer[ID, Addr]) handleSync(sender uint32, h *Header[ID], room int) error {
	d, ok := s.answer(h.Src)
	if !ok {
		return s.drop(DropRateLimited)
	}
	if d.head == diffFound {
		return s.sendDiff(sender, h.Number, d, room)
	}
	s.body = appendHead(s.body[:0], d.head, d.from)
	_, err := s.sendRecords(Header[ID]{Dst: h.Src, Message: MessageDiff, Number: h.Number}, s.body, nil, room)
	if d.head == diffList && !s.join.isReading() {
		s.join.announceTo(h.Src, firstPage) // and we read theirs
	}
	return err
}

// answer returns the answer to the cells that a member sent. It reports false if they cost
// too much. Rule 8.7.
func (s *syncer[ID, Addr]) answer(from ID) (d syncAnswer, ok bool) {
	said := &s.received
	if said.long {
		return s.answerLong(from)
	}
	if !s.budget.spend(s.now, s.members.len()+1, syncPace) {
		return d, false
	}
	s.sketchAll(said.key, len(said.cells))
	sketch.Subtract(s.sketch.Cells, said.cells)
	if s.peeler.Peel(said.key, s.sketch.Cells) {
		return s.found(), true
	}
	return syncAnswer{head: diffMore}, true
}

// answerLong is answer for an exchange of several packets.
func (s *syncer[ID, Addr]) answerLong(from ID) (d syncAnswer, ok bool) {
	said := &s.received
	cost := said.from + len(said.cells)
	if said.from == 0 {
		cost += 3 * (s.members.len() + 1) // now, with many cells, and when it ends
	}
	if !s.budget.spend(s.now, cost, syncPace) {
		return d, false
	}
	e := s.incomingFrom(from, said.key)
	if e == nil && said.from > 0 {
		return d, false // it made way for another
	}
	if e == nil {
		s.sketchAll(said.key, min(maxCells, max(s.members.len(), 4*firstCells)))
		e = s.oldestIncoming()
		*e = exchange[ID]{with: from, key: said.key, began: s.now, cells: append(e.cells[:0], s.sketch.Cells...), diff: e.diff[:0]}
	}
	if said.from != len(e.diff) { // a packet got lost, or came twice
		return syncAnswer{head: diffMore, from: len(e.diff)}, true
	}
	said.cells = said.cells[:min(len(said.cells), len(e.cells)-said.from)]
	e.diff = append(e.diff, e.cells[said.from:said.from+len(said.cells)]...)
	sketch.Subtract(e.diff[said.from:], said.cells)
	switch {
	case s.peeler.Peel(said.key, e.diff):
		s.sketchAll(said.key, 0) // members may have changed meanwhile
		d = s.found()
	case len(e.diff) < len(e.cells):
		return syncAnswer{head: diffMore, from: len(e.diff)}, true
	default:
		d = syncAnswer{head: diffList}
	}
	e.end()
	return d, true
}

// found returns the difference that the peeler found.
func (s *syncer[ID, Addr]) found() syncAnswer {
	s.lacked = s.slotsOf(s.peeler.Ours, s.lacked[:0])
	return syncAnswer{head: diffFound, wanted: s.peeler.Theirs, lacked: s.lacked}
}

// incomingFrom returns the long exchange that a member began, or nil.
func (s *syncer[ID, Addr]) incomingFrom(id ID, key sketch.Key) *exchange[ID] {
	for i := range s.incoming {
		if e := &s.incoming[i]; e.with == id && e.key == key && len(e.cells) > 0 {
			return e
		}
	}
	return nil
}

// oldestIncoming returns the place for a new long exchange.
func (s *syncer[ID, Addr]) oldestIncoming() *exchange[ID] {
	if len(s.incoming) < maxExchanges {
		s.incoming = append(s.incoming, exchange[ID]{})
	}
	oldest := &s.incoming[0]
	for i := range s.incoming {
		if e := &s.incoming[i]; e.began < oldest.began {
			oldest = e
		}
	}
	return oldest
}

// sendDiff sends a member the records that it lacks, and the symbols of those that we
// lack. It sends several packets only if the member's address is verified.
func (s *syncer[ID, Addr]) sendDiff(to uint32, number uint32, d syncAnswer, room int) error {
	r, wanted, slots := s.members.at(to), d.wanted, d.lacked
	for range maxSyncPackets {
		some := wanted[:min(len(wanted), max(0, (room-s.codec.MaxHeader()-maxDiffBody)/symbolBytes))]
		s.body = appendSymbols(s.body[:0], some)
		updates, err := s.sendRecords(Header[ID]{Dst: r.id, Message: MessageDiff, Number: number}, s.body, slots, room)
		if err != nil {
			return err
		}
		s.noteRecordsSent(r)
		wanted = wanted[len(some):]
		if len(slots) > 0 && (updates[0].Sent || len(some) == 0) { // else it had no room beside the symbols
			slots = slots[numSent(updates):]
		}
		if len(wanted)+len(slots) == 0 || !r.isVerified() {
			return nil
		}
	}
	return nil
}
