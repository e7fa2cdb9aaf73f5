package swim

// Members form a ring in the order of the hashes of their identities. A neighbour is the next
// member after us. Every second probe goes to it, so each member is probed at least once in
// two periods.
type neighbour[ID any] struct {
	id       ID
	self     ID // our identity when it was chosen
	known    bool
	distance uint64 // from us to it
}

// findNeighbour returns the slot of the first eligible member after self, if there is one.
func (m *members[ID, Addr]) findNeighbour(self ID, eligible func(r *record[ID]) bool) (slot uint32, any bool) {
	return m.findNext(&m.neighbour, self, func(r *record[ID]) bool { return r.isReached() && eligible(r) })
}

// findSuccessor is findNeighbour among all members, also those that were never reached.
func (m *members[ID, Addr]) findSuccessor(self ID, eligible func(r *record[ID]) bool) (slot uint32, found bool) {
	return m.findNext(&m.successor, self, eligible)
}

func (m *members[ID, Addr]) findNext(n *neighbour[ID], self ID, eligible func(r *record[ID]) bool) (slot uint32, any bool) {
	if n.known && n.self == self {
		if slot, any = m.activeSlot(n.id); any && eligible(m.at(slot)) {
			return slot, true
		}
	}
	*n = neighbour[ID]{self: self}
	for _, slot := range m.active.slots {
		if r := m.at(slot); eligible(r) {
			n.consider(r.id, &m.ids)
		}
	}
	if !n.known {
		return 0, false
	}
	return m.activeSlot(n.id)
}

func (m *members[ID, Addr]) isNeighbour(id ID) bool { return m.neighbour.known && m.neighbour.id == id }

func (m *members[ID, Addr]) isSuccessor(id ID) bool { return m.successor.known && m.successor.id == id }

// consider makes a member the neighbour if it is closer than the current one.
func (n *neighbour[ID]) consider(id ID, ids *canonical[ID]) {
	if away := ids.symbol(digestKey, id, 0) - ids.symbol(digestKey, n.self, 0); !n.known || away < n.distance {
		n.id, n.distance, n.known = id, away, true
	}
}

// noteAlive considers a member that is alive, or answers, from now on. Without a neighbour,
// findNeighbour will look at all members.
func (m *members[ID, Addr]) noteAlive(r *record[ID]) {
	if m.neighbour.known && r.state == Alive && r.isReached() {
		m.neighbour.consider(r.id, &m.ids)
	}
	if m.successor.known && r.state == Alive {
		m.successor.consider(r.id, &m.ids)
	}
}
