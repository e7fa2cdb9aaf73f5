package selkie

import (
	"cmp"
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sort"
	"sync"

	"github.com/selkie-go/selkie/internal/lineage"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// pageSize is the most members of a page. A change copies one page and the list of pages, which
// are about equal at 3,000 members.
const pageSize = 32

// A view is an immutable list of members sorted by address. It is cut into pages that views share,
// so a change costs the square root of the size.
type view struct {
	pages [][]Member // none is empty
	size  int
	self  Member
	// rejoins counts how often this node has learnt that others had declared it down.
	rejoins uint64
	tokens  serviceTokens
}

// all ranges over the members in order.
func (v *view) all() iter.Seq[Member] {
	return func(yield func(Member) bool) {
		for _, page := range v.pages {
			for _, m := range page {
				if !yield(m) {
					return
				}
			}
		}
	}
}

// list returns the members in order in a new slice.
func (v *view) list() []Member {
	return slices.AppendSeq(make([]Member, 0, v.size), v.all())
}

// find returns the member at an address.
func (v *view) find(at swim.Addr) (Member, bool) {
	p, i, found := v.search(at)
	if !found {
		return Member{}, false
	}
	return v.pages[p][i], true
}

// zoneOf returns the zone of a member of the core. It reports false if the tags of that member are not in the view yet.
func (v *view) zoneOf(record swim.Member[ID]) (zone string, isKnown bool) {
	m, _ := v.find(record.ID.Addr())
	if m.ID != record.ID || m.metadata == "" {
		return "", record.Metadata == 0
	}
	zone, _ = m.Tag("zone")
	return zone, true
}

// describe returns a phrase for a member, with its name if it has one.
func (v *view) describe(id ID) string {
	if m, _ := v.find(id.Addr()); m.Name() != "" {
		return fmt.Sprintf("the member %.80q at %v", m.Name(), id.Addr())
	}
	return fmt.Sprint("the member at ", id.Addr())
}

// search returns the place of the member at an address, or the place where it belongs.
func (v *view) search(at swim.Addr) (page, index int, found bool) {
	// The page is the last one that starts at or before the address.
	page = sort.Search(len(v.pages), func(i int) bool {
		return v.pages[i][0].ID.Addr().Compare(at) > 0
	}) - 1
	if page < 0 {
		return 0, 0, false
	}
	members := v.pages[page] // slices.BinarySearchFunc would copy each member that it compares.
	index = sort.Search(len(members), func(i int) bool { return members[i].ID.Addr().Compare(at) >= 0 })
	return page, index, index < len(members) && members[index].ID.Addr() == at
}

// oldest returns a member that has been here for long, and so knows many others: the oldest of a
// few that have answered us. These are drawn at random, so that not all nodes ask the same one.
func (v *view) oldest(answered func(ID) bool) (oldest Member, ok bool) {
	for range 16 {
		page := v.pages[rand.IntN(len(v.pages))]
		m := page[rand.IntN(len(page))]
		if isPeer(m) && answered(m.ID) && (!ok || m.ID.Generation() < oldest.ID.Generation()) {
			oldest, ok = m, true
		}
	}
	return oldest, ok
}

// isActive reports whether the member at an address takes part.
func (v *view) isActive(at netip.AddrPort) bool {
	id, _ := swim.NewID(at, 0) // no member has the zero identity
	m, ok := v.find(id.Addr())
	return ok && m.State.Active()
}

// isHost reports whether any member has an IP address.
func (v *view) isHost(at netip.Addr) bool {
	first, err := swim.NewID(netip.AddrPortFrom(at, 1), 0)
	if err != nil {
		return false
	}
	p, i, _ := v.search(first.Addr())
	if p < len(v.pages) && i == len(v.pages[p]) {
		p, i = p+1, 0
	}
	return p < len(v.pages) && v.pages[p][i].Addr().Addr() == at
}

// check verifies the pages, the order and the size.
func (v *view) check() error {
	if slices.ContainsFunc(v.pages, func(page []Member) bool { return len(page) == 0 || len(page) > pageSize }) {
		return loop.Violation("a page of the view is empty or too large")
	}
	all := v.list()
	for i, m := range all {
		if i > 0 && all[i-1].ID.Addr().Compare(m.ID.Addr()) >= 0 || m.Self != (m == v.self) {
			return loop.Violation("%v is misplaced in the view of %v", m, v.self)
		}
	}
	if len(all) != v.size {
		return loop.Violation("the view has %d members, counted as %d", len(all), v.size)
	}
	return nil
}

// A draft is a view that is being made. Before the first change of a page, it copies the page into a pooled array, which
// has room to grow.
type draft struct {
	view
	copied  []bool      // whether a page is a copy; nil as long as nothing has changed
	changed []swim.Addr // members that were set or removed
}

func (v *view) edit() *draft { return &draft{view: *v} }

// done returns the finished view, whose pages take no more memory than they need.
func (d *draft) done() *view {
	for i, isCopy := range d.copied {
		if page := d.pages[i]; isCopy {
			d.pages[i] = slices.Clone(page)
			sparePages.Put((*[pageSize + 1]Member)(page[:pageSize+1]))
		}
	}
	d.copied = nil
	v := d.view
	return &v
}

var sparePages = sync.Pool{New: func() any { return new([pageSize + 1]Member) }}

// sparePage copies members into a page taken from the pool.
func sparePage(members ...Member) []Member {
	return append(sparePages.Get().(*[pageSize + 1]Member)[:0], members...)
}

// copyPage makes sure that the list of pages and one page can be changed.
func (d *draft) copyPage(page int) {
	if d.copied == nil {
		d.pages = slices.Clone(d.pages)
		d.copied = make([]bool, len(d.pages))
	}
	if !d.copied[page] {
		d.pages[page] = sparePage(d.pages[page]...)
		d.copied[page] = true
	}
}

// set stores m at its address, and returns the stored record. Since, BeganEarlier, NeverMet and
// Cause carry over if the ID and state are unchanged.
func (d *draft) set(m Member) Member {
	old, isListed := d.find(m.ID.Addr())
	isSame := isListed && old.ID == m.ID
	if isSame && m.metadata == "" {
		m.metadata = old.metadata
	}
	if isSame && old.State == m.State {
		m.Since = old.Since
		m.BeganEarlier = old.BeganEarlier
		m.NeverMet = old.NeverMet
		m.Cause = cmp.Or(m.Cause, old.Cause)
	}
	return d.overwrite(m)
}

// overwrite stores m at its address as it is, and returns it. Nothing carries over from the record
// that was listed.
func (d *draft) overwrite(m Member) Member {
	p, i, found := d.search(m.ID.Addr())
	if found {
		if d.pages[p][i] == m {
			return m
		}
		d.copyPage(p)
		d.pages[p][i] = m
	} else {
		d.insert(p, i, m)
	}
	d.changed, d.tokens = append(d.changed, m.ID.Addr()), d.tokens.with(m)
	if m.Self {
		d.self = m
	}
	return m
}

func (d *draft) insert(p, i int, m Member) {
	d.size++
	if len(d.pages) == 0 {
		d.pages, d.copied = [][]Member{sparePage(m)}, []bool{true}
		return
	}
	d.copyPage(p)
	d.pages[p] = slices.Insert(d.pages[p], i, m)
	if page := d.pages[p]; len(page) > pageSize {
		half := len(page) / 2
		d.pages[p] = page[:half]
		d.pages = slices.Insert(d.pages, p+1, sparePage(page[half:]...))
		d.copied = slices.Insert(d.copied, p+1, true)
	}
}

// remove removes the member at an address.
func (d *draft) remove(at swim.Addr) {
	p, i, found := d.search(at)
	if !found {
		return
	}
	d.copyPage(p)
	d.changed = append(d.changed, at)
	d.size--
	d.pages[p] = slices.Delete(d.pages[p], i, i+1)
	if len(d.pages[p]) == 0 {
		d.pages = slices.Delete(d.pages, p, p+1)
		d.copied = slices.Delete(d.copied, p, p+1)
	}
}

// listsOthers reports whether the view has another member that has not left, apart from those that
// this node has never met.
func (v *view) listsOthers() bool {
	for m := range v.all() {
		if !m.Self && m.State != Left && !m.NeverMet {
			return true
		}
	}
	return false
}

// moves finds out which former members are back under their names at other addresses, and returns their successors by
// the old addresses. The records in former override the view's records at those addresses.
func (v *view) moves(former []Member) map[netip.AddrPort]Member {
	names, given := make(map[string]bool), make(map[netip.AddrPort]bool)
	var namesakes []Member
	for _, m := range former {
		if m.Name() != "" && !m.State.Active() {
			names[m.Name()] = true
			given[m.Addr()] = true
			namesakes = append(namesakes, m)
		}
	}
	if len(namesakes) == 0 {
		return nil
	}
	for m := range v.all() {
		if names[m.Name()] && !given[m.Addr()] {
			namesakes = append(namesakes, m)
		}
	}
	if len(namesakes) == len(names) {
		return nil
	}
	byName := make(map[string][]lineage.Process)
	for i, m := range namesakes {
		p := lineage.Process{Index: i, Generation: m.ID.Generation(), IsActive: m.State.Active(), Went: m.Since}
		if m.Cause != nil {
			p.LastHeard = m.Cause.LastHeard
		}
		byName[m.Name()] = append(byName[m.Name()], p)
	}
	successors := make(map[netip.AddrPort]Member)
	for _, processes := range byName {
		moved, successor := lineage.Moved(processes)
		for _, p := range moved {
			successors[namesakes[p.Index].Addr()] = namesakes[successor.Index]
		}
	}
	return successors
}

// hasNeverMet reports whether the view lists an identity with [Member.NeverMet].
func (v *view) hasNeverMet(id ID) bool {
	m, _ := v.find(id.Addr())
	return m.ID == id && m.NeverMet
}
