package roster

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A View is an immutable snapshot of what the peers' tags say about their Raft groups.
type View struct {
	// Peers are sorted by name, and include members that are down or have left.
	Peers []Peer
	// Groups lists each group in which a peer takes part, unless it was replaced. Two or more
	// groups are a conflict.
	Groups []wire.GroupID
	// Group is this member's own group, or else the first of Groups, or else the group of the peer
	// that changed last.
	Group wire.GroupID
	// Seats is the newest list of the voters of Group.
	Seats []wire.Seat
	// Leader claims the highest term in Group. It is zero if nobody does, and during a conflict.
	Leader Peer
	// Changed is closed when there is a newer view.
	Changed <-chan struct{}

	voters     map[wire.VoterID]Peer
	successors map[wire.GroupID]Peer
}

func newView(peers map[netip.AddrPort]Peer, changed <-chan struct{}) *View {
	v := &View{Changed: changed, voters: map[wire.VoterID]Peer{}, successors: map[wire.GroupID]Peer{}}
	v.Peers = slices.SortedFunc(maps.Values(peers), func(a, b Peer) int {
		return cmp.Or(cmp.Compare(a.Member.Name(), b.Member.Name()), a.Member.Addr().Compare(b.Member.Addr()))
	})
	for _, p := range v.Peers {
		if other, ok := v.voters[p.Tag.ID]; p.TakesPart() && (!ok || isFresher(p.Member, other.Member)) {
			v.voters[p.Tag.ID] = p
		}
		for _, replaced := range p.Tag.Replaces {
			if p.Member.State.Active() {
				v.successors[replaced] = p
			}
		}
	}
	v.chooseGroup()
	var epoch uint64
	for _, p := range v.Peers {
		if p.Tag.Group != v.Group {
			continue
		}
		if len(p.Tag.Seats) > 0 && p.Tag.Epoch >= epoch {
			v.Seats = p.Tag.Seats
			epoch = p.Tag.Epoch
		}
		if p.TakesPart() && p.Tag.Term > v.Leader.Tag.Term && len(v.Groups) == 1 {
			v.Leader = p
		}
	}
	return v
}

// isFresher decides between two members that claim to be the same voter. That happens when a voter
// restarts at another address before its predecessor is declared down.
func isFresher(a, b selkie.Member) bool {
	if a.State != b.State {
		return a.State == selkie.Alive
	}
	return a.ID.Generation() > b.ID.Generation()
}

func (v *View) chooseGroup() {
	var latest Peer
	for _, p := range v.Peers {
		if _, isReplaced := v.successors[p.Tag.Group]; p.Tag.Group == 0 || isReplaced {
			continue
		}
		if p.TakesPart() && !slices.Contains(v.Groups, p.Tag.Group) {
			v.Groups = append(v.Groups, p.Tag.Group)
		}
		if p.TakesPart() && p.Member.Self {
			v.Group = p.Tag.Group
		}
		if !p.Member.Since.Before(latest.Member.Since) {
			latest = p
		}
	}
	if len(v.Groups) > 0 {
		v.Group = cmp.Or(v.Group, v.Groups[0])
	} else {
		v.Group = latest.Tag.Group
	}
}

// HasLeader reports whether Leader is set.
func (v *View) HasLeader() bool { return v.Leader.Tag.Term != 0 }

// Voter returns the active, running peer with the given voter ID.
func (v *View) Voter(id wire.VoterID) (Peer, bool) {
	p, ok := v.voters[id]
	return p, ok
}

// Successor returns an active member of a group that was founded by force to replace the given one.
func (v *View) Successor(group wire.GroupID) (Peer, bool) {
	p, ok := v.successors[group]
	return p, ok
}

// Active returns the active peers that meet a condition.
func (v *View) Active(meets func(Peer) bool) []Peer {
	var found []Peer
	for _, p := range v.Peers {
		if p.Member.State.Active() && meets(p) {
			found = append(found, p)
		}
	}
	return found
}

// Named returns the active peers with a name.
func (v *View) Named(name string) []Peer {
	return v.Active(func(p Peer) bool { return p.Member.Name() == name })
}

// InGroup returns the peers that take part in a group.
func (v *View) InGroup(group wire.GroupID) []Peer {
	return v.Active(func(p Peer) bool { return p.TakesPart() && p.Tag.Group == group })
}

// IsSeated reports whether id is one of the group's voters, as listed in Seats.
func (v *View) IsSeated(id wire.VoterID) bool {
	return slices.ContainsFunc(v.Seats, func(s wire.Seat) bool { return s.ID == id })
}
