package resolver

import (
	"iter"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pinger"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// A Directory is the [pinger.Directory] of a node. It reads the latest view, and the loop calls it.
type Directory struct {
	members  *view.Feed
	services *serviceCache
	core     loop.Records
}

func (d Directory) index() *serviceIndex { return d.services.of(d.members.View()) }

// HasServices reports whether any member seems to offer a service. It does not use the index, which
// would keep an old view in the memory of a node without services.
func (d Directory) HasServices() bool {
	for m := range d.members.View().All() {
		if m.MayOffer() {
			return true
		}
	}
	return false
}

// Status implements [pinger.Directory].
func (d Directory) Status(at swim.Addr) pinger.Status {
	m, isListed := d.members.View().Find(at)
	switch {
	case !isListed || m.Self || m.Gone():
		return pinger.Absent
	case m.Metadata == "" && m.State.Active() && !d.core.Reached(m.ID): // Another member may have made the address up.
		return pinger.Absent
	case m.State == swim.Alive:
		return pinger.Alive
	case m.State == swim.Suspect:
		return pinger.Suspect
	}
	if _, mayServe := d.index().census()[m.Addr()]; mayServe && m.FellSilent() {
		return pinger.Down
	}
	return pinger.Absent
}

// Services implements [pinger.Directory].
func (d Directory) Services(at swim.Addr) iter.Seq[string] {
	return func(yield func(string) bool) {
		m, _ := d.members.View().Find(at)
		for name := range m.Selectable() {
			if !yield(name) {
				return
			}
		}
	}
}

// Witnesses implements [pinger.Directory]. If the node itself is an endpoint, then the answer of
// any member counts.
func (d Directory) Witnesses(service string) iter.Seq[swim.Addr] {
	return func(yield func(swim.Addr) bool) {
		index := d.index()
		hasSelf := false
		for _, e := range index.usable(service) {
			if e.Member.Self {
				hasSelf = true
			} else if !yield(e.Member.ID.Addr()) {
				return
			}
		}
		if !hasSelf {
			return
		}
		for m := range index.view.All() {
			if d.Status(m.ID.Addr()) == pinger.Alive && !yield(m.ID.Addr()) {
				return
			}
		}
	}
}
