package swim

// One Check of sweepEvery looks at sweepSlots records that no input changed. So it looks at a
// member of 64 every few seconds, which is enough, because a hidden change does not go away.
const (
	sweepSlots = 2
	sweepEvery = 4
)

// sweepSome looks now and then at a few slots, in turns.
func (g *Guard[ID, Addr]) sweepSome() {
	slots := g.core.members.slots
	if slots == 0 || g.turn%sweepEvery != 0 {
		return
	}
	turn := uint32(g.turn) / sweepEvery
	if turn%16 == 0 {
		g.add(g.core.members.checkDigest())
	}
	for i := range uint32(sweepSlots) {
		g.checkSlot((turn*sweepSlots + i) % slots)
	}
	slot := turn % slots
	if r := g.core.members.at(slot); r.flags&isKnown != 0 {
		g.checkRecord(slot, r)
	}
}

// checkSlot checks that a record is as it was after the last input that changed it.
func (g *Guard[ID, Addr]) checkSlot(slot uint32) {
	r, s := g.core.members.at(slot), g.shadow(slot)
	if (r.flags^s.flags)&seenFlags != 0 {
		g.violated("S1", "flags of %v are %b and were %b", r.member(), r.flags, s.flags)
		return
	}
	if !s.known() {
		return
	}
	is := &s.is
	if r.id != is.id || r.inc != is.inc || r.meta != is.meta || r.state != is.state || g.core.members.times(slot).until != s.until {
		g.violated("S1", "%v %v %d was %v %v %d, and no input changed it", r.id, r.state, r.inc, is.id, is.state, is.inc)
	}
}

// checkRecord checks a record, and that the owner knows of it.
func (g *Guard[ID, Addr]) checkRecord(slot uint32, r *record[ID]) {
	g.add(g.core.members.checkRecord(slot))
	g.add(g.core.suspicions.checkRecord(r, &g.most))
	if id, up := g.up[r.id.Addr()]; r.isActive() && (!up || id != r.id) {
		g.violated("S7", "%v takes part; of that address the owner knows %v (%v)", r.member(), id, up)
	}
}

// sweepAll looks at every record, and at the tables as a whole.
func (g *Guard[ID, Addr]) sweepAll() {
	c := g.core
	isKnown := func(slot uint32) bool { return c.members.at(slot).flags&isKnown != 0 }
	for slot := range c.members.slots {
		if g.checkSlot(slot); isKnown(slot) {
			g.checkRecord(slot, c.members.at(slot))
		}
	}
	g.add(c.suspicions.check())
	g.add(c.members.roster.check())
	g.add(c.queue.updates.check(c.members.slots, isKnown))
	g.add(c.timers.check(c.now))
	g.add(g.core.members.checkDigest())
}
