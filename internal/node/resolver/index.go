package resolver

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/ownership"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
)

// A serviceCache caches the service index of the most recently queried view. It is safe for
// concurrent use.
type serviceCache struct {
	latest      atomic.Pointer[serviceIndex]
	usesSockets bool // This is [Config.UsesSockets].
}

// of returns the index of a view. It decodes only the members that have changed since the latest
// index.
func (c *serviceCache) of(v *view.View) *serviceIndex {
	latest := c.latest.Load()
	if latest == nil {
		latest = &serviceIndex{view: new(view.View)}
	} else if latest.view == v {
		return latest
	}
	x := &serviceIndex{
		view:    v,
		pages:   view.MapPages(v, latest.view, latest.pages, latest.nextPage),
		census:  sync.OnceValue(func() catalog.Census { return census(v) }),
		holders: sync.OnceValue(func() map[string]catalog.Holding { return holdersIn(v) }),

		usesSockets: c.usesSockets,
	}
	c.latest.Store(x)
	return x
}

// A serviceIndex has the offers of the members of a view that are not drained. It collects those of
// a service when they are first needed, and its answers never change.
type serviceIndex struct {
	view    *view.View
	pages   []*servicePage // There is one element for each page of the view.
	byName  sync.Map       // It maps NAME and LABEL.NAME to their *offers.
	census  func() catalog.Census
	holders func() map[string]catalog.Holding

	usesSockets bool
}

// nextPage indexes a page of a later view, and reuses the instances of the members that x has
// decoded.
func (x *serviceIndex) nextPage(members []view.Member) *servicePage {
	return newServicePage(members, func(m *view.Member) []instance {
		p, i, found := x.view.Search(m.ID.Addr())
		if found && x.view.Pages()[p][i].Metadata == m.Metadata {
			return x.pages[p].instances[i]
		}
		return decodeInstances(*m)
	})
}

// offers combines the offers of one service from all pages. Its functions compute their results
// once.
type offers struct {
	parts   []*pageOffers
	places  []int // The number of each part's page in the view.
	healthy func() []Endpoint
	usable  func() []Endpoint
	owners  func() *ownership.Index
}

// offersOf returns the offers that NAME or LABEL.NAME selects, or nil if there are none.
func (x *serviceIndex) offersOf(name string) *offers {
	if known, ok := x.byName.Load(name); ok {
		return known.(*offers)
	}
	var parts []*pageOffers
	var places []int
	for at, page := range x.pages {
		if part := page.offersOf(name); part != nil {
			parts = append(parts, part)
			places = append(places, at)
		}
	}
	if len(parts) == 0 {
		return nil
	}
	v := x.view
	o := &offers{parts: parts, places: places}
	o.healthy = sync.OnceValue(func() []Endpoint {
		isForeign := func(e Endpoint) bool { return x.isForeignLoopback(e.Addr, e.Member.Addr()) }
		return slices.DeleteFunc(o.sortHealthy(), isForeign)
	})
	o.usable = sync.OnceValue(o.findUsable)
	o.owners = sync.OnceValue(func() *ownership.Index { return o.indexByName(v) })
	stored, _ := x.byName.LoadOrStore(name, o)
	return stored.(*offers)
}

// usable returns the usable offers that the service's fence admits. The caller must not change
// them.
func (x *serviceIndex) usable(name string) []Endpoint {
	o := x.offersOf(name)
	if o == nil {
		return nil
	}
	return withoutFenced(o.usable(), x.presentFence(name))
}

// ownerIndex returns the index of the members that offer a service, or nil if there are none.
func (x *serviceIndex) ownerIndex(name string) *ownership.Index {
	if o := x.offersOf(name); o != nil {
		return o.owners()
	}
	return nil
}

func (o *offers) members() (all []*view.Member) {
	for _, part := range o.parts {
		all = append(all, part.members...)
	}
	return all
}

func (o *offers) findUsable() (usable []Endpoint) {
	for _, e := range o.healthy() {
		if e.Member.State.Active() && !e.Member.Gone() {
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
		return a.Member.ID.Addr().Compare(b.Member.ID.Addr())
	})
	return all
}

// indexByName builds the service's owner index, hashing each member by its name if that is unique,
// and otherwise by its address. It reuses the cached index of each page in which no member has a
// duplicate name.
func (o *offers) indexByName(v *view.View) *ownership.Index {
	namesakes, pages := findNamesakes(o.members()), make([]rendezvous.Page, len(v.Pages()))
	for i, part := range o.parts {
		at := o.places[i]
		if slices.ContainsFunc(part.members, func(m *view.Member) bool { return namesakes[m] != ownsByName }) {
			pages[at] = part.indexByName(v.Pages()[at], namesakes)
			continue
		}
		part.indexOnce.Do(func() { part.index = part.indexByName(v.Pages()[at], nil) })
		pages[at] = part.index
	}
	return ownership.NewIndex(v, pages)
}

func (p *pageOffers) indexByName(page []view.Member, namesakes map[*view.Member]namesakeRole) rendezvous.Page {
	includes := func(m *view.Member) bool { return namesakes[m] != ownsNothing && slices.Contains(p.members, m) }
	return ownership.IndexPage(page, includes, func(m *view.Member) uint64 { return serviceNumber(m, namesakes[m]) })
}
