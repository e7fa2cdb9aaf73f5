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

// A Shape says when members relay, and how wide their tree is. They need not agree on it.
type Shape struct {
	MaxDirect int // the most members that a writer serves itself
	Bits      int // of a position, by which each level divides its members
	MaxLeaves int // the most members that are not divided further
}

// DefaultShape gives 1,000 members four or five levels.
var DefaultShape = Shape{MaxDirect: 40, Bits: 3, MaxLeaves: 10}

// A View is the tree of the active members at one moment. It is never changed.
//
// The first member on the ring is the root. The others are divided by the leading bits of their positions, and each group
// forms a subtree in the same way. So a subtree is a span of the ring, and a change of one member moves few others.
type View struct {
	nodes  []node // in the order of their positions
	self   int
	newest uint64
}

type node struct {
	id        swim.ID
	position  position
	sum       position // of the positions up to this one
	parent    int32    // -1 at the root
	end       int32    // the index after its subtree
	isSuspect bool
}

// NewView returns the tree of this member and those of some others that are active.
func NewView(self swim.ID, others map[swim.Addr]swim.Member[swim.ID], shape Shape) *View {
	v := &View{nodes: append(make([]node, 0, 1+len(others)), node{id: self, position: positionOf(self)})}
	for _, m := range others {
		if m.Active() {
			v.nodes = append(v.nodes, node{id: m.ID, position: positionOf(m.ID), isSuspect: m.State == swim.Suspect})
			v.newest = max(v.newest, m.ID.Generation())
		}
	}
	slices.SortFunc(v.nodes, func(a, b node) int { return cmp.Compare(a.position, b.position) })
	var sum position
	for i := range v.nodes {
		sum += v.nodes[i].position
		v.nodes[i].sum = sum
	}
	v.self, _ = v.search(positionOf(self))
	v.link(-1, 0, len(v.nodes), 64-shape.Bits, shape)
	return v
}

// link makes a subtree of the nodes from head up to end. The bits from shift upwards tell its branches apart.
func (v *View) link(parent, head, end, shift int, shape Shape) {
	v.nodes[head].parent, v.nodes[head].end = int32(parent), int32(end)
	isDivided := end-head-1 > shape.MaxLeaves && shift >= 0
	for child, next := head+1, head+2; child < end; child, next = next, next+1 {
		for isDivided && next < end && v.nodes[next].position>>shift == v.nodes[child].position>>shift {
			next++
		}
		v.link(head, child, next, shift-shape.Bits, shape)
	}
}

// Newest returns the highest generation among the other members.
func (v *View) Newest() uint64 { return v.newest }

// Nearby yields the members that are not suspected among our neighbours in the tree, and then among theirs.
func (v *View) Nearby() iter.Seq[swim.ID] {
	return func(yield func(swim.ID) bool) {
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
}

func (v *View) search(p position) (index int, found bool) {
	return slices.BinarySearchFunc(v.nodes, p, func(n node, p position) int { return cmp.Compare(n.position, p) })
}

// A span is a number of consecutive members of a view. It may wrap around.
type span struct{ start, count int }

// An arc is a span in a form that holds for any view: the positions of its ends, which belong to it.
type arc struct {
	first, last position
	sum         position // of its members, by which the receiver sees whether it knows the same ones
}

func (v *View) others() span { return span{(v.self + 1) % len(v.nodes), len(v.nodes) - 1} }

// offset returns how far an index is from the start of a span.
func (v *View) offset(s span, index int) int { return (index - s.start + len(v.nodes)) % len(v.nodes) }

func (v *View) contains(s span, index int) bool { return v.offset(s, index) < s.count }

func (v *View) positions(s span) iter.Seq[position] {
	return func(yield func(position) bool) {
		for i := range s.count {
			if !yield(v.nodes[(s.start+i)%len(v.nodes)].position) {
				return
			}
		}
	}
}

// arcOf returns the arc of a span that is not empty.
func (v *View) arcOf(s span) arc {
	first, last := &v.nodes[s.start], &v.nodes[(s.start+s.count-1)%len(v.nodes)]
	a := arc{first.position, last.position, last.sum - first.sum + first.position}
	if s.start+s.count > len(v.nodes) {
		a.sum += v.nodes[len(v.nodes)-1].sum
	}
	return a
}

// spanOf returns the members that we know in an arc.
func (v *View) spanOf(a arc) span {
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

// branches yields the neighbours of a member, each with the span of itself and the members behind it.
func (v *View) branches(of int) iter.Seq2[int, span] {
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

// divide yields the parts of a span that lie behind each neighbour of a member. Together they have all of its members but
// that one. A neighbour may itself be outside its part.
func (v *View) divide(s span, at int) iter.Seq2[int, span] {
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
