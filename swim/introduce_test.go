package swim

import (
	"slices"
	"testing"
	"time"
)

// Rule 3.11: a member that others named gets one introduction, a small packet, until it
// answers.
func TestUnreachedMemberIsIntroducedOnce(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 1}, &stated{}, "b")
	c.noProbes()
	if err := c.hear("b", gossip, claim("n", 1, Alive, 0)); err != nil {
		t.Fatal(err)
	}
	c.told()
	n := who{"n", 1}
	if err := c.SendState(n, []byte("one"), c.out); err != nil || c.Reached(n) {
		t.Error("n is met before it answered")
	}
	if len(c.out.Packets) != 1 || len(c.out.Packets[0].Data) != introductionSize {
		t.Errorf("sent %v", c.out.Packets)
	}
	c.want("the first time", "", "-> n announce")
	c.SendState(n, []byte("two"), c.out)
	c.wantQuiet("the second time")
	if err := c.hear("n", Header[who]{Message: MessageFeed}); err != nil {
		t.Error(err)
	}
	if !c.Reached(n) {
		t.Error("n answered, and is not met")
	}
	c.want("it has answered", "", "-> n state +2 payloads")
}

// introducing returns a core that has a round of gossip for n, which has never answered it.
func introducing(t *testing.T) *testCore {
	c := newTestCore(t, calm(), "a", "b")
	c.noProbes()
	if err := c.hear("b", gossip, claim("n", 1, Alive, 0)); err != nil {
		t.Fatal(err)
	}
	c.begin(c.out)
	c.introductions.introduce(c.members.slotOf(who{"n", 1}), true)
	c.end()
	c.want("the round", "up n", "-> n announce")
	return c
}

// Rule 3.11.
func TestGossipFollowsTheFirstAnswer(t *testing.T) {
	c := introducing(t)
	if err := c.hear("n", Header[who]{Message: MessageFeed}); err != nil {
		t.Error(err)
	}
	c.want("it has answered", "", "-> n gossip [n alive 0]")
}

// Rule 3.11: the answer may lie unread.
func TestSlowMemberSuspectsNoneForAnIntroduction(t *testing.T) {
	for _, test := range []struct {
		health int
		pause  time.Duration
		want   State
	}{{0, 0, Suspect}, {2, 0, Alive}, {0, time.Second, Alive}} {
		c := introducing(t)
		c.cfg.MaxHealth = 8
		c.health.add(test.health)
		c.begin(c.out)
		c.Core.now = c.Core.now.Add(2 * c.cfg.Period)
		c.handlePause(test.pause)
		c.introductions.expire()
		c.end()
		if m, _ := c.Member("n"); m.State != test.want {
			t.Errorf("%+v: %v", test, m)
		}
	}
}

func TestIntroductionIsUnansweredAfterAPeriod(t *testing.T) {
	c, n := newStill(t, calm()), who{"n", 1}
	c.hear("b", gossip, claim("n", 1, Alive, 0))
	introduce := func() { c.inside(func() { c.introductions.introduce(c.members.slotOf(n), false) }) }
	after := func(d time.Duration) bool {
		c.run(d)
		c.know()
		return c.Unanswered(n)
	}
	c.wantThat("it was not asked", !after(0))
	introduce()
	c.wantThat("it has a period", !after(c.cfg.Period) && after(1) && after(time.Minute))
	introduce()
	c.wantThat("a second try gives it no more", after(0))
	c.know(claim("n", 1, Alive, 0))
	c.wantThat("the owner named it", !after(0) && !c.Reached(who{"n", 2}) && !c.Reached(who{"x", 1}))
}

func TestUnreachedSuspectIsLeftAloneOnceItIsGivenUp(t *testing.T) {
	for accusers := 1; accusers <= 2; accusers++ {
		for _, send := range []func(*testCore, uint32){func(c *testCore, to uint32) { c.introductions.introduce(to, false) }, func(c *testCore, to uint32) { c.notices.alertSuspect(to) }} {
			c := newStill(t, calm())
			c.hear("b", gossip, claim("n", 1, Suspect, 0, []string{"b", "c"}[:accusers]...))
			for range 2 {
				c.inside(func() { send(c, c.members.slotOf(who{"n", 1})) })
			}
			c.wantThat("one packet, or none with two accusers", len(c.sends()) == 2-accusers)
		}
	}
}

func TestMemberThatNeverAnswersIsSuspectedAndNeverHelps(t *testing.T) {
	c := newTestCore(t, witnesses(), "a", "b")
	c.hear("b", gossip, claim("n", 1, Alive, 0), claim("s", 1, Suspect, 0, "b"))
	_, helpers := c.failing("b")
	c.wantThat("there is no helper", len(helpers) == 0)
	for range 8 {
		c.answer()
		c.nextEvent(TimerProbe, 0)
		c.wantThat("b alone is probed", c.detector.probe.target.name == "b")
	}
	c.wantMember("n", "n suspect 0 by a")
	c.wantThat("it is given up", c.suspicions.weAccuse(c.recordOf("n")))
}

func TestGossipWaitsOnlyForItsOwnIntroduction(t *testing.T) {
	g := newRig(t)
	g.know("m alive 0, n alive 0")
	g.introductions.introduce(g.slot("m"), true)
	g.introductions.introduce(g.slot("n"), false)
	equal(t, "for n", g.introductions.noteAnswer(g.record("n")), false)
	equal(t, "for m", g.introductions.noteAnswer(g.record("m")), true)
}

func TestOutcomesOfAnIntroduction(t *testing.T) {
	for record, want := range map[string]State{"x alive 0": Suspect, "n alive 0": Alive, "a left": Alive} {
		g := newRig(t)
		g.know("n alive 0")
		g.introductions.introduce(0, false)
		g.restore(updates(t, record)[0], false)
		g.wait(time.Minute)
		g.introductions.expire()
		equal(t, "after our owner applied "+record, g.record("n").state, want)
		if want == Suspect {
			g.introductions.introduce(0, false)
			equal(t, "introductions after our accusation", len(g.introductions.list), 0)
		}
	}
}

// Rule 3.11: a driver repeats its announces faster than the seed may answer (rule 9.4). If the only
// feed is lost, these must not postpone the introduction as if each had been given its time.
func TestQuickAnnouncesDoNotPostponeAnIntroduction(t *testing.T) {
	c, seed := newStill(t, calm()), who{"n", 1}
	c.hear("n", gossip)
	for range 8 {
		c.inside(func() { equal(t, "the error", c.join.announceTo(seed, firstPage), nil) })
		c.run(c.cfg.Period / 20)
	}

	var periods []int
	for period := range 40 {
		c.inside(func() {
			if c.contacts.tryRequest(seed, c.cfg.Period) {
				periods = append(periods, period)
			}
		})
		c.run(c.cfg.Period)
	}
	if want := []int{3, 9, 21}; !slices.Equal(periods, want) {
		t.Errorf("it is asked in the periods %v, want %v", periods, want)
	}
}

// Rule 3.11: the silence of one process says nothing about its successor, even if the member was
// active throughout. But a peer may have made up the identities of any other address.
func TestOnlyRestartedSeedsEndTheirBackoff(t *testing.T) {
	for name, isSeed := range map[string]bool{"seed": true, "other": false} {
		g := newRig(t)
		equal(t, "the error", g.contacts.setSeeds([]who{{"seed", 0}}), nil)
		g.know(name + " alive 0")
		for range 5 {
			g.wait(time.Minute)
			g.contacts.noteRequest(who{name, 1})
		}

		successor := who{name, 2}
		g.restore(Update[who]{Member: Member[who]{ID: successor}}, false)
		g.wait(2*g.cfg.Period - 1)
		equal(t, name+" is asked early", g.contacts.tryRequest(successor, g.cfg.Period), false)
		g.wait(1)
		equal(t, name+" is asked in time", g.contacts.tryRequest(successor, g.cfg.Period), isSeed)
	}
}
