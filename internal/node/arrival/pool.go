package arrival

import (
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// Notifications lends the slices in which notifications travel from the core to the view.
var Notifications Pool[swim.Notification[swim.ID]]

// A Pool lends slices while a change is published. Allocating them each time would dominate a mass join, and keeping
// them would leave the peak of that join behind.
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
