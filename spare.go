package selkie

import (
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// Memory that a node needs only while it publishes a change is borrowed. Allocating it each time would dominate a mass
// join, and keeping it would leave the peak of that join behind.
var (
	spareNotes  spare[swim.Notification[ID]]
	spareEvents spare[Event]
	sparePages  = sync.Pool{New: func() any { return new([pageSize + 1]Member) }}
)

// A spare is a pool of slices.
type spare[T any] struct {
	full  sync.Pool // of *[]T
	empty sync.Pool // of pointers whose slices are in use, so that put need not allocate one
}

// get returns an empty slice, which may have capacity.
func (p *spare[T]) get() (s []T) {
	if box, ok := p.full.Get().(*[]T); ok {
		s, *box = *box, nil
		p.empty.Put(box)
	}
	return s
}

// put takes a slice that is no longer in use.
func (p *spare[T]) put(s []T) {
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
