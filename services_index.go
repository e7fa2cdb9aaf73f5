package selkie

import (
	"slices"
	"sync"
	"sync/atomic"
)

// A serviceCache has the index of the view that was last asked for. Any goroutine may call it.
type serviceCache struct{ latest atomic.Pointer[serviceIndex] }

func (c *serviceCache) of(v *view) *serviceIndex {
	x := c.latest.Load()
	if x == nil || x.view != v {
		x = newServiceIndex(v)
		c.latest.Store(x)
	}
	return x
}

// A serviceIndex has the offers of the active members of a view that are not drained. It never changes.
type serviceIndex struct {
	view   *view
	byName map[string]*offers
}

// offers are those of one service.
type offers struct {
	members []*Member // in the view
	usable  func() []Endpoint
	owners  func() *ownerIndex
}

func newServiceIndex(v *view) *serviceIndex {
	x := &serviceIndex{view: v, byName: make(map[string]*offers)}
	for _, page := range v.pages {
		for i := range page {
			m := &page[i]
			if _, isDrained := m.Drained(); isDrained || !m.State.Active() {
				continue
			}
			for s := range m.Services() {
				x.add(s.Name, m)
			}
		}
	}
	return x
}

func (x *serviceIndex) add(name string, m *Member) {
	o := x.byName[name]
	if o == nil {
		o = new(offers)
		o.usable = sync.OnceValue(func() []Endpoint { return usableOf(name, o.members) })
		o.owners = sync.OnceValue(func() *ownerIndex { return indexByName(x.view, o.members) })
		x.byName[name] = o
	}
	o.members = append(o.members, m)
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

// usableOf returns the endpoints of a service among some members that offer it.
func usableOf(name string, members []*Member) (usable []Endpoint) {
	for _, m := range members {
		for s := range m.Services() {
			if s.Name == name && m.Usable(s) {
				usable = append(usable, Endpoint{*m, s.Addr})
			}
		}
	}
	slices.SortStableFunc(usable, func(a, b Endpoint) int { return a.Addr.Compare(b.Addr) })
	return usable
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
			return hashKey(name)
		}
		return addressNumber(m)
	}
	pages := make([]indexedPage, len(v.pages))
	for i, page := range v.pages {
		pages[i] = indexPage(page, func(m *Member) bool { return included[m] }, numberOf)
	}
	return newOwnerIndex(v, pages)
}
