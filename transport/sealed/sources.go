package sealed

import (
	"cmp"
	"container/heap"
	"iter"
	"slices"
)

// sources has the known sessions by address. It is a heap with the most sessions of one address first.
// Only a full box needs that, so until it is built it just numbers the packets.
type sources[A comparable] struct {
	of      map[A]*source[A] // nil until it is built
	order   []*source[A]
	packets uint64
}

// build enters the known sessions, unless it has done so before.
func (c *sources[A]) build(known iter.Seq[*session[A]]) {
	if c.of != nil {
		return
	}
	c.of = make(map[A]*source[A])
	for _, s := range slices.SortedFunc(known, func(a, b *session[A]) int { return cmp.Compare(a.latest, b.latest) }) {
		c.enter(s)
	}
}

// A source has the sessions of one address, sorted by the time of their latest packet.
type source[A comparable] struct {
	addr           A
	size           int
	place          int // in the order
	oldest, newest *session[A]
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
	of.append(s)
	of.size++
	heap.Fix(c, of.place)
}

// heard moves a session to the end after a packet.
func (c *sources[A]) heard(s *session[A]) {
	c.packets++
	if s.latest = c.packets; s.newer != nil {
		of := c.of[s.addr]
		of.unlink(s)
		of.append(s)
	}
}

func (c *sources[A]) remove(s *session[A]) {
	if c.of == nil {
		return
	}
	of := c.of[s.addr]
	of.unlink(s)
	if of.size--; of.size > 0 {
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
	case of != nil && of.size+1 > most.size:
		return of
	case most.size > 1:
		return most
	}
	return nil
}

func (of *source[A]) append(s *session[A]) {
	s.older, s.newer = of.newest, nil
	if of.newest != nil {
		of.newest.newer = s
	} else {
		of.oldest = s
	}
	of.newest = s
}

func (of *source[A]) unlink(s *session[A]) {
	if s.older != nil {
		s.older.newer = s.newer
	} else {
		of.oldest = s.newer
	}
	if s.newer != nil {
		s.newer.older = s.older
	} else {
		of.newest = s.older
	}
}

// What follows is heap.Interface.

func (c *sources[A]) Len() int           { return len(c.order) }
func (c *sources[A]) Less(i, j int) bool { return c.order[i].size > c.order[j].size }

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
