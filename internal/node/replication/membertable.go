package replication

import (
	"maps"
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// A memberTable caches a fact that never changes for a member's identity. The zero value is ready
// for concurrent use.
type memberTable[V any] struct {
	mu    sync.Mutex
	known map[swim.ID]V
}

// note stores the fact about a member, and drops inactive members once they may outnumber the
// active members.
func (t *memberTable[V]) note(id swim.ID, fact V, members Members) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known == nil {
		t.known = make(map[swim.ID]V)
	}
	if len(t.known) > 2*len(members) {
		maps.DeleteFunc(t.known, func(id swim.ID, _ V) bool { return !members.IsActive(id) })
	}
	t.known[id] = fact
}

func (t *memberTable[V]) of(id swim.ID) (fact V, isKnown bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fact, isKnown = t.known[id]
	return fact, isKnown
}

func (t *memberTable[V]) has(id swim.ID) bool {
	_, isKnown := t.of(id)
	return isKnown
}

func (t *memberTable[V]) isEmpty() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.known) == 0
}

// anyActive reports whether the table has an active member, and drops inactive members that it
// comes across. It gets the members only if the table is not empty, because that may wait for the
// loop.
func (t *memberTable[V]) anyActive(getMembers func() Members) bool {
	if t.isEmpty() {
		return false
	}
	members := getMembers()
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range t.known {
		if members.IsActive(id) {
			return true
		}
		delete(t.known, id)
	}
	return false
}
