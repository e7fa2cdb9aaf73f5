package leader

import (
	"slices"
	"strings"
	"sync"

	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A mirror is a member's cache of the lease holders. It is loaded from the leader's status reply,
// and then follows the changes in the leader's tag for the rest of that leader's term. Any
// goroutine may call it.
type mirror struct {
	mu          sync.Mutex
	leader      roster.Peer   // leader has sent the status. It is zero while the mirror needs a new status.
	index       uint64        // holders reflects the Raft log up to index.
	holders     []Holder      // holders is sorted by lease. Callers share the slice, so it is replaced and never changed.
	invalidated chan struct{} // invalidate closes this channel, which is nil while nobody waits for it.
}

// invalidate makes the next caller ask the leader again. A member that is cut off hears of no
// change, and would otherwise name the old holders until it has declared the leader down.
func (m *mirror) invalidate() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.leader = roster.Peer{}
	if m.invalidated != nil {
		close(m.invalidated)
		m.invalidated = nil
	}
}

// nextInvalidation returns a channel that the next call of invalidate closes.
func (m *mirror) nextInvalidation() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.invalidated == nil {
		m.invalidated = make(chan struct{})
	}
	return m.invalidated
}

// load replaces the holders with those in a status, unless the mirror is more recent.
func (m *mirror) load(a answer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a.Status.Index > m.index || !m.follows(*a.leader) {
		m.leader = *a.leader
		m.index = a.Status.Index
		m.holders = holdersOf(a.Status)
	}
}

func (m *mirror) follows(leader roster.Peer) bool {
	return leader.Tag.Group == m.leader.Tag.Group && isSameTerm(leader, m.leader)
}

// advance applies the changes in a view, and returns the holders. It reports false if there is
// another leader or none, or if the mirror has missed a change.
func (m *mirror) advance(view *roster.View) (holders []Holder, isCurrent bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	changes := view.Leader.Tag.Changes
	if !view.HasLeader() || !m.follows(view.Leader) || m.index < changes.Since {
		return nil, false
	}
	if m.index < changes.Index {
		m.index = changes.Index
		m.holders = withChanges(m.holders, changes.Holders)
	}
	return m.holders, len(m.holders) <= wire.MaxLeases
}

// isLoaded reports whether anybody has ever asked for the holders.
func (m *mirror) isLoaded() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.index != 0
}

// withChanges returns a new list of holders. It stops growing just beyond wire.MaxLeases, which no
// honest leader exceeds.
func withChanges(holders []Holder, changes []wire.Holder) []Holder {
	holders = slices.DeleteFunc(slices.Clone(holders), func(h Holder) bool {
		return slices.ContainsFunc(changes, func(change wire.Holder) bool { return change.Lease == h.Lease })
	})
	for _, change := range changes {
		if change.Token != 0 && len(holders) <= wire.MaxLeases {
			holders = append(holders, Holder(change))
		}
	}
	slices.SortFunc(holders, func(a, b Holder) int { return strings.Compare(a.Lease, b.Lease) })
	return holders
}

// findHolder returns the holder of a lease in a sorted list, or zero.
func findHolder(holders []Holder, lease string) Holder {
	i, isFound := slices.BinarySearchFunc(holders, lease, func(h Holder, lease string) int { return strings.Compare(h.Lease, lease) })
	if !isFound {
		return Holder{}
	}
	return holders[i]
}
