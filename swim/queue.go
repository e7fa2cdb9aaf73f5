package swim

import (
	"cmp"
	"fmt"
	"slices"
)

// A queue holds the updates and payloads that all members have to get, until each was sent often enough.
type queue[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members *members[ID, Addr]
	self    *self[ID, Addr]

	updates  backlog
	leaves   []delayedLeave[ID] // the oldest first
	lastFit  int                // how many updates a packet took lately
	gathered []uint32           `hash:"-"` // the slots of the updates for the last packet

	payloads payloads
	handler  BroadcastHandler[ID] // nil if the owner has no payloads
}

// maxDelayedLeaves bounds queue.leaves.
const maxDelayedLeaves = 4096

// A delayedLeave is a member that left, and the time at which its update is queued.
type delayedLeave[ID any] struct {
	id ID
	at Instant
}

func (q *queue[ID, Addr]) hasUpdates() bool  { return q.updates.len() > 0 }
func (q *queue[ID, Addr]) hasPayloads() bool { return len(q.payloads.items) > 0 }
func (q *queue[ID, Addr]) isEmpty() bool {
	return !q.hasUpdates() && !q.hasPayloads() && len(q.leaves) == 0
}

// anyUrgent reports whether anything was never sent and should be soon.
func (q *queue[ID, Addr]) anyUrgent() bool { return q.updates.anyUrgent() || q.payloads.anyNew() }

// push queues the record of a member, unless that is doubted.
func (q *queue[ID, Addr]) push(slot uint32, p priority) {
	if !q.members.at(slot).isDoubted() {
		q.updates.push(&q.members.roster, slot, p)
	}
}

// add queues a record that was merged, if its origin asks for that.
func (q *queue[ID, Addr]) add(slot uint32, r *record[ID], o origin, p priority) {
	switch {
	case !o.spread || q.updates.isNew(slot, r.queued, p):
	case p == prioConfirm && q.updates.isNew(slot, r.queued, prioSuspect): // it goes out with the suspicion
	default:
		q.push(slot, p)
	}
}

// priorityOf returns the priority of a record that refutes nothing.
func priorityOf[ID any](r *record[ID]) priority {
	switch r.state {
	case Alive:
		return prioAlive
	case Suspect:
		return prioSuspect
	default:
		return prioDown
	}
}

// forget removes the updates about a member, and the delayed leaves of its earlier identities.
func (q *queue[ID, Addr]) forget(slot uint32) {
	q.updates.remove(&q.members.roster, slot)
	at := q.members.at(slot).id.Addr()
	q.leaves = slices.DeleteFunc(q.leaves, func(l delayedLeave[ID]) bool { return l.id.Addr() == at })
}

func (q *queue[ID, Addr]) mayDelayLeave() bool { return len(q.leaves) < maxDelayedLeaves }

// delayLeave holds back the update of a member that left, for as long as it tells others itself. It
// does nothing if only an earlier identity of the address left. Rule 7.4.
func (q *queue[ID, Addr]) delayLeave(id ID) {
	if slot, known := q.members.findID(id); known {
		q.updates.remove(&q.members.roster, slot)
		q.leaves = append(q.leaves, delayedLeave[ID]{id, q.now.Add(leaveRounds * q.cfg.leaveInterval())})
	}
}

// releaseLeaves queues the delayed updates whose time has come.
func (q *queue[ID, Addr]) releaseLeaves() {
	for len(q.leaves) > 0 && q.leaves[0].at <= q.now {
		if slot, known := q.members.findID(q.leaves[0].id); known {
			q.push(slot, prioDown)
		}
		q.leaves = slices.Delete(q.leaves, 0, 1)
	}
}

// gather returns the slots of the updates to send next: somewhat more than fitted lately.
func (q *queue[ID, Addr]) gather(room int, skip uint32) []uint32 {
	const smallest = 6 // bytes of an update, at the least
	most := min(max(q.lastFit, 16), room/smallest)
	q.gathered = q.updates.gather(newBudget(q.members.size().transmissions, q.limits.Unsynced), most, q.gathered, skip)
	return q.gathered
}

// markSent notes which of the gathered updates were sent.
func (q *queue[ID, Addr]) markSent(updates []Update[ID]) {
	q.updates.markSent(&q.members.roster, q.gathered, func(i int) bool { return updates[i].Sent })
	sent := 0
	for i := range updates {
		if updates[i].Sent {
			sent++
		}
	}
	switch tried := max(q.lastFit, 16); {
	case sent >= tried:
		q.lastFit = 2 * tried
	case sent < len(updates):
		q.lastFit = sent + sent/16 + 4
	}
}

// mayBroadcast returns an error if a payload of our owner cannot be sent.
func (q *queue[ID, Addr]) mayBroadcast(item []byte) error {
	if q.handler == nil {
		return ErrNoHandler
	}
	return q.checkPayload(item)
}

// receivePayloads hands the payloads of a packet to the owner. An error about one does
// not stop the others.
func (q *queue[ID, Addr]) receivePayloads(p *Packet[ID]) (first error) {
	if p.Header.Message.hasSyncBody() || p.Header.Message == MessageState {
		return nil // they are not for the handler of broadcasts
	}
	if q.handler == nil {
		return q.drop(DropNoHandler)
	}
	for _, item := range p.Payloads {
		if _, err := q.receivePayload(item, p.Header.Src); first == nil {
			first = err
		}
	}
	return first
}

// receivePayload hands a payload to the owner, and spreads it if the owner says so.
func (q *queue[ID, Addr]) receivePayload(item []byte, from ID) (bool, error) {
	key, spread, err := q.handler.Receive(item, from)
	if err != nil {
		q.stats.HandlerErrors++
		return false, fmt.Errorf("swim: broadcast handler: %w", err)
	}
	if !spread || len(item) > q.maxPayload() {
		return false, nil
	}
	return q.payloads.add(item, key, from == q.self.id, q.cfg.MaxBroadcasts, q.members.size().unrepaired)
}

// wantsPayloads reports whether the owner wants to send payloads to a member.
func (q *queue[ID, Addr]) wantsPayloads(slot uint32) bool {
	return q.handler != nil && slot != none && q.handler.Wants(q.members.at(slot).member())
}

// appendPayloads adds payloads to a packet for a slot. They may take room bytes, if the updates in
// the packet leave them.
func (q *queue[ID, Addr]) appendPayloads(p *Packet[ID], to uint32, room int) {
	free := max(0, room-len(p.Updates)*q.codec.MaxUpdate())
	p.Payloads = q.payloads.take(p.Payloads, to, room, free, p.Header.Message != MessageBroadcast)
}

// markPayloadsSent notes that the packet of appendPayloads was sent.
func (q *queue[ID, Addr]) markPayloadsSent(to uint32) {
	members := q.members.numActive()
	limit := q.members.size().unrepaired + min(extraTransmissions, 6*members)
	q.payloads.markSent(q.payloads.taken, to, members, min(limit, MaxTransmissions))
}

// configure follows a change of the configuration.
func (q *queue[ID, Addr]) configure() { q.stats.PayloadsLost += q.payloads.dropLarger(q.maxPayload()) }

// check returns an error if a table is beyond its limit.
func (q *queue[ID, Addr]) check(most *Config) error {
	return cmp.Or(
		checkSize("delayed leaves", len(q.leaves), maxDelayedLeaves),
		checkSize("broadcasts", len(q.payloads.items), most.MaxBroadcasts),
		checkSize("bytes of credit for payloads", q.payloads.credit, maxDatagram),
	)
}
