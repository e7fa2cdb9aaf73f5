package voter

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// spares decides which spare, a member that may vote but does not yet, can replace which voter.
type spares struct {
	list     wire.List
	group    wire.GroupID
	seats    []wire.Seat
	view     *roster.View
	isVacant func(wire.VoterID) bool // isVacant reports whether a voter should be replaced.
}

// choose returns the best spare that can become a voter. It prefers a zone that has no remaining
// voter, and picks the spare whose ID is avoid only as a last resort.
func (s spares) choose(avoid wire.VoterID) (best roster.Peer, ok bool) {
	var zones []string
	for _, seat := range s.seats {
		if peer, ok := s.view.Voter(seat.ID); ok && !s.isVacant(seat.ID) {
			zone, _ := peer.Member.Tag("zone")
			zones = append(zones, zone)
		}
	}
	bestRank := 0
	for _, peer := range s.view.Peers {
		if _, ok := s.seatFor(peer); !ok || peer.Member.State != selkie.Alive {
			continue
		}
		rank := 2
		if zone, _ := peer.Member.Tag("zone"); peer.Tag.ID == avoid {
			rank = 1
		} else if !slices.Contains(zones, zone) {
			rank = 3
		}
		if rank > bestRank {
			best = peer
			bestRank = rank
		}
	}
	return best, bestRank > 0
}

// seatFor returns the voter that a peer may replace. The seat is zero if the peer may become an
// additional voter, because the list has grown.
func (s spares) seatFor(peer roster.Peer) (wire.Seat, bool) {
	tag, name := peer.Tag, peer.Member.Name()
	_, isSeated := s.find(func(seat wire.Seat) bool { return seat.ID == tag.ID })
	if isSeated || tag.ID == 0 || tag.State != wire.Running || (tag.Group != 0 && tag.Group != s.group) || tag.List != s.list.ID {
		return wire.Seat{}, false
	}
	if len(s.list.Names) == 0 {
		return s.find(func(seat wire.Seat) bool { return s.isVacant(seat.ID) })
	}
	// Only listed names get a vote, one each. Otherwise the listed members could found a second
	// group after losing their data.
	if !slices.Contains(s.list.Names, name) || len(s.view.Named(name)) > 1 {
		return wire.Seat{}, false
	}
	if seat, ok := s.find(func(seat wire.Seat) bool { return seat.Name == name }); ok {
		return seat, s.isVacant(seat.ID)
	}
	if seat, ok := s.find(func(seat wire.Seat) bool { return s.isVacant(seat.ID) && !slices.Contains(s.list.Names, seat.Name) }); ok {
		return seat, true
	}
	return wire.Seat{}, len(s.seats) < len(s.list.Names)
}

func (s spares) find(matches func(wire.Seat) bool) (wire.Seat, bool) {
	if i := slices.IndexFunc(s.seats, matches); i >= 0 {
		return s.seats[i], true
	}
	return wire.Seat{}, false
}
