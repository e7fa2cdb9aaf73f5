package inspect

import (
	"maps"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

const (
	// A sample has distantTargets members that are evenly spread over the addresses, and one member
	// of each of up to zoneTargets other zones.
	distantTargets = 6
	zoneTargets    = 8
)

// sample returns whom the node pings in answer to [SampleQuestion]. ring has the other members,
// beginning after the node's address.
//
// The members up to the last one whose paths are tried make sure that each is pinged by several
// others, even if it is down. The distant ones cross the borders of subnets, and the rest those of
// zones, however their addresses are mixed.
func (n Node) sample(ring []swim.Member[swim.ID]) (pinged []swim.ID) {
	var active []swim.ID
	for _, m := range ring {
		if len(active) < maxTried {
			pinged = append(pinged, m.ID)
		}
		if m.Active() {
			active = append(active, m.ID)
		}
	}
	if len(active) == 0 {
		return pinged
	}
	further := n.onePerZone(active)
	for i := range distantTargets {
		further = append(further, active[(i+1)*len(active)/(distantTargets+1)])
	}
	for _, id := range further {
		if !slices.Contains(pinged, id) {
			pinged = append(pinged, id)
		}
	}
	return pinged
}

// onePerZone returns a member of each of up to zoneTargets other zones. The members of a zone take
// turns, so that together they cover as many zones and members as they can.
func (n Node) onePerZone(others []swim.ID) (chosen []swim.ID) {
	byZone := make(map[string][]swim.ID)
	turn, ownZone := 0, n.Zones[n.Self]
	for _, id := range slices.SortedFunc(slices.Values(others), func(a, b swim.ID) int { return a.Addr().Compare(b.Addr()) }) {
		if zone := n.Zones[id]; zone != ownZone {
			byZone[zone] = append(byZone[zone], id)
		} else if id.Addr().Compare(n.Self.Addr()) < 0 {
			turn++
		}
	}
	zones := slices.Sorted(maps.Keys(byZone))
	following, _ := slices.BinarySearch(zones, ownZone)
	for i := range min(len(zones), zoneTargets) {
		members := byZone[zones[(following+turn*zoneTargets+i)%len(zones)]]
		chosen = append(chosen, members[turn%len(members)])
	}
	return chosen
}
