package selkie

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/node/rendezvous"
)

// A serviceCache has the index of the view that was last asked for. Any goroutine may call it.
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

// A serviceIndex has the offers of the active members of a view that are not drained. It never changes.
type serviceIndex struct {
	view   *view
	pages  [][]pageOffers // one for each of the view
	byName map[string]*offers
}

// pageOffers are the offers of one service in one page.
type pageOffers struct {
	name    string
	members []*Member // in the page
	usable  []Endpoint
}

// offers are those of one service.
type offers struct {
	parts  []*pageOffers
	usable func() []Endpoint
	owners func() *ownerIndex
}

func offersOfPage(page []Member) (all []pageOffers) {
	places := make(map[string]int)
	for i := range page {
		m := &page[i]
		if _, isDrained := m.Drained(); isDrained || !m.State.Active() {
			continue
		}
		for s := range m.Services() {
			at, ok := places[s.Name]
			if !ok {
				at, places[s.Name], all = len(all), len(all), append(all, pageOffers{name: s.Name})
			}
			o := &all[at]
			if o.members = append(o.members, m); m.Usable(s) {
				o.usable = append(o.usable, Endpoint{s.Addr, m})
			}
		}
	}
	return all
}

func newServiceIndex(v *view, pages [][]pageOffers) *serviceIndex {
	x := &serviceIndex{view: v, pages: pages, byName: make(map[string]*offers)}
	for _, page := range pages {
		for i := range page {
			o := x.byName[page[i].name]
			if o == nil {
				o = new(offers)
				o.usable = sync.OnceValue(o.sortUsable)
				o.owners = sync.OnceValue(func() *ownerIndex { return indexByName(v, o.members()) })
				x.byName[page[i].name] = o
			}
			o.parts = append(o.parts, &page[i])
		}
	}
	return x
}

func (x *serviceIndex) endpoints(name string) []Endpoint {
	if o := x.byName[name]; o != nil {
		return slices.Clone(o.usable())
	}
	return nil
}

func (x *serviceIndex) owners(name, key string, count int) []Member {
	if o := x.byName[name]; o != nil {
		return o.owners().owners(key, count)
	}
	return nil
}

func (o *offers) members() (all []*Member) {
	for _, part := range o.parts {
		all = append(all, part.members...)
	}
	return all
}

// sortUsable returns the endpoints by address, and equal ones by that of their members.
func (o *offers) sortUsable() []Endpoint {
	parts := make([][]Endpoint, len(o.parts))
	for i, part := range o.parts {
		parts[i] = part.usable
	}
	all := slices.Concat(parts...)
	slices.SortFunc(all, func(a, b Endpoint) int {
		if order := a.Addr.Compare(b.Addr); order != 0 {
			return order
		}
		return a.member.ID.Addr().Compare(b.member.ID.Addr())
	})
	return all
}

// indexByName returns the index of some members of a view, in which a unique name takes the place of the address.
func indexByName(v *view, members []*Member) *ownerIndex {
	youngest := make(map[string]uint64) // the highest generation that is alive
	for _, m := range members {
		if m.State == Alive {
			youngest[m.Name()] = max(youngest[m.Name()], m.ID.Generation())
		}
	}
	included, namesakes := make(map[*Member]bool), make(map[string]int)
	for _, m := range members {
		// A pod that has moved is back before its predecessor is down. That must not move the keys of all others.
		if isReplaced := m.Name() != "" && m.State == Suspect && m.ID.Generation() < youngest[m.Name()]; !isReplaced {
			included[m] = true
			namesakes[m.Name()]++
		}
	}
	numberOf := func(m *Member) uint64 {
		if name := m.Name(); name != "" && namesakes[name] == 1 {
			return rendezvous.HashKey(name)
		}
		return addressNumber(m)
	}
	pages := make([]rendezvous.Page, len(v.pages))
	for i, page := range v.pages {
		pages[i] = indexPage(page, func(m *Member) bool { return included[m] }, numberOf)
	}
	return newOwnerIndex(v, pages)
}
