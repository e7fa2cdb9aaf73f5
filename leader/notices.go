package leader

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// notices wakes the contenders of this member when the leader says that their leases are free.
type notices struct {
	dropped atomic.Uint64 // dropped counts the malformed notices.

	mu        sync.Mutex
	listeners map[string][]chan struct{} // listeners is keyed by lease.
}

// listen returns a channel that gets a value after each notice about a lease, until stop is called.
func (n *notices) listen(lease string) (free <-chan struct{}, stop func()) {
	listener := make(chan struct{}, 1)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners == nil {
		n.listeners = map[string][]chan struct{}{}
	}
	n.listeners[lease] = append(n.listeners[lease], listener)
	return listener, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.listeners[lease] = slices.DeleteFunc(n.listeners[lease], func(l chan struct{}) bool { return l == listener })
		if len(n.listeners[lease]) == 0 {
			delete(n.listeners, lease)
		}
	}
}

func (n *notices) deliver(notice []byte) {
	leases, err := wire.DecodeNotice(notice)
	if err != nil { // A notice only saves time, so it is safe to drop.
		n.dropped.Add(1)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, lease := range leases {
		for _, listener := range n.listeners[lease] {
			signal(listener)
		}
	}
}
