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
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/internal/status"
)

// A Node is what a server needs of a [selkie.Node].
type Node interface {
	Members() iter.Seq[selkie.Member]
	Watch(ctx context.Context) iter.Seq[selkie.Event]
	Resolve(ctx context.Context, name string) (selkie.EndpointSet, error)
	Status() status.Status
}

// Of returns a node in the form that a server needs.
func Of(node *selkie.Node) Node { return reportingNode{Node: node, insight: insight.Of(node)} }

type reportingNode struct {
	*selkie.Node
	insight insight.Node
}

// Status implements [Node].
func (n reportingNode) Status() status.Status { return n.insight.Status() }

// clusterPoll is how often a server looks whether its node knows the cluster by now.
const clusterPoll = 100 * time.Millisecond

// A directory has the services and members of a node in the form that answers need. It reads the
// members again for the first question after an event, and makes the records of a service only when
// it is asked for.
type directory struct {
	node    Node
	isFresh atomic.Bool
	records sync.Map // of the serviceRecords that were asked for since the latest event, by name

	mu      sync.Mutex
	latest  *listing // the latest one that was made, or nil
	listing *listing // nil while the node has no member list
}

// serviceRecords are the records of one set of endpoints.
type serviceRecords struct {
	set selkie.EndpointSet
	usable
}

// A finding is what is known about a name.
type finding struct {
	usable
	*listing
	isListed bool // It is false for a service or a member that does not exist.
}

// find returns the records of a name, or false if the node cannot know them. The usual question,
// for the addresses of a service that has some, needs no listing, and so does not wait for one
// after an event.
func (d *directory) find(n name, wantsPorts bool) (_ finding, isKnown bool) {
	var u usable
	var err error
	if n.service != "" {
		u, err = d.recordsOf(n.service)
	}
	if len(u.endpoints) > 0 && !wantsPorts {
		return finding{usable: u, isListed: true}, true
	}
	l := d.current()
	if l != nil && slices.ContainsFunc(u.endpoints, func(at netip.AddrPort) bool { return !l.ports.has(servicetag.ServiceOf(n.service), at) }) {
		d.isFresh.Store(false) // The endpoints are newer than the listing, which needs them for the targets of SRV records.
		l = d.current()
	}
	if l == nil || err != nil {
		return finding{}, false
	}
	f := finding{usable: u, listing: l, isListed: n.service == "" || len(u.endpoints) > 0 || l.offered()[n.service]}
	switch {
	case n.form == formMember:
		f.usable, f.isListed = l.members()[n.member]
		return f, len(f.v4)+len(f.v6) > 0 || (l.known.Members.IsComplete() && !l.known.IsCutOff())
	case n.form == formHost && d.isHost(l, n.host):
		f.usable = recordsOfHost(n.host)
	case n.form == formHost:
		return f, l.known.Members.IsComplete()
	}
	return f, true
}

func (d *directory) recordsOf(service string) (usable, error) {
	set, err := describe.ResolveNow(d.node, service)
	if set.Len() == 0 {
		return usable{}, err
	}
	cached, ok := d.records.Load(service)
	if !ok || cached.(serviceRecords).set != set {
		cached = serviceRecords{set, recordsOf(set.All())}
		d.records.Store(service, cached)
	}
	return cached.(serviceRecords).usable, nil
}

// isHost reports whether an active member offers a service at an IP, or a stale endpoint is there.
func (d *directory) isHost(l *listing, ip netip.Addr) bool {
	hosts := l.hosts()
	return hosts.active[ip] || slices.ContainsFunc(hosts.absent[ip], func(service string) bool {
		u, _ := d.recordsOf(service)
		return slices.Contains(u.v4, ip) || slices.Contains(u.v6, ip)
	})
}

// usable has the distinct endpoints of a service and their IPs, or the IPs of a member's name, in
// random order.
type usable struct {
	endpoints []netip.AddrPort
	v4, v6    []netip.Addr
	isStale   bool // some belong to members that are down
}

// follow returns when the context ends or the node is closed.
func (d *directory) follow(ctx context.Context) {
	for range d.node.Watch(ctx) {
		d.isFresh.Store(false)
		d.records.Clear()
	}
}

// awaitCluster returns when the node knows the members of its cluster, or when the context ends.
func (d *directory) awaitCluster(ctx context.Context) {
	for l := d.current(); l == nil || !l.known.Members.IsComplete(); l = d.current() {
		if chans.Sleep(ctx, clusterPoll) != nil {
			return
		}
	}
}

// current returns the listing, or nil if the node has no member list.
func (d *directory) current() *listing {
	d.mu.Lock()
	defer d.mu.Unlock()
	hasChanged := !d.isFresh.Swap(true)
	known := d.node.Status() // It is read first, so that the members are at least as recent.
	if known.Members.Extent == status.Absent {
		d.listing = nil
		return nil
	}
	if hasChanged || d.listing == nil || d.listing.known != known {
		d.listing = newListing(slices.Collect(d.node.Members()), d.latest, known)
		d.latest = d.listing
	}
	return d.listing
}

func shuffled[T any](all []T) []T {
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// draw returns up to count items of a shuffled list, in a new random order. Its time does not grow
// with the list.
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
