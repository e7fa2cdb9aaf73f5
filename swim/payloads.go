package swim

import (
	"fmt"
	"math/bits"
	"slices"
)

// A payload is one of the owner's broadcasts.
type payload struct {
	data       []byte
	key        Key
	sent       int    // how many packets it was in, or would have been
	sentTo     uint64 // a bit for each receiver, by its slot modulo 64; cleared when all have it
	reachedAll bool   // every member was sent it at least once
	ours       bool   // from our owner, and not from another member
}

// payloads is the backlog of the owner's broadcasts: fewest transmissions first, of these
// our own, and then the longest waiting.
type payloads struct {
	items []payload
	// credit is how many bytes payloads may take from the updates. Each packet adds a
	// quarter of itself. So neither starves the other, and a large payload finds its
	// packet after a few.
	credit  int
	taken   []bool // which of them the last packet took
	scratch []payload
}

// payloadShare is the share of each packet that payloads always get, as a divisor.
const payloadShare = 4

// add queues a payload, unless one with its name and the same or a higher version is
// queued already. If there is no room, it replaces one that was sent often enough. One
// of ours also replaces one from another member.
func (q *payloads) add(data []byte, key Key, ours bool, most, enough int) (bool, error) {
	for i, item := range q.items {
		if item.key.Name != key.Name {
			continue
		}
		if item.key.Version >= key.Version {
			return false, nil
		}
		q.items = slices.Delete(q.items, i, i+1)
		break
	}
	if len(q.items) >= most && !q.makeRoom(ours, enough) {
		return false, ErrFull
	}
	q.insert(payload{data: slices.Clone(data), key: key, ours: ours})
	return true, nil
}

// makeRoom drops the payload with the most transmissions of those that may be replaced,
// and reports whether there was one.
func (q *payloads) makeRoom(ours bool, enough int) bool {
	for i := len(q.items) - 1; i >= 0; i-- {
		if item := &q.items[i]; item.sent >= enough || ours && !item.ours {
			q.items = slices.Delete(q.items, i, i+1)
			return true
		}
	}
	return false
}

// insert puts an item behind those with as many transmissions.
func (q *payloads) insert(item payload) {
	at := len(q.items)
	for at > 0 && (q.items[at-1].sent > item.sent || q.items[at-1].sent == item.sent && item.ours && !q.items[at-1].ours) {
		at--
	}
	q.items = slices.Insert(q.items, at, item)
}

// markSent notes that the taken items were sent to a slot. A payload that was sent
// often enough leaves the backlog. In a small cluster it stays until every member was
// sent it.
func (q *payloads) markSent(taken []bool, to uint32, members, limit int) {
	sent := q.scratch[:0]
	kept := q.items[:0]
	for i, item := range q.items {
		if i < len(taken) && taken[i] {
			item.sent++
			if item.sentTo |= slotBit(to); bits.OnesCount64(item.sentTo) >= min(members, 64) {
				item.sentTo, item.reachedAll = 0, true
			}
			if item.sent < limit || !item.reachedAll && members <= smallCluster && item.sent < 4*MaxTransmissions {
				sent = append(sent, item)
			}
			continue
		}
		kept = append(kept, item)
	}
	clear(q.items[len(kept):])
	q.items = kept
	for _, item := range sent {
		q.insert(item)
	}
	clear(sent)
	q.scratch = sent
}

// AddBroadcast queues a payload for all members. It is copied. It reports false if the
// handler refuses the payload, or a newer one of the same name is queued.
//
// Errors: [ErrNoHandler], [ErrEmpty], [ErrTooBig] if no packet has room for it,
// [ErrFull] at Config.MaxBroadcasts, or the handler's own, wrapped.
func (c *Core[ID, Addr]) AddBroadcast(item []byte, rt Runtime[ID]) (accepted bool, err error) {
	c.begin(rt)
	defer c.end()
	if c.handler == nil {
		return false, ErrNoHandler
	}
	if err := c.checkPayload(item); err != nil {
		return false, err
	}
	accepted, err = c.receivePayload(item, c.self.id)
	c.finish()
	return accepted, err
}

// checkPayload returns an error if no packet can carry a payload.
func (c *Core[ID, Addr]) checkPayload(item []byte) error {
	switch {
	case len(item) == 0:
		return ErrEmpty
	case len(item) > c.MaxPayload():
		return fmt.Errorf("%w: %d bytes, at most %d", ErrTooBig, len(item), c.MaxPayload())
	}
	return nil
}

// MaxPayload returns the bytes of the largest payload that fits into a packet.
func (c *Core[ID, Addr]) MaxPayload() int { return c.cfg.MaxPacket - c.codec.MaxHeader() }

// receivePayload hands a payload to the owner, and spreads it if the owner says so.
func (c *Core[ID, Addr]) receivePayload(item []byte, from ID) (bool, error) {
	key, spread, err := c.handler.Receive(item, from)
	if err != nil {
		c.stats.HandlerErrors++
		return false, fmt.Errorf("swim: broadcast handler: %w", err)
	}
	if !spread || len(item) > c.MaxPayload() {
		return false, nil
	}
	return c.gossip.payloads.add(item, key, from == c.self.id, c.cfg.MaxBroadcasts, c.size().unrepaired)
}

// receivePayloads hands the payloads of a packet to the owner. An error about one does
// not stop the others.
func (c *Core[ID, Addr]) receivePayloads(p *Packet[ID]) (first error) {
	if len(p.Payloads) == 0 || p.Header.Message.isSync() || p.Header.Message == MessageState {
		return nil // or they are for others than the handler of broadcasts
	}
	if c.handler == nil {
		return c.drop(DropNoHandler)
	}
	for _, item := range p.Payloads {
		if _, err := c.receivePayload(item, p.Header.Src); err != nil && first == nil {
			first = err
		}
	}
	return first
}

// Broadcast sends payloads, and nothing else, to some members now. It sends nothing if
// none is queued. Without an active member, or after we left or were declared down, it
// is [ErrNotConnected].
func (c *Core[ID, Addr]) Broadcast(rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if c.self.phase != phaseActive {
		return ErrNotConnected
	}
	c.scratch.sample = c.members.sample(&c.members.active, c.cfg.Gossip.Num, c.rnd, c.scratch.sample, func(slot uint32) bool {
		return !c.wantsPayloads(slot)
	})
	for _, slot := range c.scratch.sample {
		if len(c.gossip.payloads.items) == 0 {
			break
		}
		c.send(slot, Header[ID]{Dst: c.members.at(slot).id, Message: MessageBroadcast}, c.cfg.MaxPacket, withUpdates)
	}
	c.finish()
	return nil
}

// wantsPayloads reports whether the owner wants to send payloads to a member.
func (c *Core[ID, Addr]) wantsPayloads(slot uint32) bool {
	return c.handler != nil && slot != none && c.handler.Wants(c.members.at(slot).member())
}

// take appends the payloads for a packet to a slot: as many as fit into the free bytes, which
// no update can need, or within their share of the room if the updates need all of it.
// Gossip leaves out a payload that the receiver has, until all have it. That counts as a
// transmission, but takes no bytes.
func (q *payloads) take(out [][]byte, to uint32, room, free int, gossip bool) [][]byte {
	q.credit = min(q.credit+room/payloadShare, room)
	limit := max(free, q.credit)
	q.taken = q.taken[:0]
	used, spare := 0, limit // spare bounds the payloads that are left out: all have to count equally often
	for _, item := range q.items {
		cost := len(item.data) + payloadFrame
		if item.sentTo&slotBit(to) != 0 && gossip {
			q.taken = append(q.taken, spare > 0)
			spare -= cost
			continue
		}
		taken := used+cost <= limit+payloadFrame
		q.taken = append(q.taken, taken)
		if taken {
			used += cost
			out = append(out, item.data)
		} else {
			// The credit is saved for it, or smaller ones would take it all.
			limit = free
		}
		if used >= limit {
			break
		}
	}
	q.credit = max(0, q.credit-max(0, used-free))
	return out
}

// payloadFrame bounds the bytes of the length before a payload. One of them is part of
// the largest header.
const payloadFrame = 3

// slotBit returns the bit of a slot in payload.sentTo. Some slots share one, which
// costs a transmission.
func slotBit(slot uint32) uint64 { return 1 << (slot % 64) }

// extraTransmissions is how many more packets a payload is sent in while there is room
// for it, but no more than six for each member. Each packet leaves about a third of the
// members that missed it, so that of thousands none misses it.
const extraTransmissions = 16

// smallCluster is the largest number of members at which a payload is sent to every one
// of them.
const smallCluster = 16

// anyNew reports whether there is a payload that was never sent.
func (q *payloads) anyNew() bool { return len(q.items) > 0 && q.items[0].sent == 0 }

// dropLarger drops the payloads that do not fit any more, because packets are smaller, and
// returns how many there were.
func (q *payloads) dropLarger(size int) (dropped uint64) {
	before := len(q.items)
	q.items = slices.DeleteFunc(q.items, func(item payload) bool { return len(item.data) > size })
	return uint64(before - len(q.items))
}
