// Package roster follows the tags of the members that may vote, and works out what they say about
// the group.
package roster

import (
	"net/netip"
	"sync"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A Peer is a member that has a Raft directory, and so may vote. It may be the local member.
type Peer struct {
	Member selkie.Member
	Tag    wire.Tag
}

// Name returns how the peer is shown to people.
func (p Peer) Name() string { return NameOf(p.Member) }

// NameOf returns the name of a member, or its address if it has none.
func NameOf(m selkie.Member) string {
	if name := wire.Shorten(m.Name()); name != "" {
		return name
	}
	return m.Addr().String()
}

// TakesPart reports whether the peer is an active member whose voter runs.
func (p Peer) TakesPart() bool { return p.Member.State.Active() && p.Tag.State != wire.Stopped }

// A Roster builds a [View] of the peers from membership events. Its methods may be called from any
// goroutine.
type Roster struct {
	mu      sync.Mutex
	peers   map[netip.AddrPort]Peer
	view    *View         // view is nil after a change, until View builds the next.
	changed chan struct{} // changed is the sending side of view.Changed.
}

// New returns a roster that begins with the given members.
func New(members []selkie.Member) *Roster {
	r := &Roster{peers: map[netip.AddrPort]Peer{}}
	r.Update(selkie.Event{Kind: selkie.EventSnapshot, Members: members})
	return r
}

// View returns the current view.
func (r *Roster) View() *View {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.view == nil {
		r.changed = make(chan struct{})
		r.view = newView(r.peers, r.changed)
	}
	return r.view
}

// Update takes in an event of the node.
func (r *Roster) Update(e selkie.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := e.Member.Addr()
	previous, wasPeer := r.peers[at]
	switch e.Kind {
	case selkie.EventSnapshot:
		old := r.peers
		r.peers = map[netip.AddrPort]Peer{}
		for _, m := range e.Members {
			r.put(m, old[m.Addr()])
		}
	case selkie.EventForgotten:
		delete(r.peers, at)
	default:
		r.put(e.Member, previous)
	}
	_, isPeer := r.peers[at]
	if r.view != nil && (wasPeer || isPeer || e.Kind == selkie.EventSnapshot) {
		close(r.changed)
		r.view = nil
	}
}

// put stores a member that has the voter's tag. A program that replaces all its tags removes that
// tag for a moment, so a known member without the tag keeps its previous value.
func (r *Roster) put(m selkie.Member, previous Peer) {
	if value, hasTag := m.Tag(wire.TagKey); hasTag {
		if tag, err := wire.DecodeTag(value); err == nil {
			r.peers[m.Addr()] = Peer{m, tag}
			return
		}
	}
	if previous.Member.ID == m.ID {
		r.peers[m.Addr()] = Peer{m, previous.Tag}
	} else {
		delete(r.peers, m.Addr())
	}
}
