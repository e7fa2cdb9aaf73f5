package arrival

import (
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// Notifications pools the slices that carry notifications from the protocol core to the node's
// published member list.
var Notifications Pool[swim.Notification[swim.ID]]

// A Pool reuses the slices needed to publish membership changes. Allocating them each time would
// dominate the cost of a mass join, and keeping them permanently would retain that join's peak
// memory.
type Pool[T any] struct {
	full  sync.Pool // It holds a *[]T for each free slice.
	empty sync.Pool // It holds the pointers of lent slices, so that Put need not allocate.
}

// Get returns an empty slice, which may have capacity.
func (p *Pool[T]) Get() (s []T) {
	if box, ok := p.full.Get().(*[]T); ok {
		s = *box
		*box = nil
		p.empty.Put(box)
	}
	return s
}

// Put takes a slice that is no longer in use.
func (p *Pool[T]) Put(s []T) {
	if cap(s) == 0 {
		return
	}
	box, ok := p.empty.Get().(*[]T)
	if !ok {
		box = new([]T)
	}
	clear(s)
	*box = s[:0]
	p.full.Put(box)
}
