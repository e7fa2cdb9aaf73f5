package tree

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

// dealZones gives all members views with zones.
func (c *cluster) dealZones(knows func() bool, zoneOf ZoneFunc) {
	for i := range len(c.members) {
		c.members[idOf(i)].view = viewWithZones(i, len(c.members), knows, zoneOf)
	}
}

// spreadAmongZones lets member 0 send a parcel to three zones, and returns how many copies have
// crossed between them. It checks that each living member has got the parcel once and is confirmed.
func (c *cluster) spreadAmongZones(t *testing.T, parcel int) (crossings int) {
	t.Helper()
	writer := c.members[idOf(0)]
	d := writer.Spread(writer.view, fmt.Append(nil, parcel), func() {})
	time.Sleep(10 * time.Second)
	for id, m := range c.members {
		if m != writer && !m.isDead && (c.copies(id, parcel) != 1 || !d.IsDone() || !d.HasReached(id)) {
			t.Fatalf("%v has %d copies, or is not confirmed", id, c.copies(id, parcel))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, m := range c.members {
		for _, to := range m.batchesTo {
			if indexOf(id)%3 != indexOf(to)%3 && !c.members[to].isDead {
				crossings++
			}
		}
		m.batchesTo = nil
	}
	return crossings
}

func TestOneCopyCrossesToEachZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 200, always)
		c.dealZones(always, inZones(3))
		assert.Equal(t, "crossings", c.spreadAmongZones(t, 0), 2)
	})
}

func TestAnotherMemberHeadsAZoneWhoseHeadHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 100, always)
		c.dealZones(always, inZones(3))
		view := c.members[idOf(0)].view
		for _, zone := range view.otherZones {
			head, _ := zone.search(positionOf(idOf(0)))
			c.members[zone.nodes[head%len(zone.nodes)].id].isDead = true
		}
		assert.AtMost(t, "crossings while the failure is new", c.spreadAmongZones(t, 0), 2*11)
		assert.Equal(t, "crossings afterwards", c.spreadAmongZones(t, 1), 2)
	})
}

func TestZonesAreIgnoredIfThereIsOneOrTooMany(t *testing.T) {
	unknownFrom := func(first, zones int) ZoneFunc {
		return func(m swim.Member[swim.ID]) (string, bool) {
			zone, _ := inZones(zones)(m)
			return zone, indexOf(m.ID) < first
		}
	}
	for name, test := range map[string]struct {
		zoneOf     ZoneFunc
		otherZones int
	}{
		"one zone":                  {inZones(1), 0},
		"one zone and late tags":    {unknownFrom(95, 1), 0},
		"three zones and late tags": {unknownFrom(95, 3), 2 + 5},
		"most tags are late":        {unknownFrom(10, 3), 0},
		"the most zones":            {inZones(1 + maxZones), maxZones},
		"too many zones":            {inZones(2 + maxZones), 0},
	} {
		assert.Equal(t, name, len(viewWithZones(0, 100, always, test.zoneOf).otherZones), test.otherZones)
	}
}

func TestParcelsWaitForEachOtherOnlyUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 60, always)
		writer, next := c.members[idOf(0)], 0
		// send returns how many of some parcels have reached the last member before the next one is
		// sent.
		send := func(count int, pause time.Duration) (prompt int) {
			for range count {
				writer.Spread(writer.view, fmt.Append(nil, next), func() {})
				time.Sleep(pause)
				prompt += c.copies(idOf(59), next)
				next++
			}
			return prompt
		}
		assert.Equal(t, "prompt parcels at 25 a second", send(100, 40*time.Millisecond), 100)
		assert.AtMost(t, "prompt parcels at 100 a second", send(200, 10*time.Millisecond), 40)
		time.Sleep(time.Second)
		assert.Equal(t, "prompt parcels a second later", send(100, 40*time.Millisecond), 100)
	})
}
