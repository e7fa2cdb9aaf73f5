package swim

import (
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

// payloadFrame bounds the bytes of the length before a payload. One of them is part of
// the largest header.
const payloadFrame = 3

// extraTransmissions is how many more packets a payload is sent in while there is room
// for it, but no more than six for each member. Each packet leaves about a third of the
// members that missed it, so that of thousands none misses it.
const extraTransmissions = 16

// smallCluster is the largest number of members at which a payload is sent to every one
// of them.
const smallCluster = 16

// add queues a payload, unless the same one or a higher version of its name is
// queued already. If there is no room, it replaces one that was sent often enough. One
// of ours also replaces one from another member.
func (q *payloads) add(data []byte, key Key, ours bool, most, enough int) (bool, error) {
	for i, item := range q.items {
		if item.key.Name != key.Name {
			continue
		}
		if item.key.Version > key.Version || (item.key == key && slices.Equal(item.data, data)) {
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

// take appends the payloads for a packet to a slot: as many as fit into the free bytes, which
// no update can need, or within their share of the room if the updates need all of it.
// Gossip leaves out a payload that the receiver has, until all have it. That counts as a
// transmission, but takes no bytes. Rule 5.5.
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

// markSent notes that the taken items were sent to a slot. A payload that was sent
// often enough leaves the backlog. In a small cluster it stays until every member was
// sent it. Rule 5.6.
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

// slotBit returns the bit of a slot in payload.sentTo. Some slots share one, which
// costs a transmission.
func slotBit(slot uint32) uint64 { return 1 << (slot % 64) }

// anyNew reports whether there is a payload that was never sent.
func (q *payloads) anyNew() bool { return len(q.items) > 0 && q.items[0].sent == 0 }

// dropLarger drops the payloads that do not fit any more, because packets are smaller, and
// returns how many there were.
func (q *payloads) dropLarger(size int) (dropped uint64) {
	before := len(q.items)
	q.items = slices.DeleteFunc(q.items, func(item payload) bool { return len(item.data) > size })
	return uint64(before - len(q.items))
}
