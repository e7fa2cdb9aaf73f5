package tree

import (
	"cmp"
	"iter"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A Shape says when members relay, and how wide their tree is. Members may use different shapes.
type Shape struct {
	MaxDirect int // A writer serves up to this many members itself under any load.
	MaxLight  int // A writer serves up to this many members itself under a light load.
	Bits      int // Each level of the tree divides its members by this many bits of their positions.
	MaxLeaves int // A group of up to this many members is not divided further.
}

// DefaultShape arranges 1,000 members in a tree of four or five levels.
var DefaultShape = Shape{MaxDirect: 40, MaxLight: 250, Bits: 3, MaxLeaves: 10}

// maxZones limits the number of other zones that each get a copy from a writer. With more zones,
// the writer ignores zones.
const maxZones = 32

// A View has the trees of the active members at one moment. It is never changed.
type View struct {
	// The embedded ring has all members. It is used if the zones are not, and for the batches of
	// writers that ignore them.
	*ring
	// ownZone is the ring of our own zone, or the ring of all members if the zones are ignored.
	ownZone    *ring
	otherZones []*ring
	newest     uint64
}

// A ZoneFunc returns the zone of a member, and whether that is known yet. Members without a zone
// share the empty name.
type ZoneFunc func(swim.Member[swim.ID]) (zone string, isKnown bool)

// NewView returns the trees of this member and the other active members.
func NewView(self swim.Member[swim.ID], others map[swim.Addr]swim.Member[swim.ID], zoneOf ZoneFunc, shape Shape) *View {
	v, own := &View{}, positionOf(self.ID)
	nodes := append(make([]node, 0, 1+len(others)), node{id: self.ID, position: own})
	for _, m := range others {
		if m.Active() {
			nodes = append(nodes, node{id: m.ID, position: positionOf(m.ID), isSuspect: m.State == swim.Suspect})
			v.newest = max(v.newest, m.ID.Generation())
		}
	}
	slices.SortFunc(nodes, func(a, b node) int { return cmp.Compare(a.position, b.position) })
	v.ring = newRing(nodes, own, shape)
	v.ownZone = v.ring
	zones := divideByZone(nodes, func(n node) (string, bool) {
		if n.id == self.ID {
			return zoneOf(self)
		}
		return zoneOf(others[n.id.Addr()])
	})
	for _, members := range zones {
		zone := newRing(members, own, shape)
		zone.isZone = true
		if zone.self >= 0 {
			v.ownZone = zone
		} else {
			v.otherZones = append(v.otherZones, zone)
		}
	}
	return v
}

// divideByZone returns the nodes of each zone, or nil if there is only one zone or there are too
// many. A member whose zone is not known yet counts as a zone of its own, so nobody relays to it or
// through it by mistake.
func divideByZone(nodes []node, zoneOf func(node) (string, bool)) (zones [][]node) {
	indices := make(map[string]int)
	for _, n := range nodes {
		name, isKnown := zoneOf(n)
		i, isListed := indices[name]
		switch {
		case isKnown && isListed:
			zones[i] = append(zones[i], n)
			continue
		case len(zones) > maxZones:
			return nil
		case isKnown:
			indices[name] = len(zones)
		}
		zones = append(zones, []node{n})
	}
	if len(indices) < 2 {
		return nil
	}
	return zones
}

// Others returns the number of other members.
func (v *View) Others() int { return len(v.nodes) - 1 }

// Newest returns the highest generation among the other members.
func (v *View) Newest() uint64 { return v.newest }

// Nearby yields the unsuspected members that are close to us in the trees, our own zone first.
// Members may repeat.
func (v *View) Nearby() iter.Seq[swim.ID] {
	return func(yield func(swim.ID) bool) {
		for _, r := range [...]*ring{v.ownZone, v.ring} {
			for id := range r.nearby {
				if !yield(id) {
					return
				}
			}
		}
	}
}

// ringOf returns the ring in which to look for the members of an arc that we were sent.
func (v *View) ringOf(a arc) *ring {
	if a.isInZone {
		return v.ownZone
	}
	return v.ring
}
