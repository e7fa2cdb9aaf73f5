package nameserver

import (
	"context"
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
)

// A Node is what a server needs of a [selkie.Node].
type Node interface {
	Members() iter.Seq[selkie.Member]
	Endpoints(name string) []selkie.Endpoint
	Watch(ctx context.Context) iter.Seq[selkie.Event]
	Ready() error
}

// readyFor is how long the answer of [Node.Ready] is used. Asking takes the time of the protocol.
const readyFor = 100 * time.Millisecond

// A directory has the services of a node in the form that answers need. It reads them again for the first question
// after an event.
type directory struct {
	node    Node
	isFresh atomic.Bool

	mu      sync.Mutex
	listing *listing
	isReady bool
	asked   time.Time // whether the node is ready
}

// A listing has the services at one moment. It never changes.
type listing struct {
	services map[string]usable
	hosts    map[netip.Addr]bool // where an active member offers a service, usable or not
}

// usable has the distinct endpoints of a service and their IPs, in random order.
type usable struct {
	endpoints []netip.AddrPort
	v4, v6    []netip.Addr
}

// follow returns when the context ends or the node is closed.
func (d *directory) follow(ctx context.Context) {
	for range d.node.Watch(ctx) {
		d.isFresh.Store(false)
	}
}

// current returns the listing, or nil if the node is not ready.
func (d *directory) current() *listing {
	d.mu.Lock()
	defer d.mu.Unlock()
	hasChanged := !d.isFresh.Swap(true)
	if hasChanged {
		d.listing = list(d.node)
	}
	if hasChanged || time.Since(d.asked) >= readyFor {
		d.isReady, d.asked = d.node.Ready() == nil, time.Now()
	}
	if !d.isReady {
		return nil
	}
	return d.listing
}

func list(node Node) *listing {
	l := &listing{services: make(map[string]usable), hosts: make(map[netip.Addr]bool)}
	for m := range node.Members() {
		if !m.State.Active() {
			continue
		}
		for s := range m.Services() {
			l.hosts[s.Addr.Addr()] = true
			if _, isListed := l.services[s.Name]; !isListed {
				l.services[s.Name] = usableOf(node.Endpoints(s.Name))
			}
		}
	}
	return l
}

// usableOf takes sorted endpoints. Two members may offer the same one.
func usableOf(all []selkie.Endpoint) (u usable) {
	for _, e := range all {
		u.endpoints = append(u.endpoints, e.Addr)
		if ip := e.Addr.Addr(); ip.Is4() {
			u.v4 = append(u.v4, ip)
		} else {
			u.v6 = append(u.v6, ip)
		}
	}
	return usable{shuffled(slices.Compact(u.endpoints)), shuffled(slices.Compact(u.v4)), shuffled(slices.Compact(u.v6))}
}

func shuffled[T any](all []T) []T {
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// draw returns up to count items of a shuffled list, in a new random order. Its time does not grow with the list.
func draw[T any](all []T, count int) []T {
	if len(all) == 0 {
		return nil
	}
	some, first := make([]T, min(count, len(all))), rand.IntN(len(all))
	for i := range some {
		some[i] = all[(first+i)%len(all)]
	}
	return shuffled(some)
}
