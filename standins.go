package selkie

import (
	"maps"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/swim"
)

// While other members hold this node down, one of them stands in as the owner of each of its keys. The node learns of
// that only afterwards, in one of two ways. Either it is told, with an EventRejoined. Or several members that it held down
// come back, and it has had to refute an accusation since it lost them. One member does not count, because a verdict needs
// two accusers.
//
// The node never learns who the stand-ins were. But they are the members that it could not reach meanwhile, which come
// back at about that time. If it was paused and missed nobody, they are all others.

// reunionTime is how long the members of the other side may take to come back.
const reunionTime = time.Minute

// standIns are the members that have owned the keys of this node during one absence. They never change.
type standIns struct {
	absence uint64 // counts the absences of one watch
	index   *ownerIndex
}

// A standInTracker finds the stand-ins for one watcher of ownership.
type standInTracker struct {
	current  *standIns // nil until the node has been absent
	absences uint64
	noticed  time.Time // when the node learnt of the latest one
	refuted  time.Time // when it last refuted an accusation
	returned map[swim.Addr]outage
}

// An outage is the time in which this node held a member down.
type outage struct{ began, ended time.Time }

// follow takes the step from one view to the next, which has an index, and returns the stand-ins.
func (t *standInTracker) follow(before, after *view, index *ownerIndex, now time.Time) *standIns {
	reunionEnds := t.noticed.Add(reunionTime)
	isReunion := now.Before(reunionEnds)
	if !isReunion {
		maps.DeleteFunc(t.returned, func(_ swim.Addr, o outage) bool {
			return o.ended.Before(reunionEnds) || now.Sub(o.ended) >= reunionTime
		})
	}
	if after.self.Incarnation > before.self.Incarnation {
		t.refuted = now
	}
	hasReturns := t.noteReturns(before, after, now)
	wasAbsent := after.rejoins != before.rejoins || !isReunion && t.countAccusers() > 1
	if wasAbsent {
		t.absences++
		t.noticed = now
	}
	if index != nil && (wasAbsent || isReunion && hasReturns) {
		t.current = &standIns{absence: t.absences, index: t.choose(index)}
	}
	return t.current
}

// noteReturns notes the members that were down and are active again without a restart, and reports whether there are any.
func (t *standInTracker) noteReturns(before, after *view, now time.Time) (hasReturns bool) {
	for _, page := range before.pages {
		for i := range page {
			lost := &page[i]
			if lost.State != Down {
				continue
			}
			m, isListed := after.find(lost.ID.Addr())
			if isListed && isPeer(m) && explain.IsSameProcess(lost.ID.Generation(), m.ID.Generation()) {
				t.returned[m.ID.Addr()] = outage{lost.Since, now}
				hasReturns = true
			}
		}
	}
	return hasReturns
}

// countAccusers returns how many of the returned members were lost before the node's latest refutation.
func (t *standInTracker) countAccusers() (count int) {
	for _, o := range t.returned {
		if o.began.Before(t.refuted) {
			count++
		}
	}
	return count
}

// choose returns an index of those owners that have returned, or of all but this node if none has.
func (t *standInTracker) choose(index *ownerIndex) *ownerIndex {
	returned := index.only(func(m *Member) bool { return t.returned[m.ID.Addr()] != outage{} })
	if returned.table.IsEmpty() {
		return index.only(func(m *Member) bool { return !m.Self })
	}
	return returned
}

// only returns an index of some of the owners, in which each has the same claim.
func (x *ownerIndex) only(includes func(*Member) bool) *ownerIndex {
	pages := make([]rendezvous.Page, len(x.pages))
	for p, page := range x.pages {
		pages[p] = page.Only(func(i int) bool { return includes(&x.view.pages[p][i]) })
	}
	return newOwnerIndex(x.view, pages)
}

// since returns those of the first count stand-ins for a key that were not known in an earlier snapshot.
func (s *standIns) since(before *standIns, key string, count int) []Member {
	if s == nil || s == before || before != nil && before.absence > s.absence {
		return nil
	}
	all := s.index.owners(key, count)
	if before == nil || before.absence != s.absence {
		return all
	}
	known := before.index.owners(key, count)
	return slices.DeleteFunc(all, func(m Member) bool { return containsID(known, m.ID) })
}

func containsID(members []Member, id ID) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return m.ID == id })
}
