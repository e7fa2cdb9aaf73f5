package swim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// newHolder returns the core a, which holds a stream to the first of the members that it returns.
func newHolder(t *testing.T, cfg Config) (c *testCore, ring []who) {
	t.Helper()
	cfg.HoldStreams, cfg.Notify.Gone = true, true
	c = newTestCore(t, cfg, "a", "b", "c", "d", "e")
	c.noProbes()
	for m := range c.Active() {
		ring = append(ring, m.ID)
	}
	distance := func(id who) uint64 { return c.ids.symbol(digestKey, id, 0) - c.ids.symbol(digestKey, c.self.id, 0) }
	slices.SortFunc(ring, func(a, b who) int { return cmp.Compare(distance(a), distance(b)) })
	c.run(time.Second)
	c.heard(ring[1].name)
	c.wantHeld(ring[0])
	c.HandleStream(ring[0], StreamOpened, c.out)
	c.out.Reset()
	return c, ring
}

// wantHeld checks the member of Held. The zero value stands for none.
func (c *testCore) wantHeld(want who) {
	c.t.Helper()
	got, ok := c.Held()
	if !ok {
		got = who{}
	}
	equal(c.t, "held", got, want)
}

// refusal is the update of another member about a process that is gone.
func refusal(of, by who) Update[who] {
	u := claim(of.name, of.life, Suspect, 0, by.name)
	u.Proof = ProofRefused
	return u
}

// Rule 11.1.
func TestStreamIsHeldToTheNextMemberOnceThatHasAnswered(t *testing.T) {
	c, ring := newHolder(t, Config{})
	equal(t, "error", c.hear(ring[1].name, gossip, claim(ring[0].name, 1, Suspect, 0, ring[1].name)), nil)
	c.wantHeld(ring[0])
	for i := 0; c.holds.target.id == ring[0]; i++ {
		c.out.Reset()
		equal(t, "error", c.hear(ring[1].name, gossip, claim(fmt.Sprint("x", i), 1, Alive, 0)), nil)
	}
	closer := c.holds.target.id
	c.wantHeld(who{})
	c.wantThat("the packet causes no other (rule 9.2)", len(c.sends()) == 0)
	c.run(c.cfg.RoundTrip / 64)
	c.wantThat("it is introduced", c.sentAny(closer.name+" announce"))
	equal(t, "error", c.hear(closer.name, Header[who]{Message: MessageFeed}), nil)
	c.wantHeld(closer)
	equal(t, "error", c.Leave(c.out), nil)
	c.wantHeld(who{})
}

// Rule 11.1.
func TestAttemptsToHoldAStreamBecomeRarer(t *testing.T) {
	c, ring := newHolder(t, Config{})
	pause := func() time.Duration {
		c.HandleStream(ring[0], StreamEnded, c.out)
		began := c.now
		for _, ok := c.Held(); !ok; _, ok = c.Held() {
			c.run(time.Second / 4)
			c.heard(ring[1].name)
		}
		return c.now.Sub(began)
	}
	for i := range 11 {
		equal(t, "pause", pause(), min(time.Second/4<<i, 64*time.Second))
	}
	c.HandleStream(ring[0], StreamOpened, c.out)
	c.run(time.Second)
	equal(t, "pause after a stream that lasted", pause(), time.Second/4)
	c.wantMember(ring[0].name, ring[0].name+" alive 0")
}

// Rule 11.6.
func TestStreamIsHeldButNotWatchedIfARefusalProvesNothing(t *testing.T) {
	for _, cfg := range []Config{{}, {HoldStreams: true, IgnoreRefusals: true}, {HoldStreams: true, LongestPause: Off}} {
		c := newTestCore(t, cfg, "a", "b")
		c.heard("b")
		_, isHeld := c.Held()
		equal(t, "held", isHeld, cfg.HoldStreams)
		c.HandleStream(who{"b", 1}, StreamBroken, c.out)
		c.wantThat("no dial", len(c.dials()) == 0)
	}
}

// Rule 3.7.
func TestRefusalsCanBeIgnored(t *testing.T) {
	c := newTestCore(t, Config{HoldStreams: true, IgnoreRefusals: true}, "a", "b")
	for _, said := range []Dialled{DialAccepted, DialRefused, DialClosed} {
		c.HandleDial(who{"b", 1}, said, c.out)
	}
	c.wantMember("b", "b alive 0")
}

// Rule 11.2.
func TestBrokenStreamIsFollowedByDialsAndAccusesNobody(t *testing.T) {
	c, ring := newHolder(t, Config{Period: time.Minute, RoundTrip: 500 * time.Millisecond})
	caller := ring[3] // its port was never open to us
	c.HandleStream(caller, StreamBroken, c.out)
	var times []int
	for ms := range 3000 {
		for range c.dials() {
			times = append(times, ms)
		}
		c.run(time.Millisecond)
	}
	equal(t, "dials", fmt.Sprint(times), "[0 8 32 125 500 2000]")
	c.HandleDial(caller, DialRefused, c.out) // the test is over
	c.wantMember(caller.name, caller.name+" alive 0")
	c.HandleStream(caller, StreamBroken, c.out)
	c.HandleDial(caller, DialRefused, c.out)
	c.wantMember(caller.name, caller.name+" suspect 0 by a")
	c.wantThat("the owner is told", strings.Contains(c.told(), "gone "+caller.name))
}

// Rules 11.3 and 11.4.
func TestTimeFromARefusalToTheVerdict(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		grace              time.Duration
		isClosed, isShared bool
		want               time.Duration
	}{
		{0, false, false, 750 * ms},
		{0, true, true, 750 * ms},
		{100 * ms, false, true, 250 * ms},
		{100 * ms, true, true, 100 * ms},
		{Off, true, false, 250 * ms},
		{Off, false, true, 250 * ms},
		{Off, true, true, 10 * ms}, // the step of the test
	} {
		c, ring := newHolder(t, Config{RestartGrace: test.grace})
		c.HandleStream(ring[0], StreamBroken, c.out)
		if c.HandleDial(ring[0], DialRefused, c.out); test.isClosed {
			c.HandleDial(ring[0], DialClosed, c.out)
		}
		if test.isShared {
			equal(t, "error", c.hear(ring[1].name, gossip, refusal(ring[0], ring[1])), nil)
		}
		equal(t, fmt.Sprintf("%+v", test), c.lasts(ring[0].name), test.want)
	}
}

// Rule 11.4.
func TestProcessThatIsBackWithinTheGraceHasRestarted(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.HandleDial(ring[0], DialRefused, c.out)
	c.HandleDial(ring[0], DialClosed, c.out)
	equal(t, "error", c.hear(ring[1].name, gossip, claim(ring[0].name, 1, Down, 0, ring[1].name, ring[2].name)), nil)
	c.run(740 * time.Millisecond)
	equal(t, "error", c.hear(ring[1].name, gossip, claim(ring[0].name, 2, Alive, 0)), nil)
	c.run(time.Second)
	if told := c.told(); strings.Contains(told, "down") || !strings.Contains(told, "rename") {
		t.Error(told)
	}
}

// Rule 11.4.
func TestGraceThatTwoOthersHaveGivenIsNotGivenAgain(t *testing.T) {
	for judges, want := range map[int]time.Duration{1: 750 * time.Millisecond, 2: 10 * time.Millisecond} {
		c, ring := newHolder(t, Config{})
		verdict := refusal(ring[0], ring[1])
		verdict.State = Down
		for _, judge := range ring[1:][:judges] {
			equal(t, "error", c.hear(judge.name, gossip, verdict), nil)
		}
		c.HandleDial(ring[0], DialRefused, c.out)
		c.HandleDial(ring[0], DialClosed, c.out)
		equal(t, fmt.Sprint(judges, " judges"), c.lasts(ring[0].name), want)
	}
}

// Rule 11.4.
func TestProcessThatIsBackLateInTheGraceGetsANotice(t *testing.T) {
	c, ring := newHolder(t, Config{Gossip: Task{Every: Off}})
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.HandleDial(ring[0], DialRefused, c.out)
	c.run(620 * time.Millisecond)
	c.wantThat("a first notice", c.sentAny(ring[0].name+" gossip"))
	c.run(10 * time.Millisecond)
	c.wantThat("a second one", c.sentAny(ring[0].name+" gossip"))
	equal(t, "time left", c.lasts(ring[0].name), 120*time.Millisecond)
}

// Rule 3.7. A firewall can begin to refuse at any time.
func TestRefusalsWithoutAClosedStreamAccuseNobody(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleStream(ring[0], StreamEnded, c.out)
	for _, id := range ring {
		for _, said := range []Dialled{DialAccepted, DialRefused, DialClosed} {
			c.HandleDial(id, said, c.out)
		}
		c.wantMember(id.name, id.name+" alive 0")
	}
}

// Rule 4.5. A firewall makes witnesses, too.
func TestWitnessesDoNotMakeARefusalCount(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleDial(ring[0], DialAccepted, c.out)
	witnessed := refusal(ring[0], ring[1])
	witnessed.Proof = ProofWitnessed
	equal(t, "error", c.hear(ring[1].name, gossip, witnessed), nil)
	c.HandleDial(ring[0], DialRefused, c.out)
	c.HandleDial(ring[0], DialClosed, c.out)
	equal(t, "proof", c.suspicions.proofOf(c.recordOf(ring[0].name)), ProofWitnessed)
}

// Rule 11.5.
func TestMembersThatDieTogetherAreFoundAlongTheRing(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleStream(ring[0], StreamBroken, c.out)
	equal(t, "dials", fmt.Sprint(c.dials()), fmt.Sprint([]string{ring[0].name}))
	for i, dead := range ring[:3] {
		c.HandleDial(dead, DialRefused, c.out)
		c.HandleDial(dead, DialClosed, c.out)
		c.wantMember(dead.name, dead.name+" suspect 0 by a")
		equal(t, "dials", fmt.Sprint(c.dials()), fmt.Sprint([]string{ring[i+1].name}))
	}
	c.wantHeld(ring[3])
}

// Rule 11.5.
func TestRingIsFollowedPastAMemberThatOthersAccuseFirst(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.HandleDial(ring[0], DialRefused, c.out)
	equal(t, "error", c.hear(ring[3].name, gossip, refusal(ring[1], ring[3])), nil)
	c.wantThat("the third is dialled", slices.Contains(c.dials(), ring[2].name))
}

// Rules 11.3 and 11.4.
func TestClosedSuspectGetsOneNotice(t *testing.T) {
	c, ring := newHolder(t, Config{Gossip: Task{Every: Off}})
	equal(t, "error", c.hear(ring[1].name, gossip, refusal(ring[0], ring[1])), nil)
	c.HandleDial(ring[0], DialClosed, c.out)
	for i, step := range []time.Duration{620, 10, 130} {
		c.run(step * time.Millisecond)
		equal(t, "a packet", c.sentAny(ring[0].name+" "), i == 1)
	}
	equal(t, "state", c.recordOf(ring[0].name).state, Down)
}

// Rule 11.5.
func TestFirewallOfTheMemberAfterADeadOneAccusesNobody(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleDial(ring[1], DialAccepted, c.out)
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.HandleDial(ring[0], DialRefused, c.out)
	c.HandleDial(ring[1], DialRefused, c.out)
	c.wantMember(ring[1].name, ring[1].name+" alive 0")
	c.HandleStream(ring[1], StreamBroken, c.out)
	c.HandleDial(ring[1], DialRefused, c.out)
	c.wantMember(ring[1].name, ring[1].name+" suspect 0 by a")
}

// Rule 11.7.
func TestFewMembersThatWereNeverReachedAreDialled(t *testing.T) {
	c, ring := newHolder(t, Config{})
	for i := range 2 * maxStrangerDials {
		name := fmt.Sprint("x", i)
		equal(t, "error", c.hear(ring[1].name, gossip, claim(name, 1, Alive, 0)), nil)
		equal(t, "error", c.hear(ring[1].name, gossip, refusal(who{name, 1}, ring[1])), nil)
	}
	equal(t, "dials", len(c.dials()), maxStrangerDials)
}

// Rule 11.8.
func TestSeedIsAskedDuringItsGrace(t *testing.T) {
	c, ring := newHolder(t, Config{})
	equal(t, "error", c.SetSeeds(ring[:1], c.out), nil)
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.HandleDial(ring[0], DialRefused, c.out)
	c.run(700 * time.Millisecond)
	equal(t, "announces", len(slices.DeleteFunc(c.announced(), func(to string) bool { return to != ring[0].name })), 2)
}

// Rule 11.8.
func TestFirstMemberIsFoundSoonAfterARestart(t *testing.T) {
	for _, others := range [][]string{{"b"}, {"b", "c"}, strings.Split("bcdefghijklm", "")} {
		c := newCluster(t, Config{HoldStreams: true}, append([]string{"a"}, others...)...)
		c.form()
		for _, name := range others {
			equal(t, "error", c.do(name, func(core *Core[who, string], rt Runtime[who]) error { return core.SetSeeds([]who{{"a", 1}}, rt) }), nil)
		}
		for life := 2; life < 6; life++ {
			c.run(10 * time.Second)
			c.crash("a")
			c.run(time.Duration(life) * 21 * time.Second)
			c.start("a", life)
			if c.run(3 * time.Second); c.core("a").NumActive() == 0 {
				t.Errorf("beside %d members, life %d is alone", len(others), life)
			}
		}
	}
}

// Rule 4.7.
func TestSuspectThatWasNeverReachedIsAskedBeforeItsVerdict(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b", "c")
	c.noProbes()
	equal(t, "error", c.Configure(Config{Gossip: Task{Every: Off}}, c.out), nil)
	equal(t, "error", c.hear("b", gossip, claim("x", 1, Suspect, 0, "b", "c")), nil)
	for began := c.now; !c.sentAny("x announce"); c.run(100 * time.Millisecond) {
		if c.heard("b"); c.now.Sub(began) > time.Minute {
			t.Fatal("it was not asked")
		}
	}
	equal(t, "error", c.hear("x", Header[who]{Message: MessageFeed, SrcIncarnation: 1}), nil)
	c.wantMember("x", "x alive 1")
}

// Rule 11.3. The second refusal changes no record.
func TestGuardAllowsAVerdictRightAfterTheSecondRefusal(t *testing.T) {
	c, ring := newHolder(t, Config{RestartGrace: Off})
	c.detector.armProbe()
	g := NewGuard(c.Core)
	rt := g.Watch(c.out)
	equal(t, "error", c.HandleData(c.encode(&Packet[who]{Header: Header[who]{Src: ring[1], Dst: c.self.id, Message: MessageGossip},
		Updates: []Update[who]{refusal(ring[2], ring[1])}}), rt), nil)
	for _, said := range []Dialled{DialRefused, DialClosed} {
		equal(t, "violation", g.Check(), nil)
		c.HandleDial(ring[2], said, rt)
	}
	for c.out.Wake() == 0 {
		for event := range c.out.Due() {
			equal(t, "violation", g.Check(), nil)
			g.Fired(event)
			equal(t, "error", c.HandleTimer(event, rt), nil)
		}
	}
	equal(t, "violation", g.Check(), nil)
	equal(t, "state", c.recordOf(ring[2].name).state, Down)
}

// Rules 11.2 and 11.5.
func TestGuessDoesNotWeakenTheTestOfABrokenStream(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleStream(ring[1], StreamBroken, c.out)
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.HandleDial(ring[0], DialRefused, c.out)
	c.HandleDial(ring[1], DialRefused, c.out)
	c.wantMember(ring[1].name, ring[1].name+" suspect 0 by a")
}

// Rule 11.9.
func TestNextMemberIsToldOfAProcessThatIsGone(t *testing.T) {
	for dead := range 3 {
		c, ring := newHolder(t, Config{})
		c.HandleStream(ring[dead], StreamBroken, c.out)
		c.HandleDial(ring[dead], DialRefused, c.out)
		c.HandleDial(ring[dead], DialClosed, c.out)
		if dead == 0 {
			c.wantThat("the one after it, which may be dead too, is not told", len(c.sends()) == 0)
		} else {
			c.wantThat("it is told at once", c.sentAny(ring[0].name+" gossip"))
		}
		c.run(c.cfg.Gossip.Every / earlyDivisor)
		c.wantThat("an early round follows", len(c.sends()) > 1)
	}
}

// Rule 11.9.
func TestMemberAfterTheDeadIsToldWhenItsStreamOpens(t *testing.T) {
	for _, dead := range []int{0, 2} {
		c, ring := newHolder(t, Config{})
		c.HandleStream(ring[0], StreamBroken, c.out)
		for _, id := range ring[:dead] {
			c.HandleDial(id, DialRefused, c.out)
			c.HandleDial(id, DialClosed, c.out)
		}
		c.run(500 * time.Millisecond)
		c.out.Reset()
		c.HandleStream(ring[dead], StreamOpened, c.out)
		sent := strings.Join(c.sends(), "\n")
		equal(t, sent, strings.Count(sent, "suspect"), dead)
	}
}

// Rule 4.5.
func TestRefusalThatAComparisonReportsIsTested(t *testing.T) {
	for _, holds := range []bool{true, false} {
		c := newTestCore(t, Config{HoldStreams: holds}, "a", "b", "c", "d")
		c.noProbes()
		equal(t, "error", c.Announce(who{"b", 1}, c.out), nil)
		suspect := c.members.at(c.members.slotOf(who{"c", 1}))
		equal(t, "error", c.hear("b", Header[who]{Message: MessageFeed}, refusal(suspect.id, who{"b", 1})), nil)
		equal(t, "dialled", slices.Contains(c.dials(), "c"), holds)
		equal(t, "proof", c.suspicions.proofOf(suspect), ProofSilent)
	}
}

// Rule 4.7. Their refutations were missed in a mass join.
func TestManySuspectsThatWereNeverReachedAreAskedInTurn(t *testing.T) {
	for _, accusers := range [][]string{{"b", "c", "d", "e"}, {"b", "c", "d"}} {
		c := newTestCore(t, Config{Gossip: Task{Every: Off}}, "a", "b", "c", "d", "e")
		c.noProbes()
		const suspects = 40
		for i := range suspects {
			equal(t, "error", c.hear("b", gossip, claim(fmt.Sprint("x", i), 1, Suspect, 0, accusers...)), nil)
		}
		for range 3000 {
			c.heard("b")
			c.out.Reset()
			c.run(10 * time.Millisecond)
			for _, to := range c.announced() {
				if to[0] == 'x' {
					equal(t, "error", c.hear(to, Header[who]{Message: MessageFeed, SrcIncarnation: 1}), nil)
				}
			}
		}
		for i := range suspects {
			c.wantMember(fmt.Sprint("x", i), fmt.Sprint("x", i, " alive 1"))
		}
	}
}

// Rule 11.4. A watchdog kills a process that hangs.
func TestGraceOfASuspectBeginsWithTheRefusal(t *testing.T) {
	for _, grace := range []time.Duration{750 * time.Millisecond, 2 * time.Second} {
		c, ring := newHolder(t, Config{RestartGrace: grace})
		equal(t, "error", c.hear(ring[1].name, gossip, claim(ring[0].name, 1, Suspect, 0, ring[1].name)), nil)
		c.run(3 * time.Second)
		c.heard(ring[1].name)
		c.HandleStream(ring[0], StreamBroken, c.out)
		c.HandleDial(ring[0], DialRefused, c.out)
		c.HandleDial(ring[0], DialClosed, c.out)
		equal(t, "grace", c.lasts(ring[0].name), grace)
	}
}
