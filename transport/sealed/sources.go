package sealed

import (
	"cmp"
	"container/heap"
	"container/list"
	"iter"
	"slices"
)

// sources has the known sessions by address. It is a heap with the most sessions of one address first.
// Only a full box needs that, so until it is built it just numbers the packets.
type sources[A comparable] struct {
	of      map[A]*source[A] // nil until it is built
	order   []*source[A]
	places  map[*session[A]]*list.Element // in the lists of their sources
	packets uint32                        // it may wrap around
}

// build enters the known sessions, unless it has done so before.
func (c *sources[A]) build(known iter.Seq[*session[A]]) {
	if c.of != nil {
		return
	}
	c.of, c.places = make(map[A]*source[A]), make(map[*session[A]]*list.Element)
	byAge := func(a, b *session[A]) int {
		return cmp.Or(cmp.Compare(a.heard, b.heard), int(int32(a.latest-b.latest)))
	}
	for _, s := range slices.SortedFunc(known, byAge) {
		c.enter(s)
	}
}

// A source has the sessions of one address, sorted by the time of their latest packet.
type source[A comparable] struct {
	addr     A
	place    int // in the order
	sessions list.List
}

// add adds a new session.
func (c *sources[A]) add(addr A, s *session[A]) {
	c.packets++
	if s.addr, s.latest = addr, c.packets; c.of != nil {
		c.enter(s)
	}
}

func (c *sources[A]) enter(s *session[A]) {
	of := c.of[s.addr]
	if of == nil {
		of = &source[A]{addr: s.addr}
		c.of[s.addr] = of
		heap.Push(c, of)
	}
	c.places[s] = of.sessions.PushBack(s)
	heap.Fix(c, of.place)
}

// heard moves a session to the end after a packet.
func (c *sources[A]) heard(s *session[A]) {
	c.packets++
	if s.latest = c.packets; c.of != nil {
		c.of[s.addr].sessions.MoveToBack(c.places[s])
	}
}

func (c *sources[A]) remove(s *session[A]) {
	if c.of == nil {
		return
	}
	of := c.of[s.addr]
	of.sessions.Remove(c.places[s])
	delete(c.places, s)
	if of.size() > 0 {
		heap.Fix(c, of.place)
		return
	}
	heap.Remove(c, of.place)
	delete(c.of, of.addr)
}

// largest returns the address that would have the most sessions if next had one more. It returns nil
// if that is one.
func (c *sources[A]) largest(next A) *source[A] {
	of, most := c.of[next], c.order[0]
	switch {
	case of != nil && of.size()+1 > most.size():
		return of
	case most.size() > 1:
		return most
	}
	return nil
}

func (of *source[A]) size() int { return of.sessions.Len() }

func (of *source[A]) oldest() *session[A] { return of.sessions.Front().Value.(*session[A]) }

// What follows is heap.Interface.

func (c *sources[A]) Len() int           { return len(c.order) }
func (c *sources[A]) Less(i, j int) bool { return c.order[i].size() > c.order[j].size() }

func (c *sources[A]) Swap(i, j int) {
	c.order[i], c.order[j] = c.order[j], c.order[i]
	c.order[i].place, c.order[j].place = i, j
}

func (c *sources[A]) Push(of any) {
	last := of.(*source[A])
	last.place = len(c.order)
	c.order = append(c.order, last)
}

func (c *sources[A]) Pop() any {
	last := c.order[len(c.order)-1]
	c.order[len(c.order)-1] = nil
	c.order = c.order[:len(c.order)-1]
	return last
}
