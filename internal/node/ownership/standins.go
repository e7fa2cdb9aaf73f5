package ownership

import (
	"maps"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/lineage"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// While other members consider this node down, one of them stands in as the owner of each of its
// keys. The node learns of that only afterwards, in one of two ways. Either it is told, with an
// EventRejoined. Or several members that it considered down come back, and it has had to refute an
// accusation since it lost them. One member does not count, because declaring a node down takes two
// accusers. In a pair, however, the other member takes over on its own word. The node cannot tell
// whether it has, so there each refutation counts.
//
// The node never learns who the stand-ins were. But they are the members that it could not reach
// meanwhile, which come back at about that time. If it was paused and lost contact with nobody, all
// other members count as stand-ins.

// reunionTime is how long the members on the other side of a healed partition may take to reappear.
const reunionTime = time.Minute

// standIns are the members that have owned the keys of this node during one absence. They never
// change.
type standIns struct {
	absence uint64 // The absences during one watch are numbered from 1.
	index   *Index
}

// A standInTracker finds the stand-ins for one watcher of ownership.
type standInTracker struct {
	current  *standIns // nil until the node has been absent
	absences uint64
	noticed  time.Time // When the node learnt of its latest absence.
	refuted  time.Time // When the node last refuted an accusation.
	returned map[swim.Addr]outage
}

// An outage is a period during which this node considered a member down.
type outage struct{ began, ended time.Time }

// follow compares two successive views, and returns the current stand-ins. index has the owners of
// the later view.
func (t *standInTracker) follow(before, after *view.View, index *Index, now time.Time) *standIns {
	reunionEnds := t.noticed.Add(reunionTime)
	isReunion := now.Before(reunionEnds)
	if !isReunion {
		maps.DeleteFunc(t.returned, func(_ swim.Addr, o outage) bool {
			return o.ended.Before(reunionEnds) || now.Sub(o.ended) >= reunionTime
		})
	}
	hasRefuted := after.Self().Incarnation > before.Self().Incarnation
	if hasRefuted {
		t.refuted = now
	}
	hasReturns := t.noteReturns(before, after, now)
	wasAbsent := after.Rejoins() != before.Rejoins() ||
		(!isReunion && t.countAccusers() > 1) ||
		(hasRefuted && countPeers(after) < 2)
	if wasAbsent {
		t.absences++
		t.noticed = now
	}
	if index != nil && (wasAbsent || (isReunion && hasReturns)) {
		t.current = &standIns{absence: t.absences, index: t.choose(index)}
	}
	return t.current
}

// noteReturns notes the members that were down and are active again without a restart, and reports
// whether there are any.
func (t *standInTracker) noteReturns(before, after *view.View, now time.Time) (hasReturns bool) {
	for _, page := range before.Pages() {
		for i := range page {
			lost := &page[i]
			if lost.State != swim.Down {
				continue
			}
			m, isListed := after.Find(lost.ID.Addr())
			if isListed && m.IsPeer() && lineage.IsSameProcess(lost.ID.Generation(), m.ID.Generation()) {
				t.returned[m.ID.Addr()] = outage{lost.Since, now}
				hasReturns = true
			}
		}
	}
	return hasReturns
}

// countPeers returns the number of active members other than this node.
func countPeers(v *view.View) (count int) {
	for m := range v.All() {
		if m.IsPeer() {
			count++
		}
	}
	return count
}

// countAccusers returns how many of the returned members were lost before the node's latest
// refutation.
func (t *standInTracker) countAccusers() (count int) {
	for _, o := range t.returned {
		if o.began.Before(t.refuted) {
			count++
		}
	}
	return count
}

// choose returns an index of those owners that have returned, or of all but this node if none has.
func (t *standInTracker) choose(index *Index) *Index {
	returned := index.only(func(m *view.Member) bool { return t.returned[m.ID.Addr()] != outage{} })
	if returned.table.IsEmpty() {
		return index.only(func(m *view.Member) bool { return !m.Self })
	}
	return returned
}

// since returns those of the first count stand-ins for a key that were not known in an earlier
// snapshot.
func (s *standIns) since(before *standIns, key string, count int) []*view.Member {
	if s == nil || s == before || before != nil && before.absence > s.absence {
		return nil
	}
	all := s.index.members(key, count)
	if before == nil || before.absence != s.absence {
		return all
	}
	known := before.index.members(key, count)
	return slices.DeleteFunc(all, func(m *view.Member) bool { return containsID(known, m.ID) })
}
