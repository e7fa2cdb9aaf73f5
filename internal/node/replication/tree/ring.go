package tree

import (
	"cmp"
	"iter"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A position is the place of an identity on the ring. It also stands for the identity in reports.
type position uint64

func positionOf(id swim.ID) position {
	at := id.Addr().AddrPort()
	sum := mix(id.Generation())
	for _, b := range at.Addr().As16() {
		sum = (sum ^ uint64(b)) * 0x100000001b3
	}
	return position(mix(mix(sum) + uint64(at.Port())))
}

// mix is the finaliser of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// A ring holds members in the order of their positions, and their tree. It is never changed.
//
// The first member on the ring is the root. The others are divided by the leading bits of their
// positions, and each group forms a subtree in the same way. So a subtree is a span of the ring,
// and a change of one member moves few others.
type ring struct {
	nodes  []node
	self   int  // Our own index is -1 in the ring of another zone.
	isZone bool // The ring has only the members of one zone.
}

type node struct {
	id        swim.ID
	position  position
	sum       position // sum adds up the positions up to and including this node.
	parent    int32    // The root has the parent -1.
	end       int32    // The node's subtree ends before this index.
	isSuspect bool
}

// newRing returns the ring of some nodes, which are sorted by their positions. It keeps the slice.
func newRing(nodes []node, self position, shape Shape) *ring {
	v := &ring{nodes: nodes, self: -1}
	var sum position
	for i := range nodes {
		sum += nodes[i].position
		nodes[i].sum = sum
	}
	if i, found := v.search(self); found {
		v.self = i
	}
	v.link(-1, 0, len(nodes), 64-shape.Bits, shape)
	return v
}

// link makes a subtree of the nodes from head up to end. The bits from shift upwards tell its
// branches apart.
func (v *ring) link(parent, head, end, shift int, shape Shape) {
	v.nodes[head].parent = int32(parent)
	v.nodes[head].end = int32(end)
	isDivided := end-head-1 > shape.MaxLeaves && shift >= 0
	for child := head + 1; child < end; child = int(v.nodes[child].end) {
		next := child + 1
		for isDivided && next < end && v.nodes[next].position>>shift == v.nodes[child].position>>shift {
			next++
		}
		v.link(head, child, next, shift-shape.Bits, shape)
	}
}

// nearby yields the members that are not suspected among our neighbours in the tree, and then among
// theirs.
func (v *ring) nearby(yield func(swim.ID) bool) {
	for i := range v.branches(v.self) {
		if !v.nodes[i].isSuspect && !yield(v.nodes[i].id) {
			return
		}
	}
	for neighbour := range v.branches(v.self) {
		for i := range v.branches(neighbour) {
			if i != v.self && !v.nodes[i].isSuspect && !yield(v.nodes[i].id) {
				return
			}
		}
	}
}

func (v *ring) search(p position) (index int, found bool) {
	return slices.BinarySearchFunc(v.nodes, p, func(n node, p position) int { return cmp.Compare(n.position, p) })
}

// A span is a number of consecutive members of a ring. It may wrap around.
type span struct{ start, count int }

// An arc describes a span by its first and last position, inclusive, so that members with different
// views can interpret it.
type arc struct {
	first, last position
	sum         position // The sum of the members' positions shows the receiver whether it knows the same members.
	// isInZone says that the arc has only the members of the receiver's zone. The kind of the call
	// carries this.
	isInZone bool
}

func (v *ring) others() span { return span{(v.self + 1) % len(v.nodes), len(v.nodes) - 1} }

// offset returns how far an index is from the start of a span.
func (v *ring) offset(s span, index int) int { return (index - s.start + len(v.nodes)) % len(v.nodes) }

func (v *ring) contains(s span, index int) bool { return v.offset(s, index) < s.count }

func (v *ring) positions(s span) iter.Seq[position] {
	return func(yield func(position) bool) {
		for i := range s.count {
			if !yield(v.nodes[(s.start+i)%len(v.nodes)].position) {
				return
			}
		}
	}
}

// arcOf returns the arc of a span that is not empty. The arc of a single member means the same in
// every ring.
func (v *ring) arcOf(s span) arc {
	first, last := &v.nodes[s.start], &v.nodes[(s.start+s.count-1)%len(v.nodes)]
	a := arc{first.position, last.position, last.sum - first.sum + first.position, v.isZone && s.count > 1}
	if s.start+s.count > len(v.nodes) {
		a.sum += v.nodes[len(v.nodes)-1].sum
	}
	return a
}

// spanOf returns the members that we know in an arc.
func (v *ring) spanOf(a arc) span {
	start, _ := v.search(a.first)
	end, found := v.search(a.last)
	if found {
		end++
	}
	if a.first > a.last {
		end += len(v.nodes)
	}
	return span{start % len(v.nodes), end - start}
}

// branches yields the neighbours of a member, each with the span of itself and the members behind
// it.
func (v *ring) branches(of int) iter.Seq2[int, span] {
	return func(yield func(int, span) bool) {
		parent, end := int(v.nodes[of].parent), int(v.nodes[of].end)
		if parent >= 0 && !yield(parent, span{end % len(v.nodes), len(v.nodes) - (end - of)}) {
			return
		}
		for child := of + 1; child < end; child = int(v.nodes[child].end) {
			if !yield(child, span{child, int(v.nodes[child].end) - child}) {
				return
			}
		}
	}
}

// divide yields the parts of a span that lie behind each neighbour of the member at. Together they
// cover the span except for that member. A neighbour may itself be outside its part.
func (v *ring) divide(s span, at int) iter.Seq2[int, span] {
	return func(yield func(int, span) bool) {
		for neighbour, branch := range v.branches(at) {
			from := v.offset(s, branch.start)
			to := from + branch.count
			for _, part := range [...]span{{branch.start, min(to, s.count) - from}, {s.start, min(to-len(v.nodes), s.count)}} {
				if part.count > 0 && !yield(neighbour, part) {
					return
				}
			}
		}
	}
}
