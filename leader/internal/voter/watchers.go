package voter

import (
	"maps"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// watchers remembers which members wait for which leases, so that they need not ask often. They get
// a notice and not the lease itself: a contender may have died meanwhile, and counts the TTL from
// when it asks.
type watchers struct {
	notify func(to selkie.ID, leases []string) // notify must not block.

	byLease  map[string]map[selkie.ID]time.Time // byLease has the time at which each member last asked.
	count    int
	prunedAt time.Time
	due      map[selkie.ID][]string
}

func newWatchers(notify func(selkie.ID, []string)) *watchers {
	return &watchers{notify: notify, byLease: map[string]map[selkie.ID]time.Time{}, due: map[selkie.ID][]string{}}
}

func (w *watchers) add(lease string, member selkie.ID) {
	if _, ok := w.byLease[lease][member]; !ok {
		if w.count >= wire.MaxWatchers {
			return
		}
		w.count++
	}
	if w.byLease[lease] == nil {
		w.byLease[lease] = map[selkie.ID]time.Time{}
	}
	w.byLease[lease][member] = time.Now()
}

// wake prepares a notice for the members that wait for a lease, and forgets them.
func (w *watchers) wake(lease string) {
	for member := range w.byLease[lease] {
		w.due[member] = append(w.due[member], lease)
	}
	w.count -= len(w.byLease[lease])
	delete(w.byLease, lease)
}

func (w *watchers) flush() {
	for member, leases := range w.due {
		w.notify(member, leases)
	}
	clear(w.due)
}

// prune forgets the members that have stopped asking.
func (w *watchers) prune() {
	if time.Since(w.prunedAt) < wire.WatchInterval {
		return
	}
	w.prunedAt = time.Now()
	w.count = 0
	for lease, members := range w.byLease {
		maps.DeleteFunc(members, func(_ selkie.ID, asked time.Time) bool { return time.Since(asked) > 2*wire.WatchInterval })
		w.count += len(members)
		if len(members) == 0 {
			delete(w.byLease, lease)
		}
	}
}
