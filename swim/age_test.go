package swim

import (
	"math"
	"testing"
)

func TestAgeBringsCountersNearTheirEnds(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b", "c")
	c.Age(newRand(1))
	if inc := c.Self().Incarnation; inc < math.MaxUint64-2 {
		t.Errorf("incarnation %d", inc)
	}
	if c.detector.probe.number < math.MaxUint32-2 || c.suspicions.token < math.MaxUint32-2 {
		t.Errorf("probe %d, token %d", c.detector.probe.number, c.suspicions.token)
	}
	// A member that is accused at the last incarnation cannot refute, and renews.
	if err := c.hear("b", gossip, claim("a", 1, Suspect, math.MaxUint64, "c")); err != nil {
		t.Fatal(err)
	}
	if self := c.Self(); self.ID != (who{"a", 2}) || self.Incarnation != 0 {
		t.Errorf("goes on as %v", self)
	}
}

func TestAgeDoesNotTouchTheProbeUnderWay(t *testing.T) {
	g := newGuarded(t, Config{})
	g.pass(g.timers.tasks[TimerProbe].due.Sub(g.now))
	number := g.detector.probe.number
	if !g.detector.probe.running {
		t.Fatal("no probe runs")
	}
	g.Age(newRand(1))
	g.fine()
	if g.detector.probe.number != number {
		t.Errorf("probe %d is now %d", number, g.detector.probe.number)
	}
}

func TestAgeChangesNoCoreThatLeft(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b")
	if err := c.Leave(c.out); err != nil {
		t.Fatal(err)
	}
	c.Age(newRand(1))
	if inc := c.Self().Incarnation; inc != 0 {
		t.Errorf("incarnation %d", inc)
	}
}
