package pace

// A queue is a linked list of flights. A flight is in at most one queue. The zero value is empty.
type queue struct{ first, last *Flight }

// A place is the position of a flight in its queue.
type place struct {
	queue          *queue
	previous, next *Flight
}

// add moves a flight to the end of the queue.
func (q *queue) add(f *Flight) {
	f.leaveQueue()
	f.place = place{queue: q, previous: q.last}
	if q.last == nil {
		q.first = f
	} else {
		q.last.next = f
	}
	q.last = f
}

func (p *place) leaveQueue() {
	if p.queue == nil {
		return
	}
	if p.previous == nil {
		p.queue.first = p.next
	} else {
		p.previous.next = p.next
	}
	if p.next == nil {
		p.queue.last = p.previous
	} else {
		p.next.previous = p.previous
	}
	*p = place{}
}
