package resolver

import (
	"net/netip"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
)

// A listing caches the endpoints of all services for one member list and one assessment of which
// members can serve.
type listing struct {
	number    uint64 // The listings of a node are numbered from 1.
	index     *serviceIndex
	judgement catalog.Judgement
	sets      sync.Map // It maps the name of a service to a func() Set.
}

// renewListing returns previous if it is still current, and otherwise a new listing for index.
// previous may be nil.
func renewListing(previous *listing, index *serviceIndex, evidence *catalog.Evidence, now time.Time) *listing {
	judgement := index.census().Judge(evidence, now)
	if previous == nil {
		return &listing{number: 1, index: index, judgement: judgement}
	}
	if previous.index.view == index.view && judgement.Equal(previous.judgement) {
		return previous
	}
	return &listing{number: previous.number + 1, index: index, judgement: judgement}
}

// endpointsOf returns the endpoints of a service. They are chosen once, however many callers ask at
// the same time.
func (l *listing) endpointsOf(name string) Set {
	choice, ok := l.sets.Load(name)
	if !ok {
		offers := l.index.offersOf(name)
		if offers == nil {
			return Set{}
		}
		choice, _ = l.sets.LoadOrStore(name, sync.OnceValue(func() Set { return l.choose(name, offers) }))
	}
	return choice.(func() Set)()
}

func (l *listing) choose(name string, offers *offers) Set {
	fence := l.index.fence(name, l.judgement)
	healthy := withoutFenced(offers.healthy(), fence)
	members := make([]catalog.Member, len(healthy))
	for i, e := range healthy {
		members[i] = Facts(*e.Member)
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
			fence = fence.WithStale(e.Member.Addr(), e.Token)
		}
	}
	return newSet(withoutFenced(endpoints, fence), troubled, offers.members)
}
