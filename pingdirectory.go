package selkie

import (
	"iter"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pinger"
	"github.com/selkie-go/selkie/swim"
)

// A pingDirectory is the [pinger.Directory] of a node. It reads the latest view, and the loop calls
// it.
type pingDirectory struct {
	members *members
	core    loop.Records
}

func (d pingDirectory) index() *serviceIndex { return d.members.services.of(d.members.view()) }

// hasServices does not use the index, which would keep an old view in the memory of a node without
// services.
func (d pingDirectory) hasServices() bool {
	for m := range d.members.view().all() {
		if m.mayOffer() {
			return true
		}
	}
	return false
}

// Status implements [pinger.Directory].
func (d pingDirectory) Status(at swim.Addr) pinger.Status {
	m, isListed := d.members.view().find(at)
	switch {
	case !isListed || m.Self || m.Gone():
		return pinger.Absent
	case m.metadata == "" && m.State.Active() && !d.core.Reached(m.ID): // Another member may have made the address up.
		return pinger.Absent
	case m.State == Alive:
		return pinger.Alive
	case m.State == Suspect:
		return pinger.Suspect
	}
	if _, mayServe := d.index().census()[m.Addr()]; mayServe && m.fellSilent() {
		return pinger.Down
	}
	return pinger.Absent
}

// Services implements [pinger.Directory].
func (d pingDirectory) Services(at swim.Addr) iter.Seq[string] {
	return func(yield func(string) bool) {
		m, _ := d.members.view().find(at)
		for name := range m.selectable() {
			if !yield(name) {
				return
			}
		}
	}
}

// Witnesses implements [pinger.Directory]. If the node itself is an endpoint, then the answer of
// any member counts.
func (d pingDirectory) Witnesses(service string) iter.Seq[swim.Addr] {
	return func(yield func(swim.Addr) bool) {
		index := d.index()
		hasSelf := false
		for _, e := range index.usable(service) {
			if e.member.Self {
				hasSelf = true
			} else if !yield(e.member.ID.Addr()) {
				return
			}
		}
		if !hasSelf {
			return
		}
		for m := range index.view.all() {
			if d.Status(m.ID.Addr()) == pinger.Alive && !yield(m.ID.Addr()) {
				return
			}
		}
	}
}
