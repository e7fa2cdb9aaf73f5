package selkie

import (
	"slices"
	"sync/atomic"
)

// An ownerCache has the index of the view that was last asked for. Any goroutine may call it.
type ownerCache struct {
	// includes chooses the members that may own keys. Its answer depends on the member alone.
	includes func(*Member) bool
	latest   atomic.Pointer[ownerIndex]
}

// isActiveMember chooses the members for [Node.Owners].
func isActiveMember(m *Member) bool { return m.State.Active() }

// of returns the index of a view. It reads only the pages that the latest index does not have.
func (c *ownerCache) of(v *view) *ownerIndex {
	latest := c.latest.Load()
	if latest == nil {
		latest = &ownerIndex{view: new(view)}
	} else if latest.view == v {
		return latest
	}
	x := newOwnerIndex(v, mapPages(v, latest.view, latest.pages, func(page []Member) []class {
		return indexPage(page, c.includes, addressNumber)
	}))
	c.latest.Store(x)
	return x
}

// mapPages returns what f makes of each page of a view. known has that for another view, whose pages it may share.
func mapPages[T any](v, other *view, known []T, f func(page []Member) T) []T {
	results, at := make([]T, len(v.pages)), 0
	for i, page := range v.pages {
		for at < len(known) && &other.pages[at][0] != &page[0] && other.pages[at][0].ID.Addr().Compare(page[0].ID.Addr()) <= 0 {
			at++
		}
		if at < len(known) && &other.pages[at][0] == &page[0] { // a page that changes is copied
			results[i] = known[at]
			at++
		} else {
			results[i] = f(page)
		}
	}
	return results
}

// An ownerIndex has some members of a view by zone and weight, so that a search reads no tag. It never changes.
type ownerIndex struct {
	view     *view
	pages    [][]class // one for each of the view
	zones    []zone
	zoneless zone // each of its members is a zone of its own
}

// A zone has one class for each weight.
type zone []class

// A class has the members of one zone and weight, in the order of their addresses.
type class struct {
	classKey
	hashes []uint64 // of the members, after beginMix
	seats  []seat
}

type classKey struct {
	zone   string
	weight float64
}

// A seat is the place of a member in a view: its page times pageSize, plus its index there.
type seat int32

func (x *ownerIndex) member(s seat) *Member { return &x.view.pages[s/pageSize][s%pageSize] }

func addressNumber(m *Member) uint64 { return m.ID.Addr().Number() }

// indexPage returns the classes of some members of a page. Their seats count from the start of the page. Keys follow
// the number of a member.
func indexPage(page []Member, includes func(*Member) bool, numberOf func(*Member) uint64) []class {
	var classes []class
	for i := range page {
		m := &page[i]
		key := classOf(m)
		if key.weight == 0 || !includes(m) {
			continue
		}
		at := slices.IndexFunc(classes, func(c class) bool { return c.classKey == key })
		if at < 0 {
			at, classes = len(classes), append(classes, class{classKey: key})
		}
		c := &classes[at]
		c.hashes, c.seats = append(c.hashes, beginMix(mix(numberOf(m)))), append(c.seats, seat(i))
	}
	return classes
}

func classOf(m *Member) classKey {
	key := classKey{weight: 1}
	key.zone, _ = m.Tag("zone")
	if tag, ok := m.Tag(weightTag); ok {
		w, _ := parseWeight(tag) // its owner is warned
		key.weight = float64(w)
	}
	return key
}

func newOwnerIndex(v *view, pages [][]class) *ownerIndex {
	x := &ownerIndex{view: v, pages: pages}
	places := make(map[string]int)
	for _, c := range joinClasses(pages) {
		if c.zone == "" {
			x.zoneless = append(x.zoneless, c)
			continue
		}
		at, ok := places[c.zone]
		if !ok {
			at, places[c.zone], x.zones = len(x.zones), len(x.zones), append(x.zones, nil)
		}
		x.zones[at] = append(x.zones[at], c)
	}
	return x
}

// joinClasses joins the equal classes of all pages, because a search of one long list is faster than one of
// many short ones.
func joinClasses(pages [][]class) (joined []class) {
	places := make(map[classKey]int)
	var sizes []int                       // of the joined classes
	targets := make([]int, 0, len(pages)) // the place of each class of each page
	for _, page := range pages {
		for _, c := range page {
			at, ok := places[c.classKey]
			if !ok {
				at, places[c.classKey] = len(joined), len(joined)
				joined, sizes = append(joined, class{classKey: c.classKey}), append(sizes, 0)
			}
			sizes[at] += len(c.seats)
			targets = append(targets, at)
		}
	}
	for i, size := range sizes {
		joined[i].hashes, joined[i].seats = make([]uint64, 0, size), make([]seat, 0, size)
	}
	for p, page := range pages {
		for i, c := range page {
			to := &joined[targets[i]]
			to.hashes = append(to.hashes, c.hashes...)
			for _, s := range c.seats {
				to.seats = append(to.seats, seat(p*pageSize)+s)
			}
		}
		targets = targets[len(page):]
	}
	return joined
}
