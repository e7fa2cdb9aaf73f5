package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// witnesses is a configuration in which nothing but probes is sent.
func witnesses() Config {
	cfg := calm()
	cfg.LongestPause = 5 * time.Second
	return cfg
}

// Rule 3.6: a witness pings three times, and accuses the target if it heard others.
func TestWitnessAccusesAMemberThatItCannotReach(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d")
	c.noProbes()
	if err := c.hear("b", Header[who]{Message: MessagePingReq, Number: 1, NackAfter: 300, About: who{"d", 1}}); err != nil {
		t.Fatal(err)
	}
	c.want("the request", "", "-> d indirect-ping #1 b")
	c.run(100 * time.Millisecond)
	c.want("nobody was heard since", "", "-> d indirect-ping #1 b", "-> b ping #0")
	if err := c.hear("b", Header[who]{Message: MessageAck}); err != DropStaleAck {
		t.Error(err)
	}
	c.run(100 * time.Millisecond)
	c.want("b was heard", "", "-> d indirect-ping #1 b")
	c.run(100 * time.Millisecond)
	c.want("the nack", "", "-> b nack #1 d [d suspect 0 by a]")
	c.run(37500 * time.Microsecond)
	c.want("the nack again, in case it got lost", "", "-> b nack #1 d [d suspect 0 by a]")
	c.run(time.Second)
	c.wantQuiet("all was said")
}

// Rule 3.6: it accuses nobody if it may be in trouble itself, or the target is not silent.
func TestWitnessIsSilentWhenItIsNotSure(t *testing.T) {
	for name, spoil := range map[string]func(c *testCore){
		"it hears nobody":            func(c *testCore) { c.health.lastHeard = 0 },
		"its health score is raised": func(c *testCore) { c.health.add(1) },
		"it paused":                  func(c *testCore) { c.health.frozenUntil = c.now.Add(time.Hour) },
		"it is down":                 func(c *testCore) { c.self.renewal.wanted, c.self.renewal.next = true, c.now.Add(time.Hour) },
		"the target spoke":           func(c *testCore) { c.heard("d") },
		"the target refuted":         func(c *testCore) { c.know(claim("d", 1, Alive, 1)) },
		"the target's machine is":    func(c *testCore) { c.HandleDial(who{"d", 1}, DialAccepted, c.out) },
	} {
		c := newTestCore(t, witnesses(), "a", "b", "c", "d")
		c.noProbes()
		c.askRelay("b", 1, "d", 300)
		c.run(250 * time.Millisecond)
		c.heard("c")
		spoil(c)
		c.run(50 * time.Millisecond)
		if sent := c.sends(); !slices.ContainsFunc(sent, func(s string) bool { return s == "-> b nack #1 d" || s == "-> b nack #1 d [d alive 1]" }) {
			t.Errorf("%s: sent %q", name, sent)
		}
		if m, _ := c.Member("d"); m.State != Alive {
			t.Errorf("%s: d is %v", name, m)
		}
	}
}

// Rule 3.5: of one that it holds down a relay says so at once.
func TestRelayNacksForADownTarget(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d")
	c.know(claim("e", 1, Down, 0, "c", "d"))
	c.told()
	if err := c.hear("b", Header[who]{Message: MessagePingReq, Number: 1, NackAfter: 300, About: who{"e", 1}}); err != nil {
		t.Fatal(err)
	}
	c.want("at once", "", "-> b nack #1 e [e down 0 by c+d]")
}

// failing has a core probe a member that does not answer, until others were asked. It
// returns the target and the helpers.
func (c *testCore) failing(name string) (target who, helpers []string) {
	c.t.Helper()
	for c.detector.probe.target.name != name {
		if c.detector.probe.running {
			c.answer()
		}
		c.nextEvent(TimerProbe, 0)
	}
	c.nextEvent(TimerIndirect, 0)
	for _, h := range c.detector.probe.helpers {
		helpers = append(helpers, h.id.name)
	}
	c.out.Reset()
	return c.detector.probe.target, helpers
}

// nack has a helper answer that the target is silent.
func (c *testCore) nack(from string, accuses bool) {
	c.t.Helper()
	h, about := Header[who]{Message: MessageNack, Number: c.detector.probe.number, About: c.detector.probe.target}, c.detector.probe.target
	var said []Update[who]
	if accuses {
		said = append(said, claim(about.name, about.life, Suspect, 0, from))
	}
	if err := c.hear(from, h, said...); err != nil {
		c.t.Fatal(err)
	}
}

// Rule 4.3: a suspicion is witnessed if all helpers accuse the target.
func TestAgreementTakesAllWitnesses(t *testing.T) {
	for _, accusing := range []int{2, 3} {
		c := newTestCore(t, witnesses(), "a", "b", "c", "d", "e")
		target, helpers := c.failing("e")
		for i, name := range helpers {
			c.nack(name, i < accusing)
		}
		s := c.suspicionOf(target.name)
		if witnessed := accusing == len(helpers); witnessed != (s.proof == ProofWitnessed) || witnessed != s.ownProbe {
			t.Errorf("%d of %d accuse it: %v, by us: %v", accusing, len(helpers), s.proof, s.ownProbe)
		}
	}
}

// Rule 4.3: without LongestPause no suspicion is witnessed, whatever others say.
func TestNoAgreementWithoutLongestPause(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d", "e")
	_, helpers := c.failing("e")
	for _, name := range helpers {
		c.nack(name, true)
	}
	c.nextEvent(TimerProbe, 0)
	if s := c.suspicionOf("e"); s.proof != ProofSilent {
		t.Errorf("the suspicion is %v", s.proof)
	}
}

// Rule 3.6: a nack accuses the target also if its record has room for other accusers alone.
func TestFifthWitnessCounts(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d", "e")
	target, helpers := c.failing("e")
	for _, name := range helpers {
		h := Header[who]{Message: MessageNack, Number: c.detector.probe.number, About: target}
		if err := c.hear(name, h, claim("e", 1, Suspect, 0, "w", "x", "y", "z")); err != nil {
			t.Fatal(err)
		}
	}
	if s := c.suspicionOf("e"); s.proof != ProofWitnessed {
		t.Errorf("the suspicion is %v", s.proof)
	}
}

// Rule 3.6: a lost request costs no testimony, because it is repeated where nothing came of
// it.
func TestRequestsAreRepeated(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d", "e")
	_, helpers := c.failing("e")
	c.nack(helpers[0], true)
	c.nextEvent(TimerIndirect, 0)
	var want []string
	for _, name := range helpers[1:] {
		want = append(want, fmt.Sprintf("-> %s ping-req #%d e [e suspect 0 by %s]", name, c.detector.probe.number, helpers[0]))
	}
	c.want("to those that were silent", "", want...)
	if c.timers.tasks[TimerIndirect].armed {
		t.Error("requests are sent a third time")
	}
}

// Rule 3.2: the neighbour is probed until its silence is witnessed.
func TestNeighbourIsPassedOverOnceItsSilenceIsWitnessed(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b", "c", "d", "e")
	slot, _ := c.members.findNeighbour(c.self.id, c.suspicions.mayBeNeighbour)
	next := c.members.at(slot).id
	u, from := claim(next.name, next.life, Suspect, 0, "x", "y"), "b"
	if next.name == from {
		from = "c"
	}
	for _, proof := range []Proof{ProofSilent, ProofWitnessed} {
		u.Proof = proof
		if err := c.hear(from, gossip, u); err != nil {
			t.Fatal(err)
		}
		c.now++
		c.heard(from)
		slot, any := c.members.findNeighbour(c.self.id, c.suspicions.mayBeNeighbour)
		if is := any && c.members.at(slot).id == next; is != (proof == ProofSilent) {
			t.Errorf("a %v suspect is the neighbour: %v", proof, is)
		}
	}
}

func TestWitnessesDecideNothingAboutAnotherIncarnationOrLife(t *testing.T) {
	for name, spoil := range map[string]func(*testCore){
		"another incarnation": func(c *testCore) { c.know(claim("b", 1, Suspect, 1, "c")) },
		"another life":        func(c *testCore) { c.know(claim("b", 2, Alive, 0)) },
		"we are down":         func(c *testCore) { c.self.renewal.wanted, c.self.renewal.next = true, c.now.Add(time.Hour) },
	} {
		c := newTestCore(t, witnesses(), "a", "b", "c", "d")
		_, helpers := c.failing("b")
		spoil(c)
		for _, helper := range helpers {
			c.nack(helper, true)
		}
		c.wantThat(name, c.suspicions.proofOf(c.recordOf("b")) == ProofSilent)
	}
}
