package swim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// dials returns the members that were dialled since the last call.
func (c *testCore) dials() (names []string) {
	for _, id := range c.out.Dials {
		names = append(names, id.name)
	}
	c.out.Dials = c.out.Dials[:0]
	return names
}

// Rules 3.7 and 4.5: a member that answers is dialled once, and one that does not each time.
func TestMembersThatAreDialled(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b")
	for i, want := range [][]string{{"b"}, nil, nil} {
		c.nextEvent(TimerProbe, 0)
		c.answer()
		if got := c.dials(); !slices.Equal(got, want) {
			t.Errorf("after answer %d: %q", i+1, got)
		}
	}
	for range 2 {
		c.nextEvent(TimerProbe, 0)
		c.nextEvent(TimerIndirect, 0)
		if got := c.dials(); !slices.Equal(got, []string{"b"}) {
			t.Errorf("without an answer: %q", got)
		}
	}
}

// Rules 3.7 and 4.5: a process whose machine refuses connections is gone, if it took one before.
func TestRefusalEndsTheWaiting(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d")
	c.noProbes()
	c.HandleDial(who{"d", 1}, DialRefused, c.out)
	c.wantMember("d", "d alive 0")
	c.HandleDial(who{"d", 1}, DialAccepted, c.out)
	c.HandleDial(who{"d", 2}, DialRefused, c.out)
	c.wantMember("d", "d alive 0")
	c.HandleDial(who{"d", 1}, DialRefused, c.out)
	c.wantMember("d", "d suspect 0 by a")
	if err := c.hear("b", gossip, claim("d", 1, Suspect, 0, "b")); err != nil {
		t.Fatal(err)
	}
	if got := c.lasts("d"); got != c.cfg.RoundTrip/2 {
		t.Errorf("it took %v", got)
	}
}

// Rules 3.7 and 4.5: a member that learns that a process is gone tests its port itself.
func TestRefusalOfOthersIsLookedAt(t *testing.T) {
	for said, want := range map[Dialled]Proof{DialAccepted: ProofSilent, DialRefused: ProofRefused} {
		c := newTestCore(t, witnesses(), "a", "b", "c", "d")
		c.noProbes()
		u := claim("d", 1, Suspect, 0, "b")
		u.Proof = ProofRefused
		for range 2 {
			if err := c.hear("b", gossip, u); err != nil {
				t.Fatal(err)
			}
		}
		if got := c.dials(); !slices.Equal(got, []string{"d"}) || c.suspicionOf("d").proof != ProofSilent {
			t.Errorf("dialled %q, and believes %v", got, c.suspicionOf("d").proof)
		}
		c.HandleDial(who{"d", 1}, said, c.out)
		if got := c.suspicionOf("d").proof; got != want {
			t.Errorf("%v: believes %v", said, got)
		}
	}
}

// Rules 3.7 and 4.5: a neighbour that others suspect is dialled.
func TestSuspectedNeighbourIsDialled(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d", "e")
	slot, _ := c.members.findNeighbour(c.self.id, c.suspicions.mayBeNeighbour)
	neighbour := c.members.at(slot).id.name
	for _, name := range []string{"b", "c", "d", "e"} {
		if err := c.hear("b", gossip, claim(name, 1, Suspect, 0, "x")); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.dials(); !slices.Equal(got, []string{neighbour}) {
		t.Errorf("dialled %q, the neighbour is %s", got, neighbour)
	}
}

// Rules 3.7 and 4.5: witnesses do not accuse a member whose machine accepts connections.
func TestPausedMemberIsNotWitnessed(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d", "e")
	target, helpers := c.failing("e")
	c.HandleDial(target, DialAccepted, c.out)
	for _, name := range helpers {
		c.nack(name, true)
	}
	if s := c.suspicionOf("e"); s.proof != ProofSilent || s.ownProbe {
		t.Errorf("%v, by us: %v", s.proof, s.ownProbe)
	}
}

func TestRefusalCountsOnlyIfThePortWasOpenAndWeTakePart(t *testing.T) {
	open := func(c *testCore) { c.HandleDial(who{"b", 1}, DialAccepted, c.out) }
	for name, prepare := range map[string]func(*testCore){
		"counts: open":        open,
		"counts: it answered": func(c *testCore) { c.limits.Datagrams = true },
		"it never answered":   func(c *testCore) { c.limits.Datagrams = true; c.recordOf("b").flags &^= isVerified },
		"only a suspect":      func(c *testCore) { c.know(claim("b", 1, Suspect, 0, "c")) },
		"we leave":            func(c *testCore) { open(c); c.Leave(c.out) },
		"we are down":         func(c *testCore) { open(c); c.self.renewal.wanted = true },
		"it is switched off":  func(c *testCore) { open(c); c.cfg.LongestPause = Off },
	} {
		c := newStill(t, witnesses())
		prepare(c)
		c.HandleDial(who{"b", 1}, DialRefused, c.out)
		c.wantThat(name, (c.suspicions.proofOf(c.recordOf("b")) == ProofRefused) == strings.HasPrefix(name, "counts"))
	}
}

func TestSuspectIsDialledIfARefusalWouldCount(t *testing.T) {
	for _, test := range []struct {
		said                     Proof
		open, datagrams, dialled bool
	}{
		{ProofSilent, true, false, false}, {ProofWitnessed, false, false, false}, {ProofWitnessed, true, false, true}, {ProofSilent, false, true, true},
	} {
		c, u := newStill(t, witnesses()), claim("b", 1, Suspect, 0, "c")
		if c.limits.Datagrams, u.Proof = test.datagrams, test.said; test.open {
			c.HandleDial(u.ID, DialAccepted, c.out)
		}
		c.HandleUpdate(u, c.out)
		c.wantThat(fmt.Sprint(test), len(c.dials()) > 0 == test.dialled)
	}
}

func TestWitnessDialsOnlyAnAddressThatIsReal(t *testing.T) {
	c := newStill(t, witnesses())
	c.hear("b", gossip, claim("n", 1, Alive, 0))
	for _, name := range []string{"d", "n"} {
		c.hear("b", Header[who]{Message: MessagePingReq, Number: 1, NackAfter: 300, About: who{name, 1}})
	}
	c.wantThat("d alone is dialled", slices.Equal(c.dials(), []string{"d"}))
}

func TestRefusalOfAKnownSuspectIsGossiped(t *testing.T) {
	c := newStill(t, witnesses())
	c.HandleDial(who{"b", 1}, DialAccepted, c.out)
	c.know(claim("b", 1, Suspect, 0, "c"))
	c.HandleDial(who{"b", 1}, DialRefused, c.out)
	c.wantThat("it is urgent", c.recordOf("b").priority == prioSuspect)
}
