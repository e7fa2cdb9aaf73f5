package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// newInZone returns a core that knows b to j, and has heard none of them.
func newInZone(t *testing.T, cfg Config) *testCore {
	return newTestCore(t, cfg, "a", "b", "c", "d", "e", "f", "g", "h", "i", "j")
}

// hearSuspicions lets b report that it and c accuse some members.
func (c *testCore) hearSuspicions(suspects ...string) {
	for _, name := range suspects {
		c.hear("b", gossip, claim(name, 1, Suspect, 0, "b", "c"))
	}
}

// askRelays starts a probe, and returns the names of its relays.
func (c *testCore) askRelays() (relays []string) {
	c.nextEvent(TimerProbe, 0)
	c.nextEvent(TimerIndirect, 0)
	for _, h := range c.detector.probe.helpers {
		relays = append(relays, h.id.name)
	}
	return relays
}

// Rule 3.10.
func TestTimelyNackLowersTheHealthScore(t *testing.T) {
	for _, test := range []struct {
		longestPause time.Duration
		nacks, want  int
	}{
		{0, 0, 7}, {0, 1, 3}, {0, 3, 3},
		{Off, 0, 7}, {Off, 1, 6}, {Off, 3, 4},
	} {
		c := newInZone(t, Config{LongestPause: test.longestPause, StallLimit: Off})
		c.health.score = 4
		for _, relay := range c.askRelays()[:test.nacks] {
			c.hear(relay, Header[who]{Message: MessageNack, Number: c.detector.number(), About: c.detector.probe.target})
		}
		c.nextEvent(TimerProbe, 0)
		c.wantHealth(fmt.Sprintf("%+v", test), test.want)
	}
}

// Rule 3.10.
func TestNackDoesNotLowerTheHealthScoreIfTheTargetIsOnlyPaused(t *testing.T) {
	c := newInZone(t, Config{StallLimit: Off})
	relays := c.askRelays()
	c.HandleDial(c.detector.probe.target, DialAccepted, c.out)
	c.hear(relays[0], Header[who]{Message: MessageNack, Number: c.detector.number(), About: c.detector.probe.target})
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("after two silent relays", 2)
}

// Rule 3.13.
func TestSurvivorsAreTheFirstRelays(t *testing.T) {
	for name, test := range map[string]struct {
		longestPause time.Duration
		suspects     []string
		score        int
		isAlways     bool
	}{
		"in an outage":              {suspects: []string{"i", "j"}, isAlways: true},
		"with a raised score":       {score: 1, isAlways: true},
		"beside a single suspect":   {suspects: []string{"j"}},
		"with the papers' protocol": {longestPause: Off, suspects: []string{"i", "j"}, score: 1},
	} {
		c := newInZone(t, Config{LongestPause: test.longestPause, StallLimit: Off})
		c.hearSuspicions(test.suspects...)
		isAlways := true
		for range 20 {
			c.nextEvent(TimerProbe, 0)
			c.hear("b", gossip)
			c.health.score = test.score
			c.nextEvent(TimerIndirect, 0)
			p := &c.detector.probe
			asksB := slices.ContainsFunc(p.helpers, func(h helper[who]) bool { return h.id.name == "b" })
			isAlways = isAlways && (asksB || p.target.name == "b")
			equal(t, name+": the number of relays", len(p.helpers), 3)
			c.detector.voidProbe()
		}
		equal(t, name+": the survivor is always a relay", isAlways, test.isAlways)
	}
}

// Rule 3.13.
func TestOutageGivesTurnsToMembersWhoseProbeAddsSomething(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b", "c", "d", "e", "f", "g", "h")
	targets := func() string {
		var names []string
		for range 100 {
			if slot, found := c.detector.nextInOutage(); found {
				names = append(names, c.members.at(slot).id.name)
			}
		}
		slices.Sort(names)
		return fmt.Sprint(slices.Compact(names))
	}
	c.hearSuspicions("h")
	equal(t, "targets beside one suspect", targets(), "[]")

	c.hearSuspicions("g")
	equal(t, "targets beside two suspects", targets(), "[c d e f g h]")

	c.hear("c", gossip, claim("h", 1, Suspect, 0, "b", "c", "d", "e"))
	c.suspicions.at(c.recordOf("g").suspicion).ownProbe = true
	equal(t, "targets without c, the confirmed suspect and our own", targets(), "[d e f]")

	c.now = c.now.Add(2 * time.Second)
	c.know() // The core reads the time.
	equal(t, "targets while nobody is heard", targets(), "[]")
}

// Rule 3.13.
func TestSuspicionExpectsOnlyTheConfirmationsOfAliveMembers(t *testing.T) {
	c := newStill(t, Config{})
	needed := func() int { return int(c.suspicions.at(c.recordOf("e").suspicion).needed) }
	c.hearSuspicions("e")
	equal(t, "confirmations beside three alive members", needed(), 3)
	c.hearSuspicions("d")
	equal(t, "confirmations beside two", needed(), 2)
	c.hear("b", gossip, claim("c", 1, Suspect, 0, "b"))
	equal(t, "confirmations beside one", needed(), 1)
	c.hear("c", gossip, claim("b", 1, Suspect, 0, "c"))
	equal(t, "confirmations beside none", needed(), 1)

	c.hear("b", gossip, claim("b", 1, Alive, 1), claim("c", 1, Alive, 1), claim("d", 1, Alive, 1))
	equal(t, "confirmations after the others have refuted", needed(), 3)
}

// Rule 3.13.
func TestFewerConfirmationsSufficeOnlyBesideASurvivor(t *testing.T) {
	for name, test := range map[string]struct {
		longestPause time.Duration
		hears        bool
		want         State
	}{
		"beside a survivor":         {hears: true, want: Down},
		"while nobody is heard":     {want: Suspect},
		"with the papers' protocol": {longestPause: Off, hears: true, want: Suspect},
	} {
		c := newStill(t, Config{LongestPause: test.longestPause, DeafLimit: Off})
		c.hearSuspicions("e", "d")
		c.hear("b", gossip, claim("c", 1, Suspect, 0, "b"))
		for range 6 {
			c.run(time.Second)
			if test.hears {
				c.hear("b", gossip)
			}
		}
		equal(t, name+": the suspect with one confirmation", c.recordOf("e").state, test.want)
		equal(t, name+": the suspect without any", c.recordOf("c").state, Suspect)
	}
}

// Rule 13.1.
func TestNackCarriesOnlyOurOwnVerdictOnADoubtedMember(t *testing.T) {
	for name, test := range map[string]struct {
		lose func(c *testCore)
		want string
	}{
		"after our probe": {want: "-> b nack #7 e [e down 0 by a+c]", lose: func(c *testCore) {
			c.begin(c.out)
			c.merger.suspectByProbe(c.members.slotOf(who{"e", 1}), c.recordOf("e"), 0, prioSuspect)
			c.end()
			c.hear("c", Header[who]{Message: MessageNack, About: who{"e", 1}}, claim("e", 1, Suspect, 0, "c"))
			c.lasts("e", "c")
		}},
		"after a dismissal": {want: "-> b nack #7 e", lose: func(c *testCore) { c.Dismiss(who{"e", 1}, false, c.out) }},
	} {
		c := newStill(t, Config{})
		c.Doubt(c.out)
		test.lose(c)
		c.hear("b", gossip)
		c.out.Reset()
		c.hear("b", Header[who]{Message: MessagePingReq, Number: 7, NackAfter: 400, About: who{"e", 1}})
		c.want(name, "", test.want)
		c.wantMember("e", "unknown")
	}
}
