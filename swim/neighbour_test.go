package swim

import (
	"testing"
	"time"
)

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
	c.form()
	for i, change := range []func(){
		func() {},
		func() { c.crash("d") },
		func() { c.start("x", 1); c.form() },
		func() { c.start("d", 2); c.form() },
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

// Rule 3.2: a closer member becomes the neighbour as soon as it is alive and reached.
func TestNeighbourFollowsChanges(t *testing.T) {
	for name, test := range map[string]struct {
		before string // the record of the closest member; it is reached unless it is alive
		change func(g *rig, n string)
		isNext bool
	}{
		"refutes":           {"suspect 0", func(g *rig, n string) { g.know(n + " alive 1") }, true},
		"returns":           {"left", func(g *rig, n string) { g.know(n + "2 alive 0") }, true},
		"is restored":       {"alive 0", func(g *rig, n string) { g.restore(claim(n, 1, Alive, 0), false) }, true},
		"answers":           {"alive 0", func(g *rig, n string) { g.introductions.noteAnswer(g.record(n)) }, true},
		"refutes unreached": {"alive 0", func(g *rig, n string) { g.know(n + " suspect 0, " + n + " alive 1") }, false},
		"is still suspect":  {"suspect 0", func(g *rig, n string) { g.members.noteAlive(g.record(n)) }, false},
	} {
		g := newRig(t, "b", "n")
		if g.know("n " + test.before); test.before == "alive 0" {
			g.record("n").flags &^= isVerified
		}
		g.members.neighbour = neighbour[who]{id: who{"b", 1}, self: g.self.id, known: true, distance: 1<<64 - 1}
		test.change(g, "n")
		equal(t, name, g.members.isNeighbour(g.record("n").id), test.isNext)
	}
}

func TestNeighbourDependsOnOurIdentity(t *testing.T) {
	g := newRig(t, "b", "c", "d", "e")
	found := map[uint32]bool{}
	for life := range 20 {
		found[must(g.members.findNeighbour(who{"a", life}, g.suspicions.mayBeNeighbour))] = true
	}
	equal(t, "several neighbours", len(found) > 1, true)
}

func TestSuspectStaysNeighbourOnlyWhileWeHearOthers(t *testing.T) {
	g := newRig(t, "b")
	g.know("b suspect 0")
	equal(t, "nobody was heard", g.suspicions.mayBeNeighbour(g.record("b")), false)
	g.wait(1)
	g.health.noteHeard()
	equal(t, "somebody was heard", g.suspicions.mayBeNeighbour(g.record("b")), true)
}

// Rule 3.2: with SteadyProbes, a member whose probes all fail suspects another member with each of them.
func TestLastSurvivorProbesNobodyTwice(t *testing.T) {
	others := []string{"b", "c", "d", "e", "f", "g"}
	c := newCluster(t, Config{SteadyProbes: true, SuspicionFactor: 100}, append([]string{"a"}, others...)...)
	c.form()
	c.run(30e9)
	for _, name := range others {
		c.crash(name)
	}
	a := c.core("a")
	for a.Stats().Suspect < len(others) {
		c.run(1e9)
	}
	equal(t, "failed probes", a.Stats().ProbesFailed, uint64(len(others)))
}

// Rule 3.10.
func TestSteadyProbesFollowAnAnswerAfterOnePeriod(t *testing.T) {
	for isSteady, want := range map[bool]time.Duration{false: 4 * time.Second, true: time.Second} {
		c := newTestCore(t, Config{SteadyProbes: isSteady}, "a", "b")
		c.health.add(3)
		c.nextEvent(TimerProbe, 0)
		c.answer()
		equal(t, "time until the next probe", c.timers.due(TimerProbe).Sub(c.now), want)
	}
}
