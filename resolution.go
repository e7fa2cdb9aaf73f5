package selkie

import (
	"context"
	"fmt"
	"iter"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/joining"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pinger"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// This file selects endpoints by applying the rules of package catalog to the node's member list and ping results.
// The work runs on the callers' goroutines, not on the event loop.

// reportTime is how long the event loop's report on the member list's completeness is cached while the view is unchanged.
const reportTime = 100 * time.Millisecond

// A resolutionCache has the latest resolution. Any goroutine may use it.
type resolutionCache struct {
	latest   atomic.Pointer[resolution]
	renewing sync.Mutex
	// version counts the changes to the ping results and to whether the node knows its cluster.
	// changed wakes the goroutines that wait for a change.
	version atomic.Uint64
	changed loop.Notifier
}

// invalidate records such a change.
func (c *resolutionCache) invalidate() {
	c.version.Add(1)
	c.changed.Notify()
}

// A resolution has the endpoints of all services at one moment. It never changes.
type resolution struct {
	asked   time.Time
	report  insight.Report
	version uint64 // The version of the pinger's evidence that was used.
	*listing
}

// A listing caches the endpoints of all services for one member list and one assessment of which members can serve.
type listing struct {
	index     *serviceIndex
	judgement catalog.Judgement
	sets      sync.Map // It maps the name of a service to a func() EndpointSet.
}

// awaitResolution returns the current resolution, once the node has joined or can already resolve
// the given name.
func (n *Node) awaitResolution(ctx context.Context, name string) (*resolution, error) {
	for {
		r, uninformed := n.resolution()
		if uninformed == nil && r.report.Knowledge == insight.Copying {
			_, uninformed = r.resolve(name)
		}
		switch {
		case n.isClosed():
			return nil, ErrClosed
		case uninformed == nil:
			return r, nil
		case ctx.Err() != nil:
			return nil, fmt.Errorf("%w: %w", uninformed, context.Cause(ctx))
		}
		// The next round notices that the context has ended or the node is closed.
		_ = n.loop.Await(ctx, func() bool { return n.knowsMoreThan(r) })
	}
}

// knowsMoreThan reports whether a new resolution may answer a name that r could not. r is nil if
// the node had no member list. It runs on the event loop.
func (n *Node) knowsMoreThan(r *resolution) bool {
	if r == nil {
		return n.reportForCallers().Knowledge != insight.None
	}
	return n.members.resolved.version.Load() != r.version || n.members.view() != r.index.view
}

// resolution returns the current resolution, or why the node has no member list.
func (n *Node) resolution() (*resolution, error) {
	cache := &n.members.resolved
	isCurrent := func(r *resolution) bool {
		return r != nil && r.index.view == n.members.view() && r.version == cache.version.Load() && time.Since(r.asked) < reportTime
	}
	if r := cache.latest.Load(); isCurrent(r) {
		return r, nil
	}
	cache.renewing.Lock()
	defer cache.renewing.Unlock()
	before := cache.latest.Load()
	if isCurrent(before) {
		return before, nil
	}
	r := &resolution{report: insight.Report{Knowledge: insight.None, Why: ErrClosed}}
	var v *view
	var evidence *catalog.Evidence
	n.loop.DoIfOpen(func() {
		n.pinger.Run() // The view may have changed since the latest turn.
		r.report = n.reportForCallers()
		r.version = cache.version.Load()
		v = n.members.view()
		evidence = n.pinger.Evidence()
	})
	if r.report.Knowledge == insight.None {
		return nil, r.report.Why
	}
	if before != nil {
		r.listing = before.listing
	}
	r.asked = time.Now()
	r.listing = renewListing(r.listing, n.members.services.of(v), evidence, r.asked)
	cache.latest.Store(r)
	return r, nil
}

// An endpointsVersion has all that the answers of a resolution depend on.
type endpointsVersion struct {
	listing      *listing
	knowledge    insight.Knowledge
	knowsCluster bool
}

// endpointsVersion implements [insight.EndpointsVersion].
func (n *Node) endpointsVersion() any {
	r, err := n.resolution()
	if err != nil {
		return nil
	}
	return endpointsVersion{listing: r.listing, knowledge: r.report.Knowledge, knowsCluster: r.report.Why == nil}
}

// reportForCallers is like report, except that a node that has left still trusts its member list, because the
// application may have calls to finish. It runs on the event loop.
func (n *Node) reportForCallers() insight.Report {
	if !n.core.Self().State.Active() && n.readiness.Standing().Stage == joining.Joined {
		return insight.Report{Why: n.readiness.WhyUnjoined()}
	}
	return n.report()
}

// renewListing returns previous if it is still current, and otherwise a new listing for index. previous may be nil.
func renewListing(previous *listing, index *serviceIndex, evidence *catalog.Evidence, now time.Time) *listing {
	judgement := index.census().Judge(evidence, now)
	if previous != nil && previous.index.view == index.view && judgement.Equal(previous.judgement) {
		return previous
	}
	return &listing{index: index, judgement: judgement}
}

// resolve returns the endpoints of a service, or an error if the node cannot tell that there are none.
func (r *resolution) resolve(name string) (EndpointSet, error) {
	set := r.endpointsOf(name)
	if r.report.Why == nil || set != (EndpointSet{}) {
		return set, nil
	}
	for own := range r.index.view.self.selectable() {
		if own == name {
			return set, nil
		}
	}
	return set, fmt.Errorf("selkie: this member does not know the services of the cluster: %w", r.report.Why)
}

// endpointsOf returns the endpoints of a service. They are chosen once, however many callers ask at the same time.
func (l *listing) endpointsOf(name string) EndpointSet {
	choice, ok := l.sets.Load(name)
	if !ok {
		offers := l.index.offersOf(name)
		if offers == nil {
			return EndpointSet{}
		}
		choice, _ = l.sets.LoadOrStore(name, sync.OnceValue(func() EndpointSet { return l.choose(name, offers) }))
	}
	return choice.(func() EndpointSet)()
}

func (l *listing) choose(name string, offers *offers) EndpointSet {
	fence := l.index.fence(name, l.judgement)
	healthy := withoutFenced(offers.healthy(), fence)
	members := make([]catalog.Member, len(healthy))
	for i, e := range healthy {
		members[i] = e.member.facts()
	}
	endpoints := make([]Endpoint, 0, len(healthy))
	troubled := make(map[netip.AddrPort]catalog.Status)
	for i, status := range l.judgement.Choose(name, members) {
		if status.IsEndpoint() {
			e := healthy[i]
			e.Stale = status == catalog.Stale
			endpoints = append(endpoints, e)
		}
		if status.Trouble() != "" {
			troubled[members[i].Addr] = status
		}
	}
	for _, e := range endpoints {
		if e.Stale {
			fence = fence.WithStale(e.member.Addr(), e.token)
		}
	}
	return newEndpointSet(withoutFenced(endpoints, fence), troubled, offers.members)
}

// troubleOf says why the set avoids a member's healthy instances, or uses them despite missed pings. Otherwise it returns "".
func (s EndpointSet) troubleOf(member netip.AddrPort) string {
	if s.shared == nil {
		return ""
	}
	return s.shared.troubled[member].Trouble()
}

// census returns the absent members whose servers may still run.
func (v *view) census() catalog.Census {
	var absent []Member
	for m := range v.all() {
		if m.fellSilent() || !m.leftForRestart().IsZero() {
			absent = append(absent, m)
		}
	}
	successors := v.moves(absent)
	census := make(catalog.Census, len(absent))
	for _, m := range absent {
		if _, hasMoved := successors[m.Addr()]; !hasMoved {
			census[m.Addr()] = m.facts()
		}
	}
	return census
}

// facts converts a member to the input of the endpoint selection rules in package catalog.
func (m Member) facts() catalog.Member {
	return catalog.Member{
		Addr: m.Addr(), State: m.State, Since: m.Since, Self: m.Self, IsGone: m.Gone(),
		IsAccused:      m.State == Suspect && m.Cause != nil && m.Cause.Confirmed > 0,
		LeftForRestart: m.leftForRestart(),
	}
}

// fellSilent reports whether this node has seen a member go down, without proof that its process is gone.
func (m Member) fellSilent() bool {
	if m.State != Down || m.Cause == nil || m.Gone() {
		return false
	}
	// After an absence, the node may only have been told that the member went down meanwhile.
	isHearsay := m.Cause.Gossiped && m.Cause.Accuser == (swim.ID{})
	return !isHearsay
}

// leftForRestart returns when the member's agent ended with the intention to come back, or zero.
func (m Member) leftForRestart() time.Time {
	if m.State.Active() && !m.Gone() {
		return time.Time{}
	}
	value, ok := m.Tag(servicetag.Restarting)
	if !ok {
		return time.Time{}
	}
	return servicetag.RestartedAt(value, m.Since, m.Cause != nil)
}

// A pingDirectory is the [pinger.Directory] of a node. It reads the latest view, and the loop calls it.
type pingDirectory struct {
	members *members
	core    loop.Records
}

func (d pingDirectory) index() *serviceIndex { return d.members.services.of(d.members.view()) }

// hasServices does not use the index, which would keep an old view in the memory of a node without services.
func (d pingDirectory) hasServices() bool {
	for m := range d.members.view().all() {
		if m.mayOffer() {
			return true
		}
	}
	return false
}

// Status implements [pinger.Directory].
func (d pingDirectory) Status(at swim.Addr) pinger.Status {
	m, isListed := d.members.view().find(at)
	switch {
	case !isListed || m.Self || m.Gone():
		return pinger.Absent
	case m.metadata == "" && m.State.Active() && !d.core.Reached(m.ID): // Another member may have made the address up.
		return pinger.Absent
	case m.State == Alive:
		return pinger.Alive
	case m.State == Suspect:
		return pinger.Suspect
	}
	if _, mayServe := d.index().census()[m.Addr()]; mayServe && m.fellSilent() {
		return pinger.Down
	}
	return pinger.Absent
}

// Services implements [pinger.Directory].
func (d pingDirectory) Services(at swim.Addr) iter.Seq[string] {
	return func(yield func(string) bool) {
		m, _ := d.members.view().find(at)
		for name := range m.selectable() {
			if !yield(name) {
				return
			}
		}
	}
}

// Witnesses implements [pinger.Directory]. If the node itself is an endpoint, then the answer of any member counts.
func (d pingDirectory) Witnesses(service string) iter.Seq[swim.Addr] {
	return func(yield func(swim.Addr) bool) {
		index := d.index()
		hasSelf := false
		for _, e := range index.usable(service) {
			if e.member.Self {
				hasSelf = true
			} else if !yield(e.member.ID.Addr()) {
				return
			}
		}
		if !hasSelf {
			return
		}
		for m := range index.view.all() {
			if d.Status(m.ID.Addr()) == pinger.Alive && !yield(m.ID.Addr()) {
				return
			}
		}
	}
}
