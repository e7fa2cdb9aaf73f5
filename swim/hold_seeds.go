package swim

import (
	"slices"
	"time"
)

// A seedCall is an announce to a seed whose process is gone. A first member finds nobody after a
// restart, so it has to be found within its grace.
type seedCall[ID any] struct {
	id ID
	at Instant
}

const (
	// maxSeedCalls bounds holds.calls. Further seeds are not called.
	maxSeedCalls = 16
	// lastCall is how long before the end of a grace the last call is made, unless the grace is
	// short.
	lastCall = 125 * time.Millisecond
)

// planCalls plans the calls of a member whose stream has just broken, or whose machine has just
// refused us, if it is a seed: halfway through its grace, and just before the end. Rule 11.8.
func (h *holds[ID, Addr]) planCalls(r *record[ID]) {
	h.calls = slices.DeleteFunc(h.calls, func(c seedCall[ID]) bool { return c.id == r.id })
	grace := h.suspicions.grace()
	if grace == 0 || len(h.calls)+2 > maxSeedCalls || !h.contacts.has(r.id) || h.contacts.isRemembered(r.id) {
		return
	}
	h.calls = append(h.calls, seedCall[ID]{r.id, h.now.Add(grace / 2)}, seedCall[ID]{r.id, h.now.Add(grace - min(grace/6, lastCall))})
	h.armCalls()
}

// callSeeds makes the calls that are due.
func (h *holds[ID, Addr]) callSeeds() {
	h.calls = slices.DeleteFunc(h.calls, func(c seedCall[ID]) bool {
		_, active := h.members.activeSlot(c.id)
		if active && c.at <= h.now {
			h.join.askSeed(c.id)
		}
		return !active || c.at <= h.now
	})
	h.armCalls()
}

func (h *holds[ID, Addr]) armCalls() {
	for _, c := range h.calls {
		h.timers.armWithin(TimerHold, h.now, max(0, c.at.Sub(h.now)))
	}
}
