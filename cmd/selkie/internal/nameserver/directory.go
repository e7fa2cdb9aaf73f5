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
	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/insight"
)

// A Node is what a server needs of a [selkie.Node].
type Node interface {
	Members() iter.Seq[selkie.Member]
	Watch(ctx context.Context) iter.Seq[selkie.Event]
	Report() insight.Report
}

// Of returns a node in the form that a server needs.
func Of(node *selkie.Node) Node { return reportingNode{node} }

type reportingNode struct{ *selkie.Node }

// Report implements [Node].
func (n reportingNode) Report() insight.Report { return insight.Of(n.Node) }

// reportFor is how long the result of [Node.Report] is used. Asking takes the time of the protocol.
const reportFor = 100 * time.Millisecond

// A directory has the services of a node in the form that answers need. It reads them again for the first question
// after an event, and when the node's doubts may have changed them.
type directory struct {
	node    Node
	isFresh atomic.Bool

	mu                sync.Mutex
	members           []selkie.Member
	silent            catalog.Silent
	foreseen          catalog.Silent // after the verdicts on the accused members
	stale, restarting []catalog.Offer
	doubted           []string    // the services that have stale offers then
	ports             portHistory // of the latest listing
	listing           *listing    // nil while the node has no member list
	asked             time.Time   // for a report
}

// A listing has the services at one moment. It never changes.
type listing struct {
	services map[string]usable   // has every service that a listed member offers, even one that is gone
	hosts    map[netip.Addr]bool // where an active member offers a service, usable or not, or a stale endpoint is
	ports    portHistory
	self     netip.Addr // the address of this member
	// isPartial says that the node has not found its cluster, so that it knows only its own services.
	isPartial bool
	// whyStale explains the stale endpoints, if there are any.
	whyStale string
}

// usable has the distinct endpoints of a service and their IPs, in random order.
type usable struct {
	endpoints []netip.AddrPort
	v4, v6    []netip.Addr
	isStale   bool // some belong to members that are down
}

// follow returns when the context ends or the node is closed.
func (d *directory) follow(ctx context.Context) {
	for range d.node.Watch(ctx) {
		d.isFresh.Store(false)
	}
}

// awaitCluster returns when the node knows the members of its cluster, or when the context ends.
func (d *directory) awaitCluster(ctx context.Context) {
	for l := d.current(); l == nil || l.isPartial; l = d.current() {
		select {
		case <-time.After(reportFor):
		case <-ctx.Done():
			return
		}
	}
}

// current returns the listing, or nil if the node has no member list.
func (d *directory) current() *listing {
	d.mu.Lock()
	defer d.mu.Unlock()
	hasChanged := !d.isFresh.Swap(true)
	if !hasChanged && time.Since(d.asked) < reportFor {
		return d.listing
	}
	report := d.node.Report() // first, so that the members are at least as recent
	if d.asked = time.Now(); report.Uninformed != nil {
		d.listing = nil
		return nil
	}
	isPartial := report.Unjoined != nil
	if hasChanged = hasChanged || d.listing == nil || d.listing.isPartial != isPartial; hasChanged {
		d.members = slices.Collect(d.node.Members())
		d.silent, d.foreseen = catalog.SilentOf(d.members), catalog.SilentOf(afterVerdicts(d.members))
	}
	stale, restarting := d.silent.Stale(report), catalog.Restarting(d.members)
	var doubted []string
	for _, o := range d.foreseen.Stale(report) {
		doubted = append(doubted, o.Name)
	}
	if hasChanged || !slices.Equal(stale, d.stale) || !slices.Equal(restarting, d.restarting) || !slices.Equal(doubted, d.doubted) {
		d.stale, d.restarting, d.doubted = stale, restarting, doubted
		d.listing = d.list(isPartial)
		d.ports = d.listing.ports
	}
	return d.listing
}

// list takes the usable endpoints from the same members as the stale ones, so that a member that goes down meanwhile
// is in one of the two.
func (d *directory) list(isPartial bool) *listing {
	l := &listing{services: make(map[string]usable), hosts: make(map[netip.Addr]bool), ports: make(portHistory), isPartial: isPartial}
	isOwn := make(map[string]bool)
	found := make(map[string]*candidates)
	for _, m := range d.members {
		if m.Self {
			l.self = m.Addr().Addr()
		}
		for s := range m.Services() {
			if found[s.Name] == nil {
				found[s.Name] = new(candidates)
			}
			l.ports.add(s.Name, s.Addr, d.ports)
			isOwn[s.Name] = isOwn[s.Name] || m.Self
			if m.Usable(s) {
				found[s.Name].add(s.Addr, m)
			}
			if m.State.Active() {
				l.hosts[s.Addr.Addr()] = true
			}
		}
	}
	for _, o := range slices.Concat(d.stale, d.restarting) {
		found[o.Name].trusted = append(found[o.Name].trusted, o.Addr)
		l.hosts[o.Addr.Addr()] = true
	}
	for _, o := range d.stale {
		found[o.Name].isStale = true
	}
	for _, name := range d.doubted {
		found[name].isDoubted = true
	}
	if len(d.stale) > 0 {
		l.whyStale = catalog.Explain(d.stale)
	}
	for name, c := range found {
		// Saved members that are gone do not prove that the cluster has no endpoint.
		if u := c.choose(); !isPartial || isOwn[name] || len(u.endpoints) > 0 {
			l.services[name] = u
		}
	}
	return l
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
