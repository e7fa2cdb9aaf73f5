package resolver

import (
	"slices"
	"sort"

	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
)

// This file chooses the endpoints of a set for a key.

// ForKey returns what convert makes of up to count endpoints for a key, in the order that
// selkie.EndpointSet.ForKey describes.
func (s Set) ForKey[E any](key string, count int, convert func(*Endpoint) E) []E {
	if s.shared == nil || count < 1 {
		return nil
	}
	owners := s.shared.owners()
	count = min(count, len(s.shared.endpoints))
	best := owners.table.Search(make([]rendezvous.Candidate, 0, rendezvous.FewOwners), key, count)
	ranked := make([][]Endpoint, len(best))
	for i, c := range best { // Each of the other members takes at least one place.
		ranked[i] = owners.claims[c.Position()].bestInstances(key, count-len(best)+1)
	}
	chosen := make([]E, 0, count)
	for round := range count {
		before := len(chosen)
		for _, instances := range ranked {
			if round < len(instances) && len(chosen) < count {
				chosen = append(chosen, convert(&instances[round]))
			}
		}
		if len(chosen) == before {
			break
		}
	}
	return chosen
}

// bestInstances returns up to count of a member's endpoints, best first by their rendezvous hash
// score for key. Of two with the same score, the one with the lower address is better.
func (c *claim) bestInstances(key string, count int) []Endpoint {
	if len(c.instances) == 1 {
		return c.instances
	}
	type draw struct {
		score    uint64
		instance int
	}
	hash := rendezvous.HashKey(key)
	draws := make([]draw, 0, min(count, len(c.instances))+1)
	for i, number := range c.instanceNumbers {
		score := rendezvous.Draw(hash, number)
		if len(draws) == count && score <= draws[count-1].score {
			continue
		}
		place := sort.Search(len(draws), func(at int) bool { return draws[at].score < score })
		draws = slices.Insert(draws, place, draw{score, i})
		draws = draws[:min(len(draws), count)]
	}
	best := make([]Endpoint, len(draws))
	for i, d := range draws {
		best[i] = c.instances[d.instance]
	}
	return best
}

// instanceNumbers returns what is hashed with a key for each endpoint of a member. One at the
// member's own IP counts by its port alone, so the ranking stays the same if that IP changes.
func instanceNumbers(instances []Endpoint) []uint64 {
	numbers := make([]uint64, len(instances))
	for i, e := range instances {
		numbers[i] = uint64(e.Addr.Port())
		if e.Addr.Addr() != e.Member.Addr().Addr() {
			numbers[i] = rendezvous.HashKey(e.Addr.String())
		}
	}
	return numbers
}

// endpointOwners is the rendezvous hash table of the members behind a set of endpoints.
type endpointOwners struct {
	claims []claim // The claims are sorted by address, and the table refers to their positions.
	table  rendezvous.Table
}

// A claim has the inputs of the hash that decides which keys a member owns.
type claim struct {
	member    *view.Member
	instances []Endpoint
	number    uint64
	zone      string
	weight    int

	instanceNumbers []uint64 // It is nil if there is only one instance.
}

// newEndpointOwners gives each member the same hash inputs as in [Resolver.Owners], so that callers
// and servers agree.
func newEndpointOwners(endpoints []Endpoint, offering []*view.Member) *endpointOwners {
	o, places := &endpointOwners{claims: make([]claim, 0, len(endpoints))}, make(map[*view.Member]int, len(endpoints))
	for i, e := range endpoints {
		if at, isKnown := places[e.Member]; isKnown {
			o.claims[at].instances = append(o.claims[at].instances, e)
			continue
		}
		places[e.Member] = len(o.claims)
		o.claims = append(o.claims, claim{member: e.Member, instances: endpoints[i : i+1 : i+1]})
		if !e.Member.State.Active() {
			offering = append(offering, e.Member)
		}
	}
	roles := findNamesakes(offering)
	for i := range o.claims {
		c := &o.claims[i]
		c.number = serviceNumber(c.member, roles[c.member])
		if len(c.instances) > 1 {
			c.instanceNumbers = instanceNumbers(c.instances)
		}
		c.zone, _ = c.member.Tag("zone")
		if roles[c.member] != ownsNothing {
			c.weight = c.member.Metadata.Weight()
		}
	}
	slices.SortFunc(o.claims, func(a, b claim) int { return a.member.ID.Addr().Compare(b.member.ID.Addr()) })
	pages := make([]rendezvous.Page, (len(o.claims)+view.PageSize-1)/view.PageSize)
	for i, c := range o.claims {
		if c.weight > 0 {
			pages[i/view.PageSize].Add(i%view.PageSize, c.number, c.zone, c.weight)
		}
	}
	o.table = rendezvous.NewTable(pages, view.PageSize)
	return o
}
