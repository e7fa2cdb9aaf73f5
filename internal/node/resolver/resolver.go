package resolver

import (
	"context"
	"net/netip"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/ownership"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/status"
)

// Config has what a [Resolver] needs. Its functions run on the loop.
type Config struct {
	Loop    *loop.Loop
	Members *view.Feed
	// UsesSockets says that the node's transport uses the sockets of the system, so that the
	// addresses of the members tell machines apart.
	UsesSockets bool
	// Update brings the pinger and the node's status up to date with the latest view, and returns
	// what the node knows of the services.
	Update func() status.Part
	// Published returns what the node knew of the services when it last published its status.
	Published func() status.Part
	// Evidence returns the results of the node's pings.
	Evidence func() *catalog.Evidence
}

// A Resolver finds the endpoints and the owners of services. The names that it takes are NAME or
// LABEL.NAME, and the caller has checked them.
type Resolver struct {
	cfg      Config
	services serviceCache

	latest atomic.Pointer[resolution]
	// renewing is a lock. It is held during a call of the loop, and a mutex would then stop the
	// virtual clock of a test that has frozen the node.
	renewing chan struct{}
	// version counts the changes to the ping results and to whether the node knows its cluster.
	// changed wakes the goroutines that wait for a change.
	version atomic.Uint64
	changed loop.Notifier
}

// New returns a resolver.
func New(cfg Config) *Resolver {
	return &Resolver{cfg: cfg, renewing: make(chan struct{}, 1), services: serviceCache{usesSockets: cfg.UsesSockets}}
}

// Directory returns what the pinger needs to know of the members and their services.
func (r *Resolver) Directory() Directory {
	return Directory{members: r.cfg.Members, services: &r.services, core: r.cfg.Loop.Core()}
}

// Invalidate records a change to the results of pings, or to whether the node knows its cluster.
func (r *Resolver) Invalidate() {
	r.version.Add(1)
	r.changed.Notify()
}

// Invalidated returns a channel that the next call of Invalidate closes.
func (r *Resolver) Invalidated() <-chan struct{} { return r.changed.Next() }

// Resolve returns the endpoints of a service. selkie.Node.Resolve says when it waits or fails.
func (r *Resolver) Resolve(ctx context.Context, name string) (Set, error) {
	res, err := r.awaitResolution(ctx, name)
	if err != nil {
		return Set{}, err
	}
	return res.resolve(name)
}

// Version returns a number that stays the same while the members and their endpoints do, and how
// much the node knows of the services. Both are zero while the node has no member list.
func (r *Resolver) Version() (listing uint64, extent status.Extent) {
	res, err := r.resolution()
	if err != nil {
		return 0, 0
	}
	return res.number, res.services.Extent
}

// Owners returns the index of the members of a view that offer a service, or nil if there are none.
func (r *Resolver) Owners(v *view.View, name string) *ownership.Index {
	return r.services.of(v).ownerIndex(name)
}

// Usable returns the addresses of a service that are usable by the member list alone, sorted.
func (r *Resolver) Usable(name string) (addrs []netip.AddrPort) {
	for _, e := range r.index().usable(name) {
		addrs = append(addrs, e.Addr)
	}
	return addrs
}

// Fence returns the fence that applies to the offers of a service.
func (r *Resolver) Fence(name string) catalog.Fence { return r.index().presentFence(name) }

// IsForeignLoopback reports whether a member offers an address that only its own machine can reach,
// and this node is on another one.
func (r *Resolver) IsForeignLoopback(offered, member netip.AddrPort) bool {
	return r.index().isForeignLoopback(offered, member)
}

func (r *Resolver) index() *serviceIndex { return r.services.of(r.cfg.Members.View()) }
