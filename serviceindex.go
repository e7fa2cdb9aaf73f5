package selkie

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// A serviceCache caches the service index of the most recently queried view. It is safe for concurrent use.
type serviceCache struct{ latest atomic.Pointer[serviceIndex] }

// of returns the index of a view. It reads only the pages that the latest index does not have.
func (c *serviceCache) of(v *view) *serviceIndex {
	latest := c.latest.Load()
	if latest == nil {
		latest = &serviceIndex{view: new(view)}
	} else if latest.view == v {
		return latest
	}
	x := newServiceIndex(v, mapPages(v, latest.view, latest.pages, offersOfPage))
	c.latest.Store(x)
	return x
}

// A serviceIndex has the offers of the members of a view that are not drained. It never changes.
type serviceIndex struct {
	view    *view
	pages   [][]pageOffers     // There is one element for each page of the view.
	byName  map[string]*offers // The keys are NAME and each LABEL.NAME.
	census  func() catalog.Census
	holders func() map[string][]catalog.Member
}

// pageOffers are the offers of one service in one page.
type pageOffers struct {
	name    string
	members []*Member  // The active members that offer the service.
	healthy []Endpoint // The endpoints without a failure, whether or not their members are active.

	indexOnce sync.Once
	index     rendezvous.Page // The cached index is valid only if no member shares its name.
}

// offers combines the offers of one service from all pages. Its functions compute their results once.
type offers struct {
	parts   []*pageOffers
	places  []int // The number of each part's page in the view.
	healthy func() []Endpoint
	usable  func() []Endpoint
	owners  func() *ownerIndex
}

func offersOfPage(page []Member) (all []pageOffers) {
	places := make(map[string]int)
	for i := range page {
		m := &page[i]
		if !strings.Contains(string(m.metadata), servicetag.CommonPrefix) { // This is much faster than decoding the tags.
			continue
		}
		if _, isDrained := m.Drained(); isDrained {
			continue
		}
		for name, s := range m.selectable() {
			at, ok := places[name]
			if !ok {
				at = len(all)
				places[name] = len(all)
				all = append(all, pageOffers{name: name})
			}
			o := &all[at]
			if m.State.Active() && (len(o.members) == 0 || o.members[len(o.members)-1] != m) { // A member may have several instances.
				o.members = append(o.members, m)
			}
			if s.Failure == "" {
				o.healthy = append(o.healthy, Endpoint{Addr: s.Addr, Labels: s.Labels, member: m, token: s.Token})
			}
		}
	}
	return all
}

func newServiceIndex(v *view, pages [][]pageOffers) *serviceIndex {
	x := &serviceIndex{view: v, pages: pages, byName: make(map[string]*offers), census: sync.OnceValue(v.census)}
	x.holders = sync.OnceValue(v.holders)
	for at, page := range pages {
		for i := range page {
			o := x.byName[page[i].name]
			if o == nil {
				o = new(offers)
				o.healthy = sync.OnceValue(o.sortHealthy)
				o.usable = sync.OnceValue(o.findUsable)
				o.owners = sync.OnceValue(func() *ownerIndex { return o.indexByName(v) })
				x.byName[page[i].name] = o
			}
			o.parts = append(o.parts, &page[i])
			o.places = append(o.places, at)
		}
	}
	return x
}

func (x *serviceIndex) endpoints(name string) []Endpoint { return slices.Clone(x.usable(name)) }

// usable returns the usable offers that the service's fence admits. The caller must not change them.
func (x *serviceIndex) usable(name string) []Endpoint {
	o := x.byName[name]
	if o == nil {
		return nil
	}
	return withoutFenced(o.usable(), x.presentFence(name))
}

func (x *serviceIndex) owners(name, key string, count int) []Member {
	return x.ownerIndex(name).owners(key, count)
}

// ownerIndex returns the index of the members that offer a service, or nil if there are none.
func (x *serviceIndex) ownerIndex(name string) *ownerIndex {
	if o := x.byName[name]; o != nil {
		return o.owners()
	}
	return nil
}

func (o *offers) members() (all []*Member) {
	for _, part := range o.parts {
		all = append(all, part.members...)
	}
	return all
}

func (o *offers) findUsable() (usable []Endpoint) {
	for _, e := range o.healthy() {
		if e.member.State.Active() && !e.member.Gone() {
			usable = append(usable, e)
		}
	}
	return usable
}

// sortHealthy returns the endpoints sorted by their own and then their members' addresses.
func (o *offers) sortHealthy() []Endpoint {
	count := 0
	for _, part := range o.parts {
		count += len(part.healthy)
	}
	all := make([]Endpoint, 0, count)
	for _, part := range o.parts {
		all = append(all, part.healthy...)
	}
	slices.SortFunc(all, func(a, b Endpoint) int {
		if order := a.Addr.Compare(b.Addr); order != 0 {
			return order
		}
		return a.member.ID.Addr().Compare(b.member.ID.Addr())
	})
	return all
}

// indexByName builds the service's owner index, hashing each member by its name if that is unique, and otherwise by
// its address. It reuses the cached index of each page in which no member has a duplicate name.
func (o *offers) indexByName(v *view) *ownerIndex {
	namesakes, pages := findNamesakes(o.members()), make([]rendezvous.Page, len(v.pages))
	for i, part := range o.parts {
		at := o.places[i]
		if slices.ContainsFunc(part.members, func(m *Member) bool { return namesakes[m] != ownsByName }) {
			pages[at] = part.indexByName(v.pages[at], namesakes)
			continue
		}
		part.indexOnce.Do(func() { part.index = part.indexByName(v.pages[at], nil) })
		pages[at] = part.index
	}
	return newOwnerIndex(v, pages)
}

func (p *pageOffers) indexByName(page []Member, namesakes map[*Member]namesakeRole) rendezvous.Page {
	includes := func(m *Member) bool { return namesakes[m] != ownsNothing && slices.Contains(p.members, m) }
	return indexPage(page, includes, func(m *Member) uint64 { return serviceNumber(m, namesakes[m]) })
}

// serviceNumber returns the value that is hashed with a key: a unique name, or else the address.
func serviceNumber(m *Member, role namesakeRole) uint64 {
	if name := m.Name(); name != "" && role == ownsByName {
		return rendezvous.HashKey(name)
	}
	return addressNumber(m)
}

// A namesakeRole says which keys of a service a member owns if another one has the same name.
type namesakeRole uint8

const (
	ownsByName    namesakeRole = iota // The member owns keys as if its name were unique.
	ownsByAddress                     // Another owner has the same name, so the address counts.
	ownsNothing                       // A younger member with the same name has replaced this one.
)

// findNamesakes returns the roles of the members that cannot be hashed by name because another member shares that name.
func findNamesakes(members []*Member) map[*Member]namesakeRole {
	first, groups := make(map[string]*Member, len(members)), make(map[*Member][]*Member)
	for _, m := range members {
		if name := m.Name(); first[name] != nil {
			groups[first[name]] = append(groups[first[name]], m)
		} else if name != "" {
			first[name] = m
		}
	}
	roles := make(map[*Member]namesakeRole)
	for m, others := range groups {
		assignRoles(roles, append(others, m))
	}
	return roles
}

// assignRoles adds the roles of some members that have the same name.
func assignRoles(roles map[*Member]namesakeRole, group []*Member) {
	var youngest uint64 // the highest generation that is alive
	for _, m := range group {
		if m.State == Alive {
			youngest = max(youngest, m.ID.Generation())
		}
	}
	var owners []*Member
	for _, m := range group {
		// A rescheduled pod can rejoin before its predecessor is declared down. The overlap must not move other members' keys.
		if m.State == Suspect && m.ID.Generation() < youngest {
			roles[m] = ownsNothing
		} else {
			owners = append(owners, m)
		}
	}
	if len(owners) > 1 {
		for _, m := range owners {
			roles[m] = ownsByAddress
		}
	}
}
