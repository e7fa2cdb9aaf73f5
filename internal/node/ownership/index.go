package ownership

import (
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
)

// A Cache caches the owner index of the most recently queried view. It is safe for concurrent use.
type Cache struct {
	// includes chooses the members that may own keys. Its answer depends on the member alone.
	includes func(*view.Member) bool
	latest   atomic.Pointer[Index]
}

// NewCache returns a cache of indexes in which all active members may own keys.
func NewCache() *Cache {
	return &Cache{includes: func(m *view.Member) bool { return m.State.Active() }}
}

// Of returns the index of a view. It reads only the pages that the latest index does not have.
func (c *Cache) Of(v *view.View) *Index {
	latest := c.latest.Load()
	if latest == nil {
		latest = &Index{view: new(view.View)}
	} else if latest.view == v {
		return latest
	}
	x := NewIndex(v, view.MapPages(v, latest.view, latest.pages, func(page []view.Member) rendezvous.Page {
		return IndexPage(page, c.includes, AddressNumber)
	}))
	c.latest.Store(x)
	return x
}

// An Index is an immutable index of a view's possible key owners by zone and weight, so that lookups decode no tags.
type Index struct {
	view  *view.View
	pages []rendezvous.Page // There is one element for each page of the view.
	table rendezvous.Table
}

// NewIndex returns an index of a view, given the result of [IndexPage] for each of its pages.
func NewIndex(v *view.View, pages []rendezvous.Page) *Index {
	return &Index{view: v, pages: pages, table: rendezvous.NewTable(pages, view.PageSize)}
}

// Owners returns what convert makes of the owners of a key, the most important one first. A nil
// index has none.
func (x *Index) Owners[M any](key string, count int, convert func(*view.Member) M) []M {
	if x == nil || count < 1 {
		return nil
	}
	best := x.table.Search(make([]rendezvous.Candidate, 0, rendezvous.FewOwners), key, count)
	owners := make([]M, len(best))
	for i, c := range best {
		owners[i] = convert(x.at(c.Position()))
	}
	return owners
}

// members returns the owners of a key as pointers into the view.
func (x *Index) members(key string, count int) []*view.Member {
	return x.Owners(key, count, func(m *view.Member) *view.Member { return m })
}

// search returns the positions of a key's owners, which avoids copying members. It appends to best, which must be empty.
func (x *Index) search(best []rendezvous.Candidate, key string, count int) []rendezvous.Candidate {
	if x == nil || count < 1 {
		return nil
	}
	return x.table.Search(best, key, count)
}

// at returns the member at a position of the table.
func (x *Index) at(position int) *view.Member {
	return &x.view.Pages()[position/view.PageSize][position%view.PageSize]
}

// AddressNumber returns the value that is hashed with a key for a member that owns keys by its
// address.
func AddressNumber(m *view.Member) uint64 { return m.ID.Addr().Number() }

// IndexPage returns the members of a page that may own keys. numberOf gives the value that is hashed with a key.
func IndexPage(page []view.Member, includes func(*view.Member) bool, numberOf func(*view.Member) uint64) (indexed rendezvous.Page) {
	for i := range page {
		m := &page[i]
		if weight := m.Metadata.Weight(); weight > 0 && includes(m) {
			zone, _ := m.Tag("zone")
			indexed.Add(i, numberOf(m), zone, weight)
		}
	}
	return indexed
}

// only returns an index of the included owners, which keep their weights and their order for each
// key.
func (x *Index) only(includes func(*view.Member) bool) *Index {
	pages := make([]rendezvous.Page, len(x.pages))
	for p, page := range x.pages {
		pages[p] = page.Only(func(i int) bool { return includes(&x.view.Pages()[p][i]) })
	}
	return NewIndex(x.view, pages)
}
