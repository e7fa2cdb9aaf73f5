package swim

import (
	"slices"
	"testing"
	"time"
)

// calm is a configuration in which nothing is sent but by probes and answers,
// all suspicions last equally long, and verdicts fall although nobody is heard.
func calm() Config {
	return Config{
		Gossip:        Task{Every: Off},
		Announce:      Task{Every: Off},
		AnnounceDown:  Task{Every: Off},
		Confirmations: Off,
		LongestPause:  Off,
		DeafLimit:     Off,
	}
}

// Rule 4.1: a member that only learnt of a suspicion runs its deadline too, one
// dissemination time later than an accuser.
func TestReceiverOfASuspicionRunsItsDeadline(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	start := c.now
	if err := c.hear("c", gossip, claim("b", 1, Suspect, 0, "c", "d")); err != nil {
		t.Error(err)
	}
	s := c.suspicions.at(c.members.at(must(c.members.find("b"))).suspicion)
	least := 4 * time.Second        // max(1, log10 4) · 4 periods
	spread := 3 * c.Config().Period // four members: three doublings
	if got := s.deadline().Sub(start); got != least+spread {
		t.Errorf("deadline after %v, want %v", got, least+spread)
	}
	c.detector.probe = probe[who]{target: who{"b", 1}, running: true, indirect: true}
	c.now = c.now.Add(time.Second)
	c.begin(c.out)
	if err := c.detector.endProbe(); err != nil {
		t.Error(err)
	}
	c.end()
	if got := s.deadline().Sub(start); got != least {
		t.Errorf("as an accuser: deadline after %v, want %v", got, least)
	}
	c.wantMember("b", "b suspect 0 by c+d+a")
}

func must[T any](v T, ok bool) T {
	if !ok {
		panic("not found")
	}
	return v
}

// Rules 4.8 and 4.11: only a member that went down in that very step gets a
// turn-undead, and never an unconfirmed one.
func TestOnlyARealVerdictTurnsUndead(t *testing.T) {
	undead := func(c *testCore) int { return int(c.Stats().Sent[MessageTurnUndead]) }
	for _, test := range []struct {
		name string
		by   []string
		then Update[who] // heard before the deadline, if it names anybody
		want string
		sent int
	}{
		{"two accusers", []string{"c", "d"}, Update[who]{}, "b down 0 by c+d", 1},
		{"an unconfirmed verdict", []string{"c"}, Update[who]{}, "b suspect 0 by c", 0},
		{"refuted in time", []string{"c", "d"}, claim("b", 1, Alive, 1), "b alive 1", 0},
		{"left in time", []string{"c", "d"}, claim("b", 1, Left, 0), "b left", 0},
	} {
		c := newTestCore(t, calm(), "a", "b", "c", "d")
		c.noProbes() // the deadline alone decides
		c.know(claim("b", 1, Suspect, 0, test.by...))
		c.run(2 * time.Second)
		if test.then.ID.name != "" {
			c.know(test.then)
		}
		c.run(30 * time.Second)
		c.wantMember("b", test.want)
		if got := undead(c); got != test.sent {
			t.Errorf("%s: %d times turn-undead, want %d", test.name, got, test.sent)
		}
	}
}

// Rule 4.10: a Down that is heard accuses; our own deadline decides, unless the
// member had its time already.
func TestDownThatIsHeardOnlyAccuses(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	down := claim("b", 1, Down, 0, "c", "d")
	if err := c.hear("c", gossip, down); err != nil {
		t.Error(err)
	}
	c.wantMember("b", "b suspect 0 by c+d")
	c.run(3999 * time.Millisecond)
	if err := c.hear("c", gossip, down); err != nil {
		t.Error(err)
	}
	c.want("it has not had its time", "")
	c.run(time.Millisecond)
	if err := c.hear("c", gossip, down); err != nil {
		t.Error(err)
	}
	c.want("now it has", "down b (accused by c, 1 confirmed, told)")
	c.know(claim("e", 1, Down, 0, "c"))
	c.want("about an unknown address it is a tombstone", "")
	c.wantMember("e", "e down 0 by c")
}

// Rule 4.8: a second accuser makes an unconfirmed member down for all, without a second
// event; a refutation brings the member back in the same life.
func TestUnconfirmedMemberIsConfirmedOrRefutes(t *testing.T) {
	for _, test := range []struct {
		name string
		then Update[who]
		want string
		sent string
	}{
		{"confirmed", claim("b", 1, Suspect, 0, "d"), "b down 0 by c+d", ""},
		{"confirmed by a verdict", claim("b", 1, Down, 0, "c", "d"), "b down 0 by c+d", ""},
		{"refuted", claim("b", 1, Alive, 1), "b alive 1", "up b"},
		{"refuted and suspected again", claim("b", 1, Suspect, 1, "d"), "b suspect 1 by d", "up b"},
	} {
		c := newTestCore(t, calm(), "a", "b", "c", "d")
		c.noProbes()
		c.know(claim("b", 1, Suspect, 0, "c"))
		c.run(30 * time.Second)
		c.want(test.name, "down b (accused by c, 0 confirmed, own deadline)", "-> b gossip [b suspect 0 by c]")
		if m, _ := c.Member("b"); m.State != Down || c.Stats().Unconfirmed != 1 || c.NumActive() != 2 {
			t.Errorf("%s: to its owner it is %v, %+v", test.name, m, c.Stats())
		}
		if err := c.hear("d", gossip, test.then); err != nil {
			t.Error(err)
		}
		if got := c.told(); got != test.sent {
			t.Errorf("%s: told %q, want %q", test.name, got, test.sent)
		}
		c.wantMember("b", test.want)
	}
}

// Rule 4.8: an unconfirmed member is neither probed nor in feeds; its packets are answered
// by the suspicion.
func TestUnconfirmedMemberLearnsOfTheSuspicionFromAnswers(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.noProbes()
	c.know(claim("b", 1, Suspect, 0, "c"))
	c.run(30 * time.Second)
	c.told()
	c.sends()
	ping := Header[who]{Message: MessagePing, Number: 9}
	if err := c.hear("b", ping); err != nil {
		t.Error(err)
	}
	c.want("an ack with the suspicion", "", "-> b ack #9 [b suspect 0 by c]")
	c.hear("b", Header[who]{Message: MessageAnnounce})
	c.sends()
	c.now = c.now.Add(time.Minute)
	if err := c.HandleData(c.encode(&Packet[who]{Header: Header[who]{Src: who{"b", 1}, Dst: c.Self().ID, Message: MessageAnnounce}, PadTo: 600}), c.out); err != nil {
		t.Error(err)
	}
	c.want("a feed with the suspicion", "", "-> b feed [b suspect 0 by c, c alive 0]")
	if err := c.HandleData(c.encode(&Packet[who]{Header: Header[who]{Src: who{"c", 1}, Dst: c.Self().ID, Message: MessageAnnounce}, PadTo: 600}), c.out); err != nil {
		t.Error(err)
	}
	c.want("nobody else is fed with it", "", "-> c feed")
}

// Rule 4.1: a deadline acts on the incarnation that it was set for.
func TestDeadlineOfAnEarlierSuspicionDoesNothing(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	c.know(claim("b", 1, Suspect, 0, "c", "d"))
	c.run(5 * time.Second)
	c.know(claim("b", 1, Suspect, 1, "c", "d"))
	c.run(5 * time.Second) // past the first deadline, 7 s after the first suspicion
	c.wantMember("b", "b suspect 1 by c+d")
	c.run(2 * time.Second)
	c.wantMember("b", "b down 1 by c+d")
}

// Rule 4.1: deadlines survive Idle and new settings.
func TestDeadlinesSurviveIdleAndConfigure(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.know(claim("b", 1, Suspect, 0, "c", "d"))
	cfg := c.Config()
	cfg.SuspicionFactor, cfg.Period, cfg.RoundTrip = 100, 10*time.Second, time.Second
	if err := c.Configure(cfg, c.out); err != nil {
		t.Error(err)
	}
	c.run(6 * time.Second) // 4 s and two doublings of a period
	c.wantMember("b", "b down 0 by c+d")
}

// The accusers are a set: the latest life of each, the smallest four, never the
// accused itself, and never ourselves by hearsay.
func TestAccusersAreASet(t *testing.T) {
	c := newTestCore(t, calm(), "a", "m", "z")
	hear := func(by ...who) {
		t.Helper()
		u := claim("m", 1, Suspect, 0)
		u.By = by
		if err := c.know(u); err != nil {
			t.Error(err)
		}
	}
	hear(who{"q", 1}, who{"a", 1}, who{"m", 3})
	c.wantMember("m", "m suspect 0 by q")
	hear(who{"q", 2}, who{"p", 1})
	c.wantMember("m", "m suspect 0 by q2+p")
	hear(who{"q", 1}, who{"s", 1}, who{"r", 1})
	hear(who{"b", 1})
	var by []who
	for u := range c.State() {
		if u.ID.name == "m" {
			by = slices.Clone(u.By)
		}
	}
	slices.SortFunc(by, func(x, y who) int { return int(x.name[0]) - int(y.name[0]) })
	if want := []who{{"b", 1}, {"p", 1}, {"q", 2}, {"r", 1}}; !slices.Equal(by, want) {
		t.Errorf("accusers %v, want %v", by, want)
	}
}

// Rule 3.8: a failed probe counts for the incarnation that was probed, also when others
// suspect the member already.
func TestFailedProbeAccusesAtTheIncarnationProbed(t *testing.T) {
	fail := func(c *testCore) {
		c.detector.probe = probe[who]{target: who{"b", 1}, running: true, indirect: true}
		c.begin(c.out)
		c.detector.endProbe()
		c.end()
	}
	c := newTestCore(t, calm(), "a", "b", "c")
	fail(c)
	c.wantMember("b", "b suspect 0 by a")
	c.want("it hears of it at once", "", "-> b gossip [b suspect 0 by a]")
	c.know(claim("b", 1, Alive, 1))
	fail(c)
	c.wantMember("b", "b alive 1")
	c.know(claim("b", 1, Suspect, 1, "c"))
	c.detector.probe.inc = 1
	c.detector.probe = probe[who]{target: who{"b", 1}, inc: 1, running: true, indirect: true}
	c.begin(c.out)
	c.detector.endProbe()
	c.end()
	c.wantMember("b", "b suspect 1 by c+a")
}

// Rule 4.7: before a verdict the suspect is sent a final notice, once for each time
// that it has: gossip may have missed us with its refutation.
func TestSuspectGetsAFinalNotice(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	c.know(claim("b", 1, Suspect, 0, "c", "d"))
	c.run(6*time.Second - 1) // Min and three rounds of gossip, less two round trips
	c.wantQuiet("not yet")
	c.run(1)
	c.want("a final notice", "", "-> b gossip [b suspect 0 by c+d]")
	c.run(time.Second - 1)
	c.wantQuiet("once")
	if err := c.hear("b", Header[who]{Message: MessageGossip, SrcIncarnation: 1}); err != nil {
		t.Error(err)
	}
	c.run(30 * time.Second)
	c.wantMember("b", "b alive 1")
	c.sends()
	c.know(claim("b", 1, Suspect, 1, "c", "d"))
	c.run(6 * time.Second)
	c.want("the next suspicion", "", "-> b gossip [b suspect 1 by c+d]")
	c.run(time.Second)
	c.want("no answer", "down b (accused by c, 1 confirmed, own deadline)", "-> b turn-undead b down 1")
}

func TestOneAccuserIsEnoughInAFormatThatNamesNone(t *testing.T) {
	c := newStill(t, calm())
	c.limits.Anonymous = true
	c.unconfirm("b")
	c.wantThat("b is down", c.Stats().Down == 1)
}

func TestUnconfirmedMemberIsToldOfItsSecondAccuser(t *testing.T) {
	c := newStill(t, calm())
	c.unconfirm("b")
	c.hear("d", gossip, claim("b", 1, Suspect, 0, "d"))
	c.inside(c.notices.notifyAgain)
	c.wantThat("b hears that it is down", c.sentAny("b gossip [b down"))
}

func TestRefutedSuspicionGivesItsPlaceBack(t *testing.T) {
	c := newStill(t, calm())
	c.know(claim("b", 1, Suspect, 0, "c"), claim("b", 1, Alive, 1), claim("x", 1, Down, 0, "c"), claim("x", 1, Alive, 1), claim("y", 1, Down, 0, "c"), claim("y", 1, Left, 0))
	c.know(claim("z", 1, Down, 0), claim("z", 1, Down, 0), claim("z", 1, Suspect, 0), claim("y", 1, Suspect, 0, "c"))
	c.run(time.Minute)
	c.wantThat("all are free", len(c.suspicions.free) == int(c.suspicions.used))
}

func TestLateEventOfASuspicionShowsAPause(t *testing.T) {
	c := newStill(t, Config{})
	c.loseEvents()
	c.know(claim("b", 1, Suspect, 0, "c"))
	c.now = c.now.Add(time.Minute)
	c.HandleTimer(Timer[who]{Kind: TimerSuspicion, Token: c.suspicionOf("b").token, ID: who{"b", 1}}, c.out)
	c.wantThat("we paused", c.Stats().Pauses == 1)
}

func TestWitnessedSuspectGetsTwoFinalNotices(t *testing.T) {
	c, u := newStill(t, witnesses()), claim("b", 1, Suspect, 0, "c", "d")
	u.Proof = ProofWitnessed
	c.HandleUpdate(u, c.out)
	c.lasts("b", "c")
	c.wantThat("two were sent", c.Stats().Sent[MessageGossip] == 2)
}

func TestSuspicionHasOneTimerEvent(t *testing.T) {
	g := newRig(t, "b", "c")
	g.know("b suspect 0 by c+d")
	r, s := g.record("b"), g.suspicion("b")
	g.suspicions.scheduleCheck(r, s)
	equal(t, "events for the same time", g.out.Len(), 1)
	s.ownProbe = true
	g.now = s.due.Add(g.cfg.Period)
	g.suspicions.accuseToo(r)
	equal(t, "events after a period", g.out.Len(), 1)
	g.wait(1)
	g.suspicions.accuseToo(r)
	equal(t, "events when the first is taken for lost", g.out.Len(), 2)
	g.suspicions.fire(Timer[who]{TimerSuspicion, s.token, who{"unknown", 1}})
	for _, want := range []bool{true, false} {
		_, _, ok := g.suspicions.fire(Timer[who]{TimerSuspicion, s.token, r.id})
		equal(t, "the event counts", ok, want)
	}
	g.suspicions.accuseToo(r)
	g.know("b suspect 0 by c")
	equal(t, "events after it came, and nothing changed", g.out.Len(), 2)
}

// Rule 4.8: an unconfirmed member has no deadline any more. Only a second accuser or a verdict ends it.
func TestUnconfirmedMemberWaitsForOthers(t *testing.T) {
	g := newRig(t, "b", "c")
	g.unconfirm("b")
	u := claim("b", 1, Suspect, 0, "c")
	u.Proof = ProofWitnessed
	g.apply(&u, origin{})
	g.suspicions.restart()
	step, _ := g.suspicions.decide(0, g.record("b"))
	if s := g.suspicion("b"); s.armed || s.proof != ProofSilent || step != stepNone || !g.record("b").isUnconfirmed() {
		t.Errorf("step %d of %+v", step, s)
	}
	g.know("b down 0")
	equal(t, "after a verdict", g.record("b").state, Down)
}

func TestCauseNamesTheAccusers(t *testing.T) {
	g := newRig(t, "b")
	g.know("b suspect 0")
	equal(t, "cause", g.suspicions.cause(0, g.record("b"), true), Cause[who]{Gossiped: true})
	g.know("b suspect 0 by c+d")
	equal(t, "with two", g.suspicions.cause(0, g.record("b"), false), Cause[who]{Accuser: who{"c", 1}, Confirmed: 1, Others: [...]who{{"d", 1}, {}, {}}})
}

func TestSuspectGetsNoNoticeWhileItMayAnswerTheFinalOne(t *testing.T) {
	g := newRig(t, "b")
	g.know("b suspect 0")
	g.suspicion("b").noticeSent = g.now
	step, _ := g.suspicions.decide(0, g.record("b"))
	equal(t, "step", step, stepWait)
}
