package swim

import (
	"cmp"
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

// A syncer finds and repairs the differences between our records and those of another member. The side
// that begins is in this file, the side that answers in sync_answer.go.
type syncer[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members *members[ID, Addr]
	self    *self[ID, Addr]
	sender  *sender[ID, Addr]
	join    *joiner[ID, Addr]

	exchange[ID]         // the last that we began
	number       uint32  // of it
	open         bool    // we wait for its answers
	lacksNone    bool    // its member has no record that we lack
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

	received syncBody `hash:"-"` // of the packet that is read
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

// parse reads the payload of a sync or diff, and reports whether it is valid.
func (s *syncer[ID, Addr]) parse(p *Packet[ID]) bool {
	return len(p.Payloads) == 1 && s.received.parse(p.Header.Message, p.Payloads[0])
}

// compareDigest reconciles with a member whose digest differs from ours.
func (s *syncer[ID, Addr]) compareDigest(with ID, theirs Digest) {
	if theirs.Members == 0 || s.limits.Unsynced {
		return
	}
	ours := s.members.currentDigest()
	if !s.compare(ours, theirs) || s.join.isReading() {
		return
	}
	most := maxCells
	if apart := max(ours.Members, theirs.Members) - min(ours.Members, theirs.Members); apart < firstCells/4 {
		most = firstCells
	}
	s.start(with, most)
}

// compare reports whether to reconcile with a member that has this digest. If both digests
// are stable and differ, gossip missed one of us. Otherwise an update may still be on its
// way, so we wait. We do not wait for ever, because in a busy cluster no digest is ever
// stable. Rule 8.2.
func (s *syncer[ID, Addr]) compare(ours, theirs Digest) bool {
	if s.difference = ours.Sum ^ theirs.Sum; s.difference != 0 && s.difference == s.hopeless {
		return false // as if there were no digests (rule 6.7)
	}
	s.lastDigest = s.now
	if ours.equal(theirs) {
		s.lastEqual, s.fruitless = s.now, 0
		return false
	}
	if s.members.changedSince(s.began) {
		s.fruitless = 0
	}
	wait := 4 * s.members.size().spread
	if ours.Stable && theirs.Stable {
		wait = 0
	}
	began, agreed := timeSince(s.began, s.now), timeSince(s.lastEqual, s.now)
	return began >= s.cfg.Period<<min(s.fruitless, maxFruitless) && min(began, agreed) >= wait
}

// timeSince returns how long ago something was, or the longest time if it never was.
func timeSince(t, now Instant) time.Duration {
	if t == 0 {
		return longestTime
	}
	return now.Sub(t)
}

// comparedWithin reports whether digests were compared that recently.
func (s *syncer[ID, Addr]) comparedWithin(d time.Duration) bool {
	return timeSince(s.lastDigest, s.now) < d
}

// force reconciles with a member, whatever the digests say.
func (s *syncer[ID, Addr]) force(with ID) {
	s.fruitless = 0
	s.start(with, maxCells)
}

// start begins an exchange with a member, and sends it at most so many cells. Rule 8.3.
func (s *syncer[ID, Addr]) start(with ID, most int) {
	cells := min(most, s.cellsPerPacket())
	s.number = s.limits.number(s.number)
	s.open, s.answersLeft, s.cellsSent = true, maxSyncPackets, 0
	s.lacksNone = false
	s.fruitless = min(s.fruitless+1, maxFruitless)
	s.exchange = exchange[ID]{with: with, began: s.now, key: sketch.Key{s.rnd.Uint64(), s.rnd.Uint64()}, cells: s.cells[:0]}
	s.sketchAll(s.key, cells)
	s.sendCells(0, s.sketch.Cells, false)
}

// cellsPerPacket returns how many cells fit into a packet. If exchanges fail, the path may drop
// large packets.
func (s *syncer[ID, Addr]) cellsPerPacket() int {
	packet := s.cfg.MaxPacket
	if s.fruitless > 2 {
		packet = min(packet, safePacket)
	}
	return min(max(1, (packet-s.codec.MaxHeader()-maxSyncBody)/sketch.CellSize), maxCells)
}

// sendCells sends some cells of the exchange that we began.
func (s *syncer[ID, Addr]) sendCells(from int, cells []sketch.Cell, long bool) {
	s.body = appendCells(s.body[:0], s.key, from, cells, long)
	s.sendRecords(Header[ID]{Dst: s.with, Message: MessageSync, Number: s.number}, s.body, nil, s.cfg.MaxPacket)
}

// isExpected reports whether a diff answers the exchange that we began.
func (s *syncer[ID, Addr]) isExpected(h *Header[ID]) bool {
	return s.open && h.Src == s.with && h.Number == s.number && s.answersLeft > 0 && s.now.Sub(s.began) <= 2*s.cfg.Period
}

// handleDiff does what a diff asks for, after its records were applied: it sends the
// records that the other member lacks, and corrections.
func (s *syncer[ID, Addr]) handleDiff(sender uint32, h *Header[ID], size int) error {
	said := &s.received
	switch said.head {
	case diffMore:
		if from, cells := s.moreCells(); len(cells) > 0 {
			s.sendCells(from, cells, true)
		}
		return nil
	case diffList:
		s.giveUp()
		s.join.announceTo(h.Src, firstPage)
		return nil
	}
	// A diff without records is a whole answer, unless its symbols may have left no room for them.
	s.lacksNone = s.answersLeft == maxSyncPackets && len(s.in.Updates) == 0 && len(said.symbols)*symbolBytes < safePacket/2
	s.answersLeft--
	if len(said.symbols) > 0 {
		s.sketchAll(s.key, 0)
		s.corrections = s.slotsOf(said.symbols, s.corrections)
	}
	return s.sendCorrections(sender, h.Number, size)
}

// moreCells returns the next cells of the exchange that we began, if its other member asked
// for those. From the second packet on it is a long one, whose cells are all of one moment.
// Cells are sent once: if the request for them comes again, it came twice.
func (s *syncer[ID, Addr]) moreCells() (from int, cells []sketch.Cell) {
	from = s.cellsSent
	if s.received.from != from {
		return from, nil
	}
	if from == 0 {
		s.sketchAll(s.key, maxCells)
		s.cells = append(s.cells[:0], s.sketch.Cells...)
	}
	s.cellsSent = min(from+s.cellsPerPacket(), len(s.cells))
	return from, s.cells[from:s.cellsSent]
}

// giveUp ends an exchange that has too many differences for a sketch, so that the lists are read. If that
// changed nothing before, the differences are unconfirmed members, which no list has. Rule 8.4.
func (s *syncer[ID, Addr]) giveUp() {
	if s.difference == s.tooLarge {
		s.hopeless = s.difference
	}
	s.open, s.tooLarge = false, s.difference
}

// sketchAll makes the first cells of the sketch of what we know, and the symbols of all
// members.
func (s *syncer[ID, Addr]) sketchAll(key sketch.Key, cells int) {
	s.sketch.Reset(key, cells)
	s.sketch.Add(s.ids.symbol(key, s.self.id, s.self.meta))
	s.symbols = s.symbols[:0]
	for _, r := range s.members.each {
		if r.inDigest() {
			symbol := s.ids.symbol(key, r.id, r.meta)
			s.symbols = append(s.symbols, symbol)
			s.sketch.Add(symbol)
		}
	}
}

// slotsOf appends the slots of the members whose symbols are among some. It follows sketchAll.
func (s *syncer[ID, Addr]) slotsOf(some []uint64, slots []uint32) []uint32 {
	slices.Sort(some)
	var seen [64]uint64 // a set of the low bits of some
	for _, symbol := range some {
		seen[symbol>>6&63] |= 1 << (symbol & 63)
	}
	i := 0
	for slot, r := range s.members.each {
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

// correct notes that a member sent us an old record and should get ours. It only
// matters if the member counts as active there and not here, or has other metadata. Rule 8.5.
func (s *syncer[ID, Addr]) correct(slot uint32, u *Update[ID], o origin) {
	if o.wantsCorrections && u.State.Active() && !s.members.at(slot).isDoubted() {
		s.corrections = append(s.corrections, slot)
	}
}

// clearCorrections begins the corrections for a new packet.
func (s *syncer[ID, Addr]) clearCorrections() { s.corrections = s.corrections[:0] }

// sendCorrections sends a member the records that it asked for, and those that correct what
// it sent us.
func (s *syncer[ID, Addr]) sendCorrections(to uint32, number uint32, size int) error {
	// The rest of the packet may have removed some.
	slots := slices.DeleteFunc(s.corrections, func(slot uint32) bool { return s.members.at(slot).flags&isKnown == 0 })
	slices.Sort(slots)
	slots = slices.Compact(slots)
	r := s.members.at(to)
	room := min(s.answerRoom(r, size), s.cfg.partRoom(size))
	for left := maxAmplification * max(size, safePacket); len(slots) > 0 && left > 0; left -= room {
		updates, err := s.sendRecords(Header[ID]{Dst: r.id, Message: MessageRecords, Number: number}, nil, slots, room)
		if err != nil {
			return err
		}
		slots = slots[numSent(updates):]
		s.noteRecordsSent(r)
	}
	return nil
}

// partRoom returns how large the packets of an answer may be: as large as the request,
// because that passed, or as large as passes everywhere.
func (c *Config) partRoom(size int) int { return min(max(size, safePacket), c.MaxPacket) }

// sendRecords sends the payload of a sync or diff, if there is one, and some records. It returns these
// as updates, which say whether they found room.
func (s *syncer[ID, Addr]) sendRecords(h Header[ID], body []byte, slots []uint32, room int) ([]Update[ID], error) {
	p := s.sender.newPacket(&h)
	if len(body) > 0 {
		p.Payloads = append(p.Payloads, body)
	}
	s.sender.appendRecords(p, slots[:min(len(slots), room/minUpdateSize)])
	for i := range p.Updates {
		if u := &p.Updates[i]; !u.State.Active() {
			u.Remaining = s.members.remaining(slots[i])
		}
	}
	return p.Updates, s.sender.transmit(p, room)
}

// noteRecordsSent notes that a member got records of ours, and may answer with corrections.
func (s *syncer[ID, Addr]) noteRecordsSent(to *record[ID]) { s.recordsSent.add(to.id.Addr(), s.now) }

// expectsRecords reports whether records from a member answer some that we sent it lately.
func (s *syncer[ID, Addr]) expectsRecords(from *record[ID]) bool {
	return from.isVerified() && s.recordsSent.recent(from.id.Addr(), s.now, 2*s.cfg.Period)
}

// releaseMemory frees the memory of the exchanges that began before an instant.
func (s *syncer[ID, Addr]) releaseMemory(before Instant) {
	s.recordsSent.expire(before)
	s.sketch, s.peeler, s.symbols = sketch.Sketch{}, sketch.Peeler{}, nil
	s.received, s.body = syncBody{}, nil
	if s.began < before {
		s.cells, s.cellsSent, s.open = nil, 0, false
	}
	for i := range s.incoming {
		if s.incoming[i].began < before {
			s.incoming[i] = exchange[ID]{}
		}
	}
}

// check returns an error if a table is beyond its limit.
func (s *syncer[ID, Addr]) check() error {
	return cmp.Or(checkSize("exchanges", len(s.incoming), maxExchanges), checkSize("records sent", len(s.recordsSent.entries), maxAddressLog))
}
