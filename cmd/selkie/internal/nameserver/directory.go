package nameserver

import (
	"context"
	"iter"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/insight"
)

// A Node is what a server needs of a [selkie.Node].
type Node interface {
	Members() iter.Seq[selkie.Member]
	Watch(ctx context.Context) iter.Seq[selkie.Event]
	Resolve(ctx context.Context, name string) (selkie.EndpointSet, error)
	Report() insight.Report
}

// Of returns a node in the form that a server needs.
func Of(node *selkie.Node) Node { return reportingNode{node} }

type reportingNode struct{ *selkie.Node }

// Report implements [Node].
func (n reportingNode) Report() insight.Report { return insight.Of(n.Node) }

// reportFor is how long the result of [Node.Report] is used. Asking takes the time of the protocol.
const reportFor = 100 * time.Millisecond

// A directory has the services and members of a node in the form that answers need. It reads them again for the first question
// after an event, and when the node's pings may have changed them.
type directory struct {
	node    Node
	isFresh atomic.Bool

	mu      sync.Mutex
	members []selkie.Member
	sets    map[string]selkie.EndpointSet // of the services of these members that the node can answer for
	names   []string                      // of all their services
	ports   portHistory                   // of the latest listing
	listing *listing                      // nil while the node has no member list
	asked   time.Time                     // for a report
}

// A listing has the services and members at one moment. It never changes.
type listing struct {
	services map[string]usable   // has every service that a listed member offers, even one that is gone
	members  map[string]usable   // by name
	hosts    map[netip.Addr]bool // where an active member offers a service, usable or not, or a stale endpoint is
	ports    portHistory
	self     netip.Addr // the address of this member
	// isPartial says that the node has not found its cluster, so that it knows only its own services.
	isPartial bool
	// isCutOff says that the node cannot talk to the others, so that it would not learn of a new member.
	isCutOff bool
	// whyStale explains the stale endpoints, if there are any.
	whyStale string
}

// lookup returns the records of a name, and false if it is that of a service or a member that is not listed.
func (l *listing) lookup(n name) (u usable, isListed bool) {
	if n.form == formMember {
		u, isListed = l.members[n.member]
		return u, isListed
	}
	u, isListed = l.services[n.service]
	return u, isListed || n.service == ""
}

// mayLack reports whether a name has no records only because the node does not know its cluster.
func (l *listing) mayLack(n name) bool {
	u, isListed := l.lookup(n)
	if n.form == formMember {
		return (l.isPartial || l.isCutOff) && len(u.v4)+len(u.v6) == 0
	}
	return l.isPartial && (!isListed || n.form == formHost && !l.hosts[n.host])
}

// usable has the distinct endpoints of a service and their IPs, or the IPs of a member's name, in random order.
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
	if d.asked = time.Now(); report.Knowledge == insight.None {
		d.listing = nil
		return nil
	}
	isPartial := report.Knowledge == insight.Partial
	isCutOff := report.Knowledge == insight.CutOff
	hasChanged = hasChanged || d.listing == nil || d.listing.isPartial != isPartial || d.listing.isCutOff != isCutOff
	if hasChanged {
		d.members = slices.Collect(d.node.Members())
		d.names = serviceNames(d.members)
	}
	sets, areAllKnown := d.resolveAll()
	if hasChanged || !maps.Equal(sets, d.sets) {
		d.sets = sets
		d.listing = d.list(isPartial || !areAllKnown)
		d.listing.isCutOff = isCutOff
		d.ports = d.listing.ports
	}
	return d.listing
}

func serviceNames(members []selkie.Member) []string {
	names := make(map[string]bool)
	for _, m := range members {
		for s := range m.Services() {
			names[s.Name] = true
		}
	}
	return slices.Collect(maps.Keys(names))
}

// resolveAll returns the endpoints of the services that the node can answer for.
func (d *directory) resolveAll() (sets map[string]selkie.EndpointSet, areAllKnown bool) {
	sets = make(map[string]selkie.EndpointSet, len(d.names))
	for _, name := range d.names {
		set, err := describe.ResolveNow(d.node, name)
		if err == nil {
			sets[name] = set
		}
	}
	return sets, len(sets) == len(d.names)
}

// list turns the members and the endpoints into records.
func (d *directory) list(isPartial bool) *listing {
	l := &listing{services: make(map[string]usable), hosts: make(map[netip.Addr]bool), ports: make(portHistory), isPartial: isPartial}
	l.members = memberRecords(d.members)
	for _, m := range d.members {
		if m.Self {
			l.self = m.Addr().Addr()
		}
		for s := range m.Services() {
			l.ports.add(s.Name, s.Addr, d.ports)
			if m.State.Active() {
				l.hosts[s.Addr.Addr()] = true
			}
		}
	}
	var stale []string
	for name, set := range d.sets {
		endpoints := set.All()
		for _, e := range endpoints { // They may be newer than the members.
			l.ports.add(name, e.Addr, d.ports)
			l.hosts[e.Addr.Addr()] = true
		}
		l.services[name] = recordsOf(endpoints)
		if l.services[name].isStale {
			stale = append(stale, name)
		}
	}
	if len(stale) > 0 {
		l.whyStale = describe.ExplainStale(stale)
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
