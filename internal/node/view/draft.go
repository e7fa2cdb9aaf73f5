package view

import (
	"cmp"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// A Draft is a view that is being made. Before the first change of a page, it copies the page into
// a pooled array, which has room to grow. Only one goroutine may use it.
type Draft struct {
	View
	copied  []bool      // whether a page is a copy; nil as long as nothing has changed
	changed []swim.Addr // members that were set or removed
}

// Edit returns a draft that begins as a copy of the view.
func (v *View) Edit() *Draft { return &Draft{View: *v} }

// Done returns the finished view, whose pages take no more memory than they need.
func (d *Draft) Done() *View {
	for i, isCopy := range d.copied {
		if page := d.pages[i]; isCopy {
			d.pages[i] = slices.Clone(page)
			sparePages.Put((*[PageSize + 1]Member)(page[:PageSize+1]))
		}
	}
	d.copied = nil
	v := d.View
	return &v
}

var sparePages = sync.Pool{New: func() any { return new([PageSize + 1]Member) }}

// sparePage copies members into a page taken from the pool.
func sparePage(members ...Member) []Member {
	return append(sparePages.Get().(*[PageSize + 1]Member)[:0], members...)
}

// copyPage makes sure that the list of pages and one page can be changed.
func (d *Draft) copyPage(page int) {
	if d.copied == nil {
		d.pages = slices.Clone(d.pages)
		d.copied = make([]bool, len(d.pages))
	}
	if !d.copied[page] {
		d.pages[page] = sparePage(d.pages[page]...)
		d.copied[page] = true
	}
}

// Set stores m at its address, and returns the stored record. Since, BeganEarlier, NeverMet and
// Cause carry over if the ID and state are unchanged.
func (d *Draft) Set(m Member) Member {
	old, isListed := d.Find(m.ID.Addr())
	isSame := isListed && old.ID == m.ID
	if isSame && m.Metadata == "" {
		m.Metadata = old.Metadata
	}
	if isSame && old.State == m.State {
		m.Since = old.Since
		m.BeganEarlier = old.BeganEarlier
		m.NeverMet = old.NeverMet
		m.Cause = cmp.Or(m.Cause, old.Cause)
	}
	return d.Overwrite(m)
}

// Overwrite stores m at its address as it is, and returns it. Nothing carries over from the record
// that was listed.
func (d *Draft) Overwrite(m Member) Member {
	p, i, found := d.Search(m.ID.Addr())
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

func (d *Draft) insert(p, i int, m Member) {
	d.size++
	if len(d.pages) == 0 {
		d.pages, d.copied = [][]Member{sparePage(m)}, []bool{true}
		return
	}
	d.copyPage(p)
	d.pages[p] = slices.Insert(d.pages[p], i, m)
	if page := d.pages[p]; len(page) > PageSize {
		half := len(page) / 2
		d.pages[p] = page[:half]
		d.pages = slices.Insert(d.pages, p+1, sparePage(page[half:]...))
		d.copied = slices.Insert(d.copied, p+1, true)
	}
}

// Remove removes the member at an address.
func (d *Draft) Remove(at swim.Addr) {
	p, i, found := d.Search(at)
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

// Changed returns the addresses of the members that were set or removed, perhaps more than once.
func (d *Draft) Changed() []swim.Addr { return d.changed }

// MarkChanged adds an address to [Draft.Changed] without changing its member.
func (d *Draft) MarkChanged(at swim.Addr) { d.changed = append(d.changed, at) }

// Grow makes room to record count more changes.
func (d *Draft) Grow(count int) { d.changed = slices.Grow(d.changed, count) }

// CountRejoin raises [View.Rejoins].
func (d *Draft) CountRejoin() { d.rejoins++ }
