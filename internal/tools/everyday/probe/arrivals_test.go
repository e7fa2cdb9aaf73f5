package probe

import (
	"encoding/binary"
	"sync"
	"time"
)

// arrivals follows numbered writes and broadcasts on their way to all members.
type arrivals struct {
	size, zones int // of the cluster

	mu    sync.Mutex
	items []*item // by their numbers
}

type item struct {
	sender int
	sent   time.Time
	// These have the members that the item has reached, and the time at which it reached the latest
	// one.
	reached          map[int]bool
	toAll, toOwnZone time.Duration
}

// add returns the payload of a new item, which begins with its number.
func (a *arrivals) add(sender, size int) (*item, []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	it, payload := &item{sender: sender, sent: time.Now(), reached: map[int]bool{sender: true}}, make([]byte, size)
	binary.BigEndian.PutUint32(payload, uint32(len(a.items)))
	a.items = append(a.items, it)
	return it, payload
}

// note records that a member has a payload.
func (a *arrivals) note(member int, payload []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	it := a.items[binary.BigEndian.Uint32(payload)]
	if it.reached[member] {
		return
	}
	it.reached[member], it.toAll = true, time.Since(it.sent)
	if member%a.zones == it.sender%a.zones {
		it.toOwnZone = it.toAll
	}
}

// delays returns how long some items took to reach all members, and all of their senders' zones. It
// reports false if one is still on its way.
func (a *arrivals) delays(items []*item) (toAll, toOwnZone []time.Duration, isComplete bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, it := range items {
		if len(it.reached) < a.size {
			return nil, nil, false
		}
		toAll, toOwnZone = append(toAll, it.toAll), append(toOwnZone, it.toOwnZone)
	}
	return toAll, toOwnZone, true
}
