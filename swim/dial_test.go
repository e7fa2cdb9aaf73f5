package swim

import (
	"slices"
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
	slot, _ := c.findNeighbour()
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
