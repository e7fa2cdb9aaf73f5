package resolver

import (
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/view"
)

// An Endpoint is where one member offers a service. The root package converts it to
// selkie.Endpoint.
type Endpoint struct {
	Addr   netip.AddrPort
	Stale  bool
	Labels string
	Member *view.Member // The pointer into a view keeps a list of endpoints cheap to copy.
	Token  uint64
}

// A Set has the endpoints of a service at one moment. It never changes. The zero value is empty.
type Set struct {
	shared *endpointList // The list is nil in an empty set.
}

type endpointList struct {
	endpoints []Endpoint
	troubled  map[netip.AddrPort]catalog.Status // The members that are silent or accused, by address.
	members   func() int                        // It counts the distinct members of the endpoints.
	owners    func() *endpointOwners
}

// newSet takes endpoints that are sorted by address. offering returns the active members
// that offer the service.
func newSet(endpoints []Endpoint, troubled map[netip.AddrPort]catalog.Status, offering func() []*view.Member) Set {
	if len(endpoints) == 0 {
		return Set{}
	}
	return Set{&endpointList{
		endpoints: endpoints,
		troubled:  troubled,
		members:   sync.OnceValue(func() int { return countMembers(endpoints) }),
		owners:    sync.OnceValue(func() *endpointOwners { return newEndpointOwners(endpoints, offering()) }),
	}}
}

func countMembers(endpoints []Endpoint) int {
	members := make(map[*view.Member]bool, len(endpoints))
	for _, e := range endpoints {
		members[e.Member] = true
	}
	return len(members)
}

func (s Set) list() []Endpoint {
	if s.shared == nil {
		return nil
	}
	return s.shared.endpoints
}

// Len returns the number of endpoints.
func (s Set) Len() int { return len(s.list()) }

// All returns what convert makes of the endpoints, sorted by address. It is nil for an empty set.
func (s Set) All[E any](convert func(*Endpoint) E) []E {
	if s.shared == nil {
		return nil
	}
	all := make([]E, len(s.shared.endpoints))
	for i := range all {
		all[i] = convert(&s.shared.endpoints[i])
	}
	return all
}

// Pick returns what convert makes of up to count different endpoints at random. No member appears
// twice until every member has appeared once.
func (s Set) Pick[E any](count int, convert func(*Endpoint) E) []E {
	all := s.list()
	count = min(count, len(all))
	if count < 1 {
		return nil
	}
	members := min(count, s.shared.members())
	picked := make([]*Endpoint, 0, fewEndpoints)
	var spare []*Endpoint
	for e := range shuffled(all) {
		if len(picked) >= members && len(picked)+len(spare) >= count {
			break
		}
		if slices.ContainsFunc(picked, func(p *Endpoint) bool { return p.Member == e.Member }) {
			spare = append(spare, e)
		} else {
			picked = append(picked, e)
		}
	}
	converted := make([]E, count)
	for i, e := range append(picked, spare[:count-len(picked)]...) {
		converted[i] = convert(e)
	}
	return converted
}

// fewEndpoints is how many endpoints Pick can keep on the stack.
const fewEndpoints = 8

// Trouble says why the set avoids a member's healthy instances, or uses them despite missed pings.
// Otherwise it returns "".
func (s Set) Trouble(member netip.AddrPort) string {
	if s.shared == nil {
		return ""
	}
	return s.shared.troubled[member].Trouble()
}

// shuffled yields the endpoints in random order. It shuffles lazily and stores only the swapped
// positions, so taking the first few is cheap.
func shuffled(all []Endpoint) iter.Seq[*Endpoint] {
	return func(yield func(*Endpoint) bool) {
		swapped := make(map[int]int)
		at := func(place int) int {
			if i, ok := swapped[place]; ok {
				return i
			}
			return place
		}
		for i := range all {
			drawn := i + rand.IntN(len(all)-i)
			if !yield(&all[at(drawn)]) {
				return
			}
			swapped[drawn] = at(i)
		}
	}
}

// equal reports whether two sets have the same endpoints, and map every key to the same ones.
func (s Set) equal(other Set) bool {
	if s.shared == nil || other.shared == nil || s == other {
		return s == other
	}
	isSame := func(a, b Endpoint) bool {
		return a.Addr == b.Addr && a.Stale == b.Stale && a.Labels == b.Labels && a.Member.ID == b.Member.ID
	}
	return slices.EqualFunc(s.shared.endpoints, other.shared.endpoints, isSame) &&
		slices.EqualFunc(s.shared.owners().claims, other.shared.owners().claims, func(a, b claim) bool {
			return a.number == b.number && a.zone == b.zone && a.weight == b.weight
		})
}
