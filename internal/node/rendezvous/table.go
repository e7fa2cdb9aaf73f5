package rendezvous

import "slices"

// A Table has members by zone and weight, ready for searches. It never changes.
type Table struct {
	zones    []zone
	zoneless zone // Each member without a zone counts as a zone of its own.
}

// A Page has some members whose positions are close together. A new table can reuse the pages that
// have not changed. The zero value is empty.
type Page struct{ classes []class }

// Add adds a member at the given index of the page. Indexes must ascend. number determines which
// lookup keys the member owns, and its share is proportional to weight, which must be positive. A
// member with an empty zone counts as its own zone.
func (p *Page) Add(index int, number uint64, zone string, weight int) {
	key := classKey{zone: zone, weight: float64(weight)}
	at := slices.IndexFunc(p.classes, func(c class) bool { return c.classKey == key })
	if at < 0 {
		at = len(p.classes)
		p.classes = append(p.classes, class{classKey: key})
	}
	c := &p.classes[at]
	c.hashes = append(c.hashes, beginMix(mix(number)))
	c.seats = append(c.seats, seat(index))
}

// Only returns a page with just the members whose index satisfies includes.
func (p *Page) Only(includes func(index int) bool) (some Page) {
	for _, c := range p.classes {
		kept := class{classKey: c.classKey}
		for i, s := range c.seats {
			if includes(int(s)) {
				kept.hashes = append(kept.hashes, c.hashes[i])
				kept.seats = append(kept.seats, s)
			}
		}
		if len(kept.seats) > 0 {
			some.classes = append(some.classes, kept)
		}
	}
	return some
}

// A zone has one class for each weight.
type zone []class

// A class has the members of one zone and weight, in the order of their addresses.
type class struct {
	classKey
	hashes []uint64 // The members' hashes have already passed beginMix.
	seats  []seat
}

type classKey struct {
	zone   string
	weight float64
}

// A seat is a member's position in the list: page*pageSize + index within the page.
type seat int32

// NewTable builds a table from pages. Every index within a page must be below pageSize.
func NewTable(pages []Page, pageSize int) Table {
	var x Table
	places := make(map[string]int)
	for _, c := range joinClasses(pages, pageSize) {
		if c.zone == "" {
			x.zoneless = append(x.zoneless, c)
			continue
		}
		at, ok := places[c.zone]
		if !ok {
			at = len(x.zones)
			places[c.zone] = len(x.zones)
			x.zones = append(x.zones, nil)
		}
		x.zones[at] = append(x.zones[at], c)
	}
	return x
}

// IsEmpty reports whether the table has no members.
func (x *Table) IsEmpty() bool { return len(x.zones) == 0 && len(x.zoneless) == 0 }

// Equal reports whether two tables have the same members in the same order, with the same numbers,
// zones and weights. Their positions may differ: isSame reports whether a position of x and one of
// other hold the same member.
func (x *Table) Equal(other *Table, isSame func(ours, theirs int) bool) bool {
	isSameClass := func(a, b class) bool {
		return a.classKey == b.classKey && slices.Equal(a.hashes, b.hashes) &&
			slices.EqualFunc(a.seats, b.seats, func(a, b seat) bool { return isSame(int(a), int(b)) })
	}
	isSameZone := func(a, b zone) bool { return slices.EqualFunc(a, b, isSameClass) }
	return isSameZone(x.zoneless, other.zoneless) && slices.EqualFunc(x.zones, other.zones, isSameZone)
}

// joinClasses joins the equal classes of all pages, because a search of one long list is faster
// than one of many short ones.
func joinClasses(pages []Page, pageSize int) (joined []class) {
	places := make(map[classKey]int)
	var sizes []int                       // sizes counts the members of each joined class.
	targets := make([]int, 0, len(pages)) // targets has the index in joined for each class of each page.
	for _, page := range pages {
		for _, c := range page.classes {
			at, ok := places[c.classKey]
			if !ok {
				at = len(joined)
				places[c.classKey] = len(joined)
				joined = append(joined, class{classKey: c.classKey})
				sizes = append(sizes, 0)
			}
			sizes[at] += len(c.seats)
			targets = append(targets, at)
		}
	}
	for i, size := range sizes {
		joined[i].hashes = make([]uint64, 0, size)
		joined[i].seats = make([]seat, 0, size)
	}
	for p, page := range pages {
		for i, c := range page.classes {
			to := &joined[targets[i]]
			to.hashes = append(to.hashes, c.hashes...)
			for _, s := range c.seats {
				to.seats = append(to.seats, seat(p*pageSize)+s)
			}
		}
		targets = targets[len(page.classes):]
	}
	return joined
}

// Draw returns the score of an item for a key, from the key's hash and the item's number. Weights
// and zones play no part.
func Draw(key, number uint64) uint64 { return mix(key ^ mix(number)) }
