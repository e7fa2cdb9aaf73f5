package inspect

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

func TestSamplesAreSmallAndCoverEveryMemberAndPairOfZones(t *testing.T) {
	for name, c := range map[string]struct {
		size, zones int
		zoneOf      func(member int) int
	}{
		"one zone":            {200, 1, func(int) int { return 0 }},
		"mixed zones":         {210, 7, func(i int) int { return i % 7 }},
		"two tiny zones":      {200, 3, func(i int) int { return map[int]int{17: 1, 90: 2}[i] }},
		"many zones in a row": {200, 20, func(i int) int { return i / 10 }},
		"two members":         {2, 2, func(i int) int { return i }},
	} {
		n := Node{Zones: make(map[swim.ID]string)}
		for i := range c.size {
			id, err := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + i)}), 7946), 1)
			assert.Must(t, err)
			n.Members = append(n.Members, swim.Member[swim.ID]{ID: id, State: swim.Alive})
			n.Zones[id] = fmt.Sprint(c.zoneOf(i))
		}
		pings, zonePairs := make(map[swim.ID]int), make(map[[2]string]bool)
		for _, m := range n.Members {
			n.Self = m.ID
			sample := n.sample(n.startingAfterSelf(n.Members)[1:])
			assert.AtMost(t, name+": the size of a sample", len(sample), 20)
			for _, to := range sample {
				pings[to]++
				if n.Zones[m.ID] != n.Zones[to] {
					zonePairs[[2]string{n.Zones[m.ID], n.Zones[to]}] = true
				}
			}
		}
		for _, m := range n.Members {
			assert.Equal(t, name+": enough members ping each", pings[m.ID] >= min(maxTried, c.size-1), true)
		}
		assert.Equal(t, name+": the pairs of zones", len(zonePairs), c.zones*(c.zones-1))
	}
}
