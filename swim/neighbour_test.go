package swim

import "testing"

// ring returns the neighbour of each member.
func (c *cluster) ring() map[string]string {
	next := map[string]string{}
	for _, n := range c.nodes {
		if n.running {
			if slot, any := n.core.members.findNeighbour(n.core.self.id, n.core.suspicions.mayBeNeighbour); any {
				next[n.name] = n.core.members.at(slot).id.name
			}
		}
	}
	return next
}

// Rule 3.2: the neighbours form a ring with all members, also after some ended and
// others joined.
func TestNeighboursFormARing(t *testing.T) {
	c := newCluster(t, Config{}, "a", "b", "c", "d", "e", "f", "g", "h")
	c.meet()
	for i, change := range []func(){
		func() {},
		func() { c.crash("d") },
		func() { c.start("x", 1); c.meet() },
		func() { c.start("d", 2); c.meet() },
	} {
		change()
		c.run(20e9)
		next := c.ring()
		at, seen := "a", map[string]bool{}
		for !seen[at] {
			seen[at] = true
			at = next[at]
		}
		if at != "a" || len(seen) != len(next) {
			t.Errorf("after change %d: %v", i, next)
		}
	}
}

// Rule 3.2: every second probe goes to the neighbour.
func TestEverySecondProbeGoesToTheNeighbour(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b", "c", "d", "e", "f")
	slot, _ := c.members.findNeighbour(c.self.id, c.suspicions.mayBeNeighbour)
	neighbour, probed := c.members.at(slot).id, map[who]int{}
	for range 20 {
		c.nextEvent(TimerProbe, 0)
		probed[c.detector.probe.target]++
		c.answer()
	}
	if probed[neighbour] < 10 || len(probed) != 5 {
		t.Errorf("of 20 probes %v, the neighbour is %v", probed, neighbour)
	}
}
