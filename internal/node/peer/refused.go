package peer

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/swim"
)

const (
	// maxRefused bounds the refused addresses, and the checks that run at once. Calls to further
	// members that are too old still fail.
	maxRefused = 4096
	// refusedMemory is how long an address stays refused after it was last found too old. Each of
	// its packets causes that.
	refusedMemory = 5 * time.Minute
)

// refusedAddresses has the addresses of the processes that are too old. It does not have their
// identities, because a process takes a new one whenever it is declared down. The zero value is
// ready for concurrent use.
type refusedAddresses struct {
	size atomic.Int32 // size equals len(found). It spares each packet the mutex.

	mu       sync.Mutex
	found    map[swim.Addr]time.Time // Each address was last found too old at this time.
	checking map[swim.Addr]bool      // A greeting runs in the background for these addresses.
}

func (r *refusedAddresses) count() int { return int(r.size.Load()) }

func (r *refusedAddresses) has(at swim.Addr) bool {
	if r.count() == 0 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isRefused := r.found[at]
	return isRefused
}

func (r *refusedAddresses) add(at swim.Addr) {
	r.change(func() {
		if _, isKnown := r.found[at]; isKnown || len(r.found) < maxRefused {
			r.found[at] = time.Now()
		}
	})
}

func (r *refusedAddresses) remove(at swim.Addr) {
	if r.count() > 0 {
		r.change(func() { delete(r.found, at) })
	}
}

func (r *refusedAddresses) expire(now time.Time) {
	r.change(func() {
		maps.DeleteFunc(r.found, func(_ swim.Addr, found time.Time) bool { return now.Sub(found) > refusedMemory })
	})
}

// beginCheck reports whether a check of an address may begin. If so, endCheck must follow.
func (r *refusedAddresses) beginCheck(at swim.Addr) (mayBegin bool) {
	r.change(func() {
		mayBegin = !r.checking[at] && len(r.checking) < maxRefused
		if mayBegin {
			r.checking[at] = true
		}
	})
	return mayBegin
}

func (r *refusedAddresses) endCheck(at swim.Addr) {
	r.change(func() { delete(r.checking, at) })
}

// change runs f, which may change the maps, with the mutex held.
func (r *refusedAddresses) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.found == nil {
		r.found = make(map[swim.Addr]time.Time)
		r.checking = make(map[swim.Addr]bool)
	}
	f()
	r.size.Store(int32(len(r.found)))
}
