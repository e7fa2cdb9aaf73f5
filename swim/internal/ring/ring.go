// Package ring is a queue of items that are sent several times.
package ring

// A Ring holds items that are sent several times: fewest transmissions first, and then
// longest waiting. The caller keeps the place of each item in the ring. The zero value
// is empty.
//
// How often an item was sent is not stored. It follows from its place. Boundaries
// divide the ring into classes. Sending the item that waited longest in its class only
// moves the boundary behind it, which makes it the last of the next class:
//
//	 sent twice      sent once      never sent
//	| a  b  c     | d  .  e      | f  g  h  i |
//	↑             ↑              ↑            ↑
//	bound[3]      bound[2]       bound[1]     bound[0]
//
// An item that is replaced or removed leaves a hole, drawn as a dot. Holes are removed
// after a transmission if they outnumber the items, and when the ring is full if they
// are a quarter of it.
type Ring struct {
	// items are those from place bound[MaxSent] up to bound[0], each
	// at its place modulo the length, which is a power of two. Places only
	// grow, so that a larger ring leaves them as they are; they may wrap
	// around, and only differences of them are ever compared.
	items []uint32
	// bound[t] is the place behind the items that were sent t times, and the
	// first of those sent t-1 times. Like live, it is nil until the first push,
	// because most rings of a healthy cluster are never used.
	bound []uint32
	// live[t] is the number of items that were sent t times, without holes.
	// Items that were sent MaxSent times are about to leave.
	live  []int
	count int // sum of live

	limit   int      // of the last gather
	skipped bool     // it left an item out
	waiting []uint32 // scratch of markClass
}

// MaxSent bounds how often an item is sent.
const MaxSent = 63

// A Mover learns when an item of a ring moves to another place.
type Mover interface{ Moved(item, place uint32) }

const (
	hole    = 1<<32 - 1 // no item
	minRing = 16
)

// Len returns the number of items.
func (r *Ring) Len() int { return r.count }

func (r *Ring) at(place uint32) *uint32 { return &r.items[place&uint32(len(r.items)-1)] }

// span returns the number of places in use, by items and holes.
func (r *Ring) span() int { return int(r.bound[0] - r.bound[MaxSent]) }

// Holds reports whether an item is at a place.
func (r *Ring) Holds(item, place uint32) bool {
	if r.bound == nil {
		return false
	}
	head := r.bound[MaxSent]
	return place-head < r.bound[0]-head && *r.at(place) == item
}

// IsNew reports whether an item is at a place, and was never sent.
func (r *Ring) IsNew(item, place uint32) bool {
	return r.bound != nil && place-r.bound[1] < r.bound[0]-r.bound[1] && *r.at(place) == item
}

// AnyNew reports whether any item was never sent.
func (r *Ring) AnyNew() bool { return r.live != nil && r.live[0] > 0 }

// class returns how often the item at a place was sent.
func (r *Ring) class(place uint32) int {
	head := r.bound[MaxSent]
	sent := 0
	for place-head < r.bound[sent+1]-head {
		sent++
	}
	return sent
}

// Push appends an item that was never sent, and returns its place.
func (r *Ring) Push(item uint32, m Mover) uint32 {
	if r.bound == nil {
		r.allocate()
	}
	if span := r.span(); span == len(r.items) {
		if holes := span - r.count; holes > span/4 {
			r.compact(m)
		}
		if r.span() == len(r.items) {
			r.grow()
		}
	}
	place := r.bound[0]
	*r.at(place) = item
	r.bound[0]++
	r.live[0]++
	r.count++
	return place
}

func (r *Ring) allocate() { r.bound, r.live = make([]uint32, MaxSent+1), make([]int, MaxSent+1) }

// grow doubles the ring. The places stay.
func (r *Ring) grow() {
	larger := Ring{items: make([]uint32, max(minRing, 2*len(r.items)))}
	for place := r.bound[MaxSent]; place != r.bound[0]; place++ {
		*larger.at(place) = *r.at(place)
	}
	r.items = larger.items
}

// Remove removes the item at a place. It leaves a hole, because often all items go one
// by one, and then no other has to move.
func (r *Ring) Remove(place uint32) {
	*r.at(place) = hole
	r.live[r.class(place)]--
	if r.count--; r.count == 0 {
		for sent := range r.bound {
			r.bound[sent] = r.bound[0]
		}
	}
}

// compactIfSparse removes the holes if they are many.
func (r *Ring) compactIfSparse(m Mover) {
	if span := r.span(); span-r.count > max(span/2, minRing) {
		r.compact(m)
	}
}

// compact moves all items together, over the holes, towards the first.
func (r *Ring) compact(m Mover) {
	from := r.bound[MaxSent]
	to := from
	for sent := MaxSent - 1; sent >= 0; sent-- {
		for ; from != r.bound[sent]; from++ {
			if item := *r.at(from); item != hole {
				r.move(item, from, to, m)
				to++
			}
		}
		r.bound[sent] = to
	}
}

// move puts an item that was at one place at another.
func (r *Ring) move(item, from, to uint32, m Mover) {
	if from != to {
		*r.at(to) = item
		m.Moved(item, to)
	}
}

// expire discards the items that were sent that often or more.
func (r *Ring) expire(limit int) {
	if r.bound[limit] == r.bound[MaxSent] && r.live[MaxSent] == 0 {
		return // no item was sent that often
	}
	for sent := limit; sent <= MaxSent; sent++ {
		r.count -= r.live[sent]
		r.live[sent] = 0
		r.bound[sent] = r.bound[limit]
	}
}

// Gather appends the items to send next, until there are that many in out. It discards
// those that were sent limit times or more, and leaves out skip.
func (r *Ring) Gather(limit, most int, out []uint32, skip uint32) []uint32 {
	r.limit = min(max(limit, 0), MaxSent)
	r.skipped = false
	if r.count == 0 {
		return out
	}
	r.expire(r.limit)
	for sent := 0; sent < r.limit && len(out) < most; sent++ {
		if r.live[sent] == 0 {
			continue
		}
		for place := r.bound[sent+1]; place != r.bound[sent] && len(out) < most; place++ {
			switch item := *r.at(place); item {
			case hole:
			case skip:
				r.skipped = true
			default:
				out = append(out, item)
			}
		}
	}
	return out
}

// MarkSent completes the last gather. This ring's part begins at index i of what was
// gathered. It returns the index where the next ring's part begins.
func (r *Ring) MarkSent(gathered []uint32, i int, ok func(i int) bool, m Mover) int {
	if r.bound == nil {
		return i
	}
	behind, live := r.bound[0], r.live[0]
	for sent := 0; sent < r.limit && i < len(gathered); sent++ {
		// Those of this class that were gathered lie before the ones that have
		// just come from the class before.
		first, next := r.bound[sent+1], r.live[sent+1]
		if live > 0 {
			i = r.markClass(sent, behind, live, gathered, i, ok, m)
		}
		behind, live = first, next
	}
	r.expire(r.limit)
	r.compactIfSparse(m)
	return i
}

// markClass goes through the items of one class, up to a place, as gather did. It moves
// the sent ones to the beginning, before those that still wait, and moves the boundary
// behind them.
func (r *Ring) markClass(class int, behind uint32, live int, gathered []uint32, i int, ok func(i int) bool, m Mover) int {
	first := r.bound[class+1]
	if n := min(live, len(gathered)-i); !r.skipped && int(behind-first) == live {
		// No holes among them: nearly always only the boundary moves.
		if sent := leading(i, i+n, ok); sent >= 0 {
			r.live[class] -= sent
			r.live[class+1] += sent
			r.bound[class+1] += uint32(sent)
			return i + n
		}
	}
	to := first  // where the next item that was sent belongs
	after := to  // the place behind the last item that was sent
	overrun := 0 // how many of those that wait stood before it
	waiting := r.waiting[:0]
	for place := first; place != behind && i < len(gathered); place++ {
		item := *r.at(place)
		if item == hole {
			continue
		}
		if item != gathered[i] { // it was left out
			waiting = append(waiting, item)
			continue
		}
		if ok(i) {
			r.move(item, place, to, m)
			to++
			after, overrun = place+1, len(waiting)
		} else {
			waiting = append(waiting, item)
		}
		i++
	}
	r.waiting = waiting
	n := int(to - first)
	r.live[class] -= n
	r.live[class+1] += n
	// Holes among them end up behind those that were sent, so that they are
	// passed once in each class, however often it is gathered.
	r.bound[class+1] = after - uint32(overrun)
	for ; to != r.bound[class+1]; to++ {
		*r.at(to) = hole
	}
	for _, item := range waiting[:overrun] {
		*r.at(to) = item
		m.Moved(item, to)
		to++
	}
	return i
}

// leading returns how many of the items from index i to j were sent, if they are the
// first of them, else -1.
func leading(i, j int, ok func(i int) bool) int {
	sent := 0
	for i+sent < j && ok(i+sent) {
		sent++
	}
	for k := i + sent; k < j; k++ {
		if ok(k) {
			return -1
		}
	}
	return sent
}

// Each yields the items in the order of gather, and how often each was sent.
func (r *Ring) Each(yield func(item uint32, sent int)) {
	for sent := range len(r.bound) - 1 {
		for place := r.bound[sent+1]; place != r.bound[sent]; place++ {
			if item := *r.at(place); item != hole {
				yield(item, sent)
			}
		}
	}
}
