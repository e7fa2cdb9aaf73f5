package swim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/sketch"
)

// Reconciliation: two members whose digests differ find the difference. The one that noticed
// sends cells of a sketch of the members that it knows. The other one subtracts its own, finds
// the symbols of the difference, sends the records that only it has, and asks for the others.
// If there are too few cells, it asks for more. If a list is shorter than a sketch, both read
// the other's list (rule 6.2).
//
// Records that are learnt like this may be old. They follow the order of truth, but are not
// gossiped, and confirm no suspicion. After a partition half of the cluster is accused at
// once, and gossip would spread suspicions that are refuted a moment later.

const (
	symbolBytes = 8 // of a symbol in a packet

	// minUpdateSize is about how many bytes an update takes at the least.
	minUpdateSize = 7
	// safePacket is how large a packet every path carries, headers added.
	safePacket = 508

	firstCells = 32   // in the first packet, if the digests do not tell of more
	maxCells   = 2048 // of one exchange, which find some 1,450 differences
	// maxSyncPackets bounds how many packets one may be answered with, and how many
	// answers are heard.
	maxSyncPackets = 32
	// maxAmplification is how many times as many bytes records may take as the packet that
	// they answer.
	maxAmplification = 4
	// maxFruitless is how often in a row an exchange that changed nothing doubles the
	// time until the next.
	maxFruitless = 4
	// syncPace is how many members may be put into sketches for others in a
	// second: about a tenth of one processor.
	syncPace = 500_000
	// maxExchanges bounds the long exchanges that others began.
	maxExchanges = 4
)

// syncer holds what is needed to find and repair differences between what members know.
type syncer[ID Identity[ID, Addr], Addr comparable] struct {
	digest digestState

	exchange[ID]         // the last that we began
	number       uint32  // of it
	open         bool    // we wait for its answers
	answersLeft  uint8   // how many answers with records still count
	cellsSent    int     // of a long exchange
	fruitless    uint8   // how many exchanges in a row changed nothing
	lastEqual    Instant // when a member had the same digest
	lastDigest   Instant // when a member sent a digest
	difference   uint64  // between the sums of the digests that were last compared
	tooLarge     uint64  // the last difference that was too large for a sketch
	hopeless     uint64  // a difference that neither sketches nor lists repair, or 0

	incoming []exchange[ID] // long ones that others began
	budget   rateLimit      // for the sketches that others ask for

	corrections []uint32         // slots of records that the sender of this packet lacks
	recordsSent addressLog[Addr] // members that we sent records, and may answer with some

	received syncBody // of the packet that is read
	body     []byte   // of the packet that is written

	// What follows is the memory in which sketches are made and compared.
	sketch  sketch.Sketch
	symbols []uint64 // of all members, in the order of their slots
	peeler  sketch.Peeler
	lacked  []uint32 // see syncAnswer
}

// An exchange is one reconciliation with another member.
type exchange[ID any] struct {
	with  ID
	key   sketch.Key
	began Instant
	cells []sketch.Cell // ours, of a long one
	diff  []sketch.Cell // ours without theirs, as far as they came
}

// end empties an exchange, and keeps its memory.
func (e *exchange[ID]) end() { *e = exchange[ID]{cells: e.cells[:0], diff: e.diff[:0]} }

// A syncAnswer is what the cells of a member tell us: the answer that it gets.
type syncAnswer struct {
	head   byte     // diffFound, diffMore or diffList
	from   int      // the first cell that we need, with diffMore
	wanted []uint64 // symbols of the records that we lack, with diffFound
	lacked []uint32 // slots of the records that the other member lacks, with diffFound
}

// compare reports whether to reconcile with a member that has this digest. If both digests
// are stable and differ, gossip missed one of us. Otherwise an update may still be on its
// way, so we wait. We do not wait for ever, because in a busy cluster no digest is ever
// stable.
func (s *syncer[ID, Addr]) compare(now Instant, ours, theirs Digest, spread, period time.Duration) bool {
	if s.difference = ours.Sum ^ theirs.Sum; s.difference != 0 && s.difference == s.hopeless {
		return false // as if there were no digests (rule 6.7)
	}
	s.lastDigest = now
	if ours.equal(theirs) {
		s.lastEqual, s.fruitless = now, 0
		return false
	}
	if s.digest.changed > s.began {
		s.fruitless = 0
	}
	wait := 4 * spread
	if ours.Stable && theirs.Stable {
		wait = 0
	}
	began, agreed := timeSince(s.began, now), timeSince(s.lastEqual, now)
	return began >= period<<min(s.fruitless, maxFruitless) && min(began, agreed) >= wait
}

// timeSince returns how long ago something was, or the longest time if it never was.
func timeSince(t, now Instant) time.Duration {
	if t == 0 {
		return longestTime
	}
	return now.Sub(t)
}

// begin begins an exchange with a member.
func (s *syncer[ID, Addr]) begin(now Instant, with ID, number uint32, key sketch.Key) {
	s.number = number
	s.open, s.answersLeft, s.cellsSent = true, maxSyncPackets, 0
	s.fruitless = min(s.fruitless+1, maxFruitless)
	s.exchange = exchange[ID]{with: with, began: now, key: key, cells: s.cells[:0]}
}

// giveUp ends an exchange that has too many differences for a sketch, so that the lists are read. If that
// changed nothing before, the differences are unconfirmed members, which no list has.
func (s *syncer[ID, Addr]) giveUp() {
	if s.difference == s.tooLarge {
		s.hopeless = s.difference
	}
	s.open, s.tooLarge = false, s.difference
}

// isExpected reports whether a diff answers the exchange that we began.
func (s *syncer[ID, Addr]) isExpected(h *Header[ID], now Instant, period time.Duration) bool {
	return s.open && h.Src == s.with && h.Number == s.number && s.answersLeft > 0 && now.Sub(s.began) <= 2*period
}

// cellsIn returns how many cells fit into a packet. If exchanges fail, the path may drop
// large packets.
func (s *syncer[ID, Addr]) cellsIn(packet, header int) int {
	if s.fruitless > 2 {
		packet = min(packet, safePacket)
	}
	return min(max(1, (packet-header-maxSyncBody)/sketch.CellSize), maxCells)
}

// sketchAll makes the first cells of the sketch of what we know, and the symbols of all
// members.
func (s *syncer[ID, Addr]) sketchAll(key sketch.Key, cells int, self Member[ID], m *members[ID, Addr], ids *canonical[ID]) {
	s.sketch.Reset(key, cells)
	s.sketch.Add(ids.symbol(key, self.ID, self.Metadata))
	s.symbols = s.symbols[:0]
	for _, r := range m.each {
		if r.inDigest() {
			symbol := ids.symbol(key, r.id, r.meta)
			s.symbols = append(s.symbols, symbol)
			s.sketch.Add(symbol)
		}
	}
}

// slotsOf appends the slots of the members whose symbols are among some. It follows sketchAll.
func (s *syncer[ID, Addr]) slotsOf(some []uint64, m *members[ID, Addr], slots []uint32) []uint32 {
	slices.Sort(some)
	var seen [64]uint64 // a set of the low bits of some
	for _, symbol := range some {
		seen[symbol>>6&63] |= 1 << (symbol & 63)
	}
	i := 0
	for slot, r := range m.each {
		if !r.inDigest() {
			continue
		}
		symbol := s.symbols[i]
		i++
		if seen[symbol>>6&63]>>(symbol&63)&1 == 0 {
			continue
		}
		if _, found := slices.BinarySearch(some, symbol); found {
			slots = append(slots, slot)
		}
	}
	return slots
}

// answer returns the answer to the cells that a member sent. It reports false if they cost
// too much.
func (s *syncer[ID, Addr]) answer(now Instant, from ID, self Member[ID], m *members[ID, Addr], ids *canonical[ID]) (d syncAnswer, ok bool) {
	said := &s.received
	if said.long {
		return s.answerLong(now, from, self, m, ids)
	}
	if !s.budget.spend(now, m.len()+1, syncPace) {
		return d, false
	}
	s.sketchAll(said.key, len(said.cells), self, m, ids)
	sketch.Subtract(s.sketch.Cells, said.cells)
	if s.peeler.Peel(said.key, s.sketch.Cells) {
		return s.found(m), true
	}
	return syncAnswer{head: diffMore}, true
}

// answerLong is answer for an exchange of several packets.
func (s *syncer[ID, Addr]) answerLong(now Instant, from ID, self Member[ID], m *members[ID, Addr], ids *canonical[ID]) (d syncAnswer, ok bool) {
	said := &s.received
	cost := said.from + len(said.cells)
	if said.from == 0 {
		cost += 3 * (m.len() + 1) // now, with many cells, and when it ends
	}
	if !s.budget.spend(now, cost, syncPace) {
		return d, false
	}
	e := s.incomingFrom(from, said.key)
	if e == nil && said.from > 0 {
		return d, false // it made way for another
	}
	if e == nil {
		s.sketchAll(said.key, min(maxCells, max(m.len(), 4*firstCells)), self, m, ids)
		e = s.oldestIncoming()
		*e = exchange[ID]{with: from, key: said.key, began: now, cells: append(e.cells[:0], s.sketch.Cells...), diff: e.diff[:0]}
	}
	if said.from != len(e.diff) { // a packet got lost, or came twice
		return syncAnswer{head: diffMore, from: len(e.diff)}, true
	}
	said.cells = said.cells[:min(len(said.cells), len(e.cells)-said.from)]
	e.diff = append(e.diff, e.cells[said.from:said.from+len(said.cells)]...)
	sketch.Subtract(e.diff[said.from:], said.cells)
	switch {
	case s.peeler.Peel(said.key, e.diff):
		s.sketchAll(said.key, 0, self, m, ids) // members may have changed meanwhile
		d = s.found(m)
	case len(e.diff) < len(e.cells):
		return syncAnswer{head: diffMore, from: len(e.diff)}, true
	default:
		d = syncAnswer{head: diffList}
	}
	e.end()
	return d, true
}

// found returns the difference that the peeler found.
func (s *syncer[ID, Addr]) found(m *members[ID, Addr]) syncAnswer {
	s.lacked = s.slotsOf(s.peeler.Ours, m, s.lacked[:0])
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

// moreCells returns the next cells of the exchange that we began, if its other member asked
// for those. From the second packet on it is a long one, whose cells are all of one moment.
// Cells are sent once: if the request for them comes again, it came twice.
func (s *syncer[ID, Addr]) moreCells(most int, self Member[ID], m *members[ID, Addr], ids *canonical[ID]) (from int, cells []sketch.Cell) {
	from = s.cellsSent
	if s.received.from != from {
		return from, nil
	}
	if from == 0 {
		s.sketchAll(s.key, maxCells, self, m, ids)
		s.cells = append(s.cells[:0], s.sketch.Cells...)
	}
	s.cellsSent = min(from+most, len(s.cells))
	return from, s.cells[from:s.cellsSent]
}

// correct notes that a member sent us an old record and should get ours. It only
// matters if the member counts as active there and not here, or has other metadata.
func (s *syncer[ID, Addr]) correct(slot uint32, u *Update[ID], o origin) {
	if o.wantsCorrections && u.State.Active() {
		s.corrections = append(s.corrections, slot)
	}
}

// Sync reconciles with an active member at once, whatever the digests say. Use it if
// the core may have missed something, such as after [Core.Apply] of an old state. It
// takes a few round trips.
//
// It returns [ErrNotConnected] if the identity is not an active member, or we left or
// are down, and [ErrEncode] if the format has no syncs, see [Limits].
func (c *Core[ID, Addr]) Sync(with ID, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	_, active := c.members.activeSlot(with)
	if !active || c.self.phase != phaseActive {
		return ErrNotConnected
	}
	if c.limits.Unsynced {
		return ErrEncode
	}
	c.sync.fruitless = 0
	c.beginSync(with, maxCells)
	c.finish()
	return nil
}

// compareDigest reconciles with a member whose digest differs from ours.
func (c *Core[ID, Addr]) compareDigest(with ID, theirs Digest) {
	if theirs.Members == 0 || c.limits.Unsynced || c.self.phase != phaseActive {
		return
	}
	spread := c.size().spread
	ours := c.sync.digest.now(c.now, spread)
	if !c.sync.compare(c.now, ours, theirs, spread, c.cfg.Period) || c.join.reader.isReading(c.now, c.cfg.Period) {
		return
	}
	most := maxCells
	if apart := max(ours.Members, theirs.Members) - min(ours.Members, theirs.Members); apart < firstCells/4 {
		most = firstCells
	}
	c.beginSync(with, most)
}

// beginSync asks a member for the difference between what it and we know.
func (c *Core[ID, Addr]) beginSync(with ID, most int) {
	s := &c.sync
	cells := min(most, s.cellsIn(c.cfg.MaxPacket, c.codec.MaxHeader()))
	s.begin(c.now, with, c.limits.number(s.number), sketch.Key{c.rnd.Uint64(), c.rnd.Uint64()})
	s.sketchAll(s.key, cells, c.Self(), &c.members, &c.ids)
	c.sendCells(0, s.sketch.Cells, false)
}

// sendCells sends some cells of the exchange that we began.
func (c *Core[ID, Addr]) sendCells(from int, cells []sketch.Cell, long bool) {
	s := &c.sync
	s.body = appendCells(s.body[:0], s.key, from, cells, long)
	c.sendRecords(Header[ID]{Dst: s.with, Message: MessageSync, Number: s.number}, s.body, nil, c.cfg.MaxPacket)
}

// sendRecords sends what a sync or diff says, if there is anything, and some records.
func (c *Core[ID, Addr]) sendRecords(h Header[ID], body []byte, slots []uint32, room int) error {
	p := &c.out
	p.Reset()
	p.Header = h
	if len(body) > 0 {
		p.Payloads = append(p.Payloads, body)
	}
	p.Updates = c.suspicions.appendUpdates(p.Updates, &c.members, slots[:min(len(slots), room/minUpdateSize)])
	for i := range p.Updates {
		if u := &p.Updates[i]; !u.State.Active() {
			u.Remaining = c.members.remaining(slots[i], c.now)
		}
	}
	return c.transmit(p, room)
}

// partRoom returns how large the packets of an answer may be: as large as the request,
// because that passed, or as large as passes everywhere.
func (c *Config) partRoom(size int) int { return min(max(size, safePacket), c.MaxPacket) }

// handleSync answers the cells that a member sent.
func (c *Core[ID, Addr]) handleSync(sender uint32, h *Header[ID], room int) error {
	d, ok := c.sync.answer(c.now, h.Src, c.Self(), &c.members, &c.ids)
	if !ok {
		return c.drop(DropRateLimited)
	}
	if d.head == diffFound {
		return c.sendDiff(sender, h.Number, d, room)
	}
	c.sync.body = appendHead(c.sync.body[:0], d.head, d.from)
	err := c.sendRecords(Header[ID]{Dst: h.Src, Message: MessageDiff, Number: h.Number}, c.sync.body, nil, room)
	if d.head == diffList && !c.join.reader.isReading(c.now, c.cfg.Period) {
		c.announceTo(h.Src, firstPage) // and we read theirs
	}
	return err
}

// sendDiff sends a member the records that it lacks, and the symbols of those that we
// lack. It sends several packets only if the member's address is verified.
func (c *Core[ID, Addr]) sendDiff(to uint32, number uint32, d syncAnswer, room int) error {
	r, wanted, slots := c.members.at(to), d.wanted, d.lacked
	for range maxSyncPackets {
		some := wanted[:min(len(wanted), max(0, (room-c.codec.MaxHeader()-maxDiffBody)/symbolBytes))]
		c.sync.body = appendSymbols(c.sync.body[:0], some)
		if err := c.sendRecords(Header[ID]{Dst: r.id, Message: MessageDiff, Number: number}, c.sync.body, slots, room); err != nil {
			return err
		}
		c.sync.recordsSent.add(r.id.Addr(), c.now)
		wanted = wanted[len(some):]
		if len(slots) > 0 && (c.out.Updates[0].Sent || len(some) == 0) { // else it had no room beside the symbols
			slots = slots[numSent(c.out.Updates):]
		}
		if len(wanted)+len(slots) == 0 || r.flags&isVerified == 0 {
			return nil
		}
	}
	return nil
}

// handleDiff does what a diff asks for, after its records were applied: it sends the
// records that the other member lacks, and corrections.
func (c *Core[ID, Addr]) handleDiff(sender uint32, h *Header[ID], size int) error {
	s, said := &c.sync, &c.sync.received
	c.noteAnswer(c.members.at(sender))
	switch said.head {
	case diffMore:
		most := s.cellsIn(c.cfg.MaxPacket, c.codec.MaxHeader())
		if from, cells := s.moreCells(most, c.Self(), &c.members, &c.ids); len(cells) > 0 {
			c.sendCells(from, cells, true)
		}
		return nil
	case diffList:
		s.giveUp()
		c.announceTo(h.Src, firstPage)
		return nil
	}
	s.answersLeft--
	if len(said.symbols) > 0 {
		s.sketchAll(s.key, 0, c.Self(), &c.members, &c.ids)
		s.corrections = s.slotsOf(said.symbols, &c.members, s.corrections)
	}
	return c.sendCorrections(sender, h.Number, size)
}

// sendCorrections sends a member the records that it asked for, and those that correct what
// it sent us.
func (c *Core[ID, Addr]) sendCorrections(to uint32, number uint32, size int) error {
	// The rest of the packet may have removed some.
	slots := slices.DeleteFunc(c.sync.corrections, func(slot uint32) bool { return c.members.at(slot).flags&isKnown == 0 })
	slices.Sort(slots)
	slots = slices.Compact(slots)
	r := c.members.at(to)
	room := min(c.answerRoom(r, size), c.cfg.partRoom(size))
	for left := maxAmplification * max(size, safePacket); len(slots) > 0 && left > 0; left -= room {
		if err := c.sendRecords(Header[ID]{Dst: r.id, Message: MessageRecords, Number: number}, nil, slots, room); err != nil {
			return err
		}
		slots = slots[numSent(c.out.Updates):]
		c.sync.recordsSent.add(r.id.Addr(), c.now)
	}
	return nil
}
