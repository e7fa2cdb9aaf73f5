package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/lineage"
)

// moved is the state shown for a member that is gone but has rejoined under the same name at
// another address.
const moved = "moved"

// MarkMoves sets MovedTo of the members that have moved.
func MarkMoves(members []Member) { markMoves(members, nil) }

// markMoves is like MarkMoves, but prefers the history's departure times, which stay accurate when
// this agent restarts.
func markMoves(members []Member, episodes map[string][]Episode) {
	byName := make(map[string][]lineage.Process)
	for i, m := range members {
		p := lineage.Process{Index: i, Generation: m.Generation, IsActive: m.active(), Went: m.Since}
		if m.Cause != nil {
			p.LastHeard = m.Cause.LastHeard
		}
		if all := episodes[m.Addr]; len(all) > 0 && latest(all).open() {
			p.Went = latest(all).From
			p.LastHeard = cmp.Or(p.LastHeard, latest(all).LastHeard)
		}
		if m.Name != m.Addr {
			byName[m.Name] = append(byName[m.Name], p)
		}
	}
	for _, namesakes := range byName {
		origins, successor := lineage.Moved(namesakes)
		for _, p := range origins {
			members[p.Index].MovedTo = members[successor.Index].Addr
		}
	}
}

// shownState returns the state of a member, or moved.
func (m Member) shownState() string {
	if m.MovedTo != "" {
		return moved
	}
	return m.State
}

// origins returns the members that have moved to an address, the latest first.
func (s *Scene) origins(addr string) (all []Member) {
	for _, m := range s.members {
		if m.MovedTo != "" && m.MovedTo == addr {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(b.Generation, a.Generation) })
	return all
}

// move returns a further sentence about a member that has moved to or from an address.
func (s *Scene) move(addr string) string {
	if to := s.byAddr[addr].MovedTo; to != "" {
		if s.byAddr[to].State == left {
			return fmt.Sprintf(" It moved to %s, and left.", to)
		}
		return fmt.Sprintf(" It moved to %s, where it is %s.", to, s.byAddr[to].State)
	}
	if from := s.origins(addr); len(from) > 0 {
		return fmt.Sprintf(" It moved here from %s.", from[0].Addr)
	}
	return ""
}

// judgeAt is [Episode.judge] for an episode of the member at an address, which may have moved.
func (s *Scene) judgeAt(addr string, e Episode) Judgement {
	to := s.byAddr[addr].MovedTo
	switch {
	case to == "" || !e.open():
		return e.judge()
	case e.Left:
		return Judgement{moved, fmt.Sprintf("It left the cluster at %s, and came back under its name at %s.", addr, to)}
	}
	return Judgement{moved, fmt.Sprintf("It was declared down at %s, and came back under its name at %s.", addr, to)}
}

// endAt returns the end of an episode of the member at an address. A removal or a move ends it too.
func (s *Scene) endAt(addr string, e Episode) time.Time {
	back := s.returnedAt(addr, e)
	if !e.Left || !e.declared() {
		return back
	}
	if !back.IsZero() && back.Before(e.Removed) {
		return back
	}
	return cmp.Or(e.Removed, back, e.Down) // The files of release 0.6 lack the time of a removal.
}

// returnedAt returns when the member of an episode was back, at any address, or the zero time.
func (s *Scene) returnedAt(addr string, e Episode) time.Time {
	to := s.byAddr[addr].MovedTo
	if to == "" || !e.open() {
		return e.End
	}
	began := time.UnixMilli(int64(s.byAddr[to].Generation))
	if began.After(s.now) { // The generation comes from the other member's clock, which may be ahead.
		began = s.now
	}
	return slices.MaxFunc([]time.Time{e.From, e.Down, began}, time.Time.Compare)
}

// recentMoves returns the end of a headline about the members that were down and have moved lately.
func (s *Scene) recentMoves() string {
	var names []string
	for _, m := range s.members {
		if m.MovedTo != "" && m.State == down && s.now.Sub(m.Since) < recent {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) == 0 {
		return ""
	}
	return "; " + list(names) + plural(len(names), " has", " have") + " moved"
}
