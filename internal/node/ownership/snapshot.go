package ownership

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// A Snapshot says which members own which keys at one moment. It never changes. In the zero value,
// no key has an owner.
type Snapshot struct {
	Index    *Index    // The index is nil if there are no owners.
	standIns *standIns // This is nil unless the node was declared down during the watch.
}

// Owns reports whether this node is among the first count owners of a key.
func (o Snapshot) Owns(key string, count int) bool {
	return o.includesSelf(o.Index.search(make([]rendezvous.Candidate, 0, rendezvous.FewOwners), key, count))
}

// Moved returns the members that have lost a key since an earlier snapshot, and those that have
// gained it. selkie.Ownership.Moved has the details.
func (o Snapshot) Moved(before Snapshot, key string, count int) (from, to []*view.Member) {
	old := before.Index.search(make([]rendezvous.Candidate, 0, rendezvous.FewOwners), key, count)
	current := o.Index.search(make([]rendezvous.Candidate, 0, rendezvous.FewOwners), key, count)
	from = before.without(old, o, current)
	to = o.without(current, before, old)
	if o.standIns == before.standIns || !before.includesSelf(old) || !o.includesSelf(current) {
		return from, to
	}
	standIns := o.standIns.since(before.standIns, key, count)
	if len(standIns) == 0 {
		return from, to
	}
	owners := o.Index.members(key, count)
	from = slices.DeleteFunc(from, func(m *view.Member) bool { return m.Self || containsID(standIns, m.ID) })
	standIns = slices.DeleteFunc(standIns, func(m *view.Member) bool { return containsID(owners, m.ID) })
	return append(standIns, from...), slices.DeleteFunc(owners, func(m *view.Member) bool { return !m.Self && !containsID(to, m.ID) })
}

func (o Snapshot) includesSelf(owners []rendezvous.Candidate) bool {
	return slices.ContainsFunc(owners, func(c rendezvous.Candidate) bool { return o.Index.at(c.Position()).Self })
}

// without returns the members in owners that are missing from others, which belongs to another
// snapshot.
func (o Snapshot) without(owners []rendezvous.Candidate, other Snapshot, others []rendezvous.Candidate) (rest []*view.Member) {
	for _, c := range owners {
		m := o.Index.at(c.Position())
		if !slices.ContainsFunc(others, func(c rendezvous.Candidate) bool { return other.Index.at(c.Position()).ID == m.ID }) {
			rest = append(rest, m)
		}
	}
	return rest
}

// Equal reports whether two snapshots have the same owners with the same hash inputs, and so agree
// on every key.
func (o Snapshot) Equal(other Snapshot) bool {
	if o.Index == nil || other.Index == nil {
		return o.isEmpty() && other.isEmpty()
	}
	return o.Index == other.Index || o.Index.table.Equal(&other.Index.table, func(ours, theirs int) bool {
		return o.Index.at(ours).ID == other.Index.at(theirs).ID
	})
}

func (o Snapshot) isEmpty() bool { return o.Index == nil || o.Index.table.IsEmpty() }

// Watch returns a snapshot of the latest view, and another whenever keys can have moved, until ctx
// ends or the node is closed. It builds and compares the indexes on the watcher's goroutine, so
// that the loop only has to wake it.
func Watch(ctx context.Context, e *loop.Env, members *view.Feed, indexOf func(*view.View) *Index) iter.Seq[Snapshot] {
	return func(yield func(Snapshot) bool) {
		var last Snapshot
		seen := members.View()
		tracker := standInTracker{returned: make(map[swim.Addr]outage)}
		for isFirst, isOpen := true, true; ctx.Err() == nil; isFirst = false {
			replaced := members.Replaced()
			v := members.View()
			current := Snapshot{Index: indexOf(v)}
			current.standIns = tracker.follow(seen, v, current.Index, time.Now())
			hasChanged := isFirst || current.standIns != last.standIns || !current.Equal(last)
			if (hasChanged && !yield(current)) || !isOpen {
				return
			}
			last = current
			seen = v
			select {
			case <-replaced:
			case <-ctx.Done():
			case <-e.Stopped():
				isOpen = false // One more round yields the final view.
			}
		}
	}
}

func containsID(members []*view.Member, id swim.ID) bool {
	return slices.ContainsFunc(members, func(m *view.Member) bool { return m.ID == id })
}
