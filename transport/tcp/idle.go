package tcp

import (
	"slices"
	"time"
)

const (
	// maxKept is how many connections stay open however idle they are. It is more than a small
	// cluster needs.
	maxKept = 48
	// idleTime is how long any other connection stays open without a datagram.
	idleTime = time.Minute
)

// retireIdle ends the connections that were needed only once, such as those of a seed. Those on
// which only the other side sends are counted apart, because without TLS each member has one of
// either kind.
func (s *peers) retireIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retireIdlest(len(s.routes)-maxKept, true)
	s.retireIdlest(len(s.inUse)-len(s.routes)-maxKept, false)
}

// retireIdlest retires up to a number of idle connections of one kind, the least recently used
// first.
func (s *peers) retireIdlest(most int, isRoute bool) {
	if most <= 0 {
		return
	}
	var idle []*packets
	for p := range s.inUse {
		if p.isRoute() == isRoute && time.Since(p.lastUsed()) >= idleTime {
			idle = append(idle, p)
		}
	}
	slices.SortFunc(idle, func(a, b *packets) int { return a.lastUsed().Compare(b.lastUsed()) })
	for _, p := range idle[:min(most, len(idle))] {
		s.retire(p)
	}
}
