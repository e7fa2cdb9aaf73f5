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
