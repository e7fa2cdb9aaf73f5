package presence

import (
	"context"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
)

// followMembers keeps one replica for each other member, until the node is closed.
func (t *Table) followMembers() {
	for event := range t.node.Watch(context.Background()) {
		t.mu.Lock()
		switch event.Kind {
		case selkie.EventSnapshot:
			t.replaceMembers(event.Members)
		case selkie.EventForgotten:
			t.drop(event.Member.Addr())
		default:
			t.updateMember(event.Member, event.Kind == selkie.EventUpdated)
		}
		t.mu.Unlock()
	}
}

// replaceMembers handles a snapshot. The mutex is held.
func (t *Table) replaceMembers(members []selkie.Member) {
	isListed := make(map[netip.AddrPort]bool, len(members))
	for _, member := range members {
		isListed[member.Addr()] = true
		t.updateMember(member, false)
	}
	for addr := range t.replicas {
		if !isListed[addr] {
			t.drop(addr)
		}
	}
}

// updateMember applies a member's new state. isSameProcess says that a new ID is not due to a
// restart. The mutex is held.
func (t *Table) updateMember(member selkie.Member, isSameProcess bool) {
	r := t.replicas[member.Addr()]
	switch {
	case member.Self:
		t.updateSelf(member)
	case member.State == selkie.Left && r != nil:
		r.member = member
		t.drop(member.Addr())
	case r == nil && member.State.Active():
		r = &replica{share: share{member: member}}
		t.replicas[member.Addr()] = r
		t.startFetch(r)
	case r == nil:
		return
	case !member.State.Active():
		r.endFetch()
		r.member = member
		r.incomplete = errNotCopied
		r.downSince = time.Now()
		t.view.show(&r.share, false)
	case member.ID != r.member.ID || !r.member.State.Active():
		// Only the member's answer shows whether the entries are those of its present process.
		t.view.show(&r.share, r.isShown && isSameProcess)
		r.endFetch()
		r.member = member
		t.startFetch(r)
	default:
		r.member = member
	}
}

// updateSelf shows our own entries while the node is a member, and under its present address. The
// mutex is held.
func (t *Table) updateSelf(self selkie.Member) {
	if self.Addr() != t.own.member.Addr() {
		t.view.show(t.own, false)
		t.drop(self.Addr())
	}
	t.own.member = self
	t.view.show(t.own, self.State.Active())
}

// drop forgets the entries of the member at an address. The mutex is held.
func (t *Table) drop(addr netip.AddrPort) {
	r := t.replicas[addr]
	if r == nil {
		return
	}
	r.endFetch()
	t.view.clear(&r.share)
	delete(t.replicas, addr)
}
