package swim

import (
	"slices"
	"testing"
	"time"
)

// wantHealth checks the health score.
func (c *testCore) wantHealth(why string, want int) {
	c.t.Helper()
	if got := c.Stats().Health; got != want || c.health.score != want {
		c.t.Errorf("%s: our health score is %d, Stats say %d, want %d", why, c.health.score, got, want)
	}
}

// nextEvent lets the time of a task come, and hands its event back late by some.
func (c *testCore) nextEvent(k TimerKind, late time.Duration) {
	c.t.Helper()
	c.now = c.timers.tasks[k].due.Add(late)
	if err := c.HandleTimer(Timer[who]{Kind: k, Token: c.timers.tasks[k].token}, c.out); err != nil {
		c.t.Fatal(err)
	}
}

// answer has the target of the running probe answer it.
func (c *testCore) answer() {
	c.t.Helper()
	target := c.detector.probe.target
	if err := c.hear(target.name, Header[who]{Src: target, Message: MessageAck, Number: c.detector.probe.number}); err != nil {
		c.t.Fatal(err)
	}
}

// Rule 3.10: having to refute raises the health score, once in each incarnation. A suspicion
// that needs no refutation does not.
func TestRefutationsRaiseTheHealthScore(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.wantHealth("at first", 0)
	for _, test := range []struct {
		why  string
		u    Update[who]
		want int
	}{
		{"suspected", claim("a", 1, Suspect, 0, "b"), 1},
		{"suspected of the same by another", claim("a", 1, Suspect, 0, "c"), 1},
		{"down, below our incarnation", claim("a", 1, Down, 0, "c"), 1},
		{"suspected anew", claim("a", 1, Suspect, 1, "b"), 2},
		{"alive at ours", claim("a", 1, Alive, 2), 2},
		{"somebody else speaks for us", claim("a", 1, Alive, 5), 2},
		{"a later suspicion", claim("a", 1, Suspect, 9, "b"), 3},
		{"out of all bounds", claim("a", 1, Suspect, 1<<40, "b"), 4},
	} {
		if err := c.hear("b", gossip, test.u); err != nil {
			t.Errorf("%s: %v", test.why, err)
		}
		c.wantHealth(test.why, test.want)
	}
}

// Rule 3.10: being declared down raises the health score, once for each life, because we could
// not refute in time. A newer identity at our address does not, because it is another
// process.
func TestBeingDeclaredDownRaisesTheHealthScore(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	if err := c.hear("b", gossip, claim("a", 1, Down, 0, "b", "c")); err != nil {
		t.Error(err)
	}
	if got := c.Self().ID; got != (who{"a", 2}) {
		t.Fatalf("it is %v", got)
	}
	c.wantHealth("declared down", 1)
	for range 3 { // the renewal has to wait
		if err := c.hear("b", gossip, claim("a", 2, Down, 0, "b", "c")); err != nil {
			t.Error(err)
		}
	}
	c.wantHealth("declared down again, and told three times", 2)
	other := newTestCore(t, calm(), "a", "b", "c")
	if err := other.hear("b", gossip, claim("a", 7, Alive, 0)); err != nil {
		t.Error(err)
	}
	other.wantHealth("somebody else is there", 0)
}

// Rules 3.10 and 4.12: a pause raises the health score.
func TestPausesRaiseTheHealthScore(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.nextEvent(TimerProbe, c.Config().StallLimit)
	c.wantHealth("as late as may be", 0)
	c.answer()
	c.nextEvent(TimerProbe, c.Config().StallLimit+1)
	c.wantHealth("a moment later", 1)
}

// Rule 3.10: an answered probe lowers the health score by one; a void one does nothing.
func TestAnsweredProbesLowerTheHealthScore(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.health.score = 2
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("there was no probe", 2)
	c.answer()
	c.wantHealth("the period is not over", 2)
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("answered", 1)
	c.know(Update[who]{Member: Member[who]{ID: c.detector.probe.target, State: Left}})
	if err := c.indirect(); err != nil {
		t.Error(err)
	}
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("the target left", 1)
	c.now = c.timers.tasks[TimerProbe].due
	if err := c.HandleTimer(Timer[who]{Kind: TimerProbe, Token: c.timers.tasks[TimerProbe].token}, c.out); err != ErrIncompleteProbe {
		t.Error(err)
	}
	c.wantHealth("the probe was void", 1)
	c.answer()
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("answered again", 0)
	c.answer()
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("nothing is left to take away", 0)
}

// Rule 3.10: the health score is from 0 to MaxHealth, and always 0 without a maximum.
func TestHealthScoreHasBounds(t *testing.T) {
	for most, want := range map[int]int{Off: 0, 1: 1, 3: 3, 0: 8, 64: 20} {
		cfg := calm()
		cfg.MaxHealth = most
		c := newTestCore(t, cfg, "a", "b", "c")
		for i := range Incarnation(20) {
			if err := c.hear("b", gossip, claim("a", 1, Suspect, i, "b")); err != nil {
				t.Error(err)
			}
		}
		c.wantHealth("twenty refutations", want)
		c.nextEvent(TimerProbe, 0)
		factor := time.Duration(1 + want)
		if got := c.timers.tasks[TimerProbe].due.Sub(c.now); got != factor*c.Config().Period {
			t.Errorf("MaxHealth %d: a probe takes %v", most, got)
		}
		if got := c.timers.tasks[TimerIndirect].due.Sub(c.now); got != factor*c.Config().RoundTrip {
			t.Errorf("MaxHealth %d: others are asked after %v", most, got)
		}
	}
}

// Rule 3.10: the health score makes a probe longer, its period and its round trip, and nothing
// else: neither the timeout of a suspicion nor gossip.
func TestHealthScoreSlowsProbesAlone(t *testing.T) {
	cfg := confirming()
	cfg.Gossip = Task{Every: 200 * time.Millisecond, Num: 3}
	c := newTestCore(t, cfg, "a", "b", "c", "d", "e", "f")
	c.noProbes()
	c.health.score = 8
	if err := c.hear("c", gossip, claim("b", 1, Suspect, 0, "c")); err != nil {
		t.Error(err)
	}
	s := c.suspicionOf("b")
	if s.min != 4*time.Second || s.max != 24*time.Second {
		t.Errorf("b has from %v to %v to refute", s.min, s.max)
	}
	if got := c.timers.tasks[TimerGossip].due.Sub(c.now); got != 10*time.Millisecond {
		t.Errorf("gossip comes after %v", got)
	}
}

// Rule 3.10: when probes are answered again, the health score falls to 0, one by one.
func TestAnswersRestoreHealth(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.health.score = 8
	c.nextEvent(TimerProbe, 0)
	began := c.now
	for score := 8; score > 0; score-- {
		c.wantHealth("not all is well", score)
		c.answer()
		c.nextEvent(TimerProbe, 0)
	}
	c.wantHealth("after eight probes", 0)
	if took := c.now.Sub(began); took != 44*time.Second { // 9 + 8 + ... + 2
		t.Errorf("it took %v", took)
	}
}

// Rules 3.10 and 10.3: a lower MaxHealth holds at once.
func TestLowerMaxHealthHoldsAtOnce(t *testing.T) {
	for _, most := range []int{3, Off} {
		c := newTestCore(t, calm(), "a", "b", "c")
		c.health.score = 8
		cfg := c.Config()
		cfg.MaxHealth = most
		if err := c.Configure(cfg, c.out); err != nil {
			t.Fatal(err)
		}
		c.wantHealth("lowered", max(most, 0))
		c.nextEvent(TimerProbe, 0)
		c.answer()
		c.nextEvent(TimerProbe, 0)
		c.wantHealth("a probe was answered", max(most-1, 0))
	}
}

// Rule 3.10: each silent helper of a failed probe raises the health score by one. If all send
// nacks, only the target is silent. Without helpers that could send nacks, a failed
// probe counts one.
func TestSilentHelpersRaiseTheHealthScore(t *testing.T) {
	nobody := confirming()
	nobody.IndirectProbes = Off
	for _, test := range []struct {
		why   string
		cfg   Config
		known []string
		nacks int
		want  int
	}{
		{"all nacks", confirming(), []string{"c", "d", "e", "f"}, 3, 0},
		{"one is missing", confirming(), []string{"c", "d", "e", "f"}, 2, 1},
		{"two are missing", confirming(), []string{"c", "d", "e", "f"}, 1, 2},
		{"no nacks", confirming(), []string{"c", "d", "e", "f"}, 0, 3},
		{"a single helper, silent", confirming(), []string{"c"}, 0, 1},
		{"a single helper, heard", confirming(), []string{"c"}, 1, 0},
		{"nobody to ask", confirming(), nil, 0, 1},
		{"nobody is asked", nobody, []string{"c", "d"}, 0, 1},
	} {
		c := prober(t, test.cfg, test.known...)
		if err := c.indirect(); err != nil {
			t.Fatal(err)
		}
		for _, helper := range c.detector.probe.helpers[:test.nacks] {
			if err := c.hear(helper.id.name, Header[who]{Message: MessageNack, Number: c.detector.probe.number, About: who{"b", 1}}); err != nil {
				t.Errorf("%s: %v", test.why, err)
			}
		}
		c.wantHealth(test.why+", too early", 0)
		c.nextEvent(TimerProbe, 0)
		c.wantHealth(test.why, test.want)
		if s := c.Stats(); s.ProbesFailed != 1 || s.Suspect != 1 {
			t.Errorf("%s: %d probes failed, %d suspects", test.why, s.ProbesFailed, s.Suspect)
		}
		if got, want := c.timers.tasks[TimerProbe].due.Sub(c.now), time.Duration(1+test.want)*time.Second; got != want {
			t.Errorf("%s: the next verdict comes after %v, want %v", test.why, got, want)
		}
	}
}

// Rule 3.10: what says nothing about the target says nothing about us.
func TestVoidProbeKeepsTheHealthScore(t *testing.T) {
	c := prober(t, confirming(), "c", "d")
	if err := c.indirect(); err != nil {
		t.Fatal(err)
	}
	c.self.renewal = renewal[who]{wanted: true, newest: who{"a", 1}, heard: true, next: c.now.Add(time.Hour)}
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("nobody listens to this life any more", 0)
}

func TestHealthKnowsWhenItsTroublesEnd(t *testing.T) {
	g := newRig(t, "b", "c")
	g.cfg.DeafLimit, g.cfg.MaxHealth = Off, Off
	h := g.health
	h.notePause(time.Second)
	h.noteBadNetwork()
	g.wait(h.longestSuspicion() - 1)
	equal(t, "frozen, bad, good", [...]bool{h.isFrozen(), h.isNetworkBad(), h.isGoodSince(0)}, [...]bool{true, true, false})
	g.wait(1)
	equal(t, "a moment later", [...]bool{h.isFrozen(), h.isNetworkBad(), h.isGoodSince(0)}, [...]bool{false, false, true})
}

func TestOverdueTaskShowsAPause(t *testing.T) {
	g := newRig(t, "b")
	g.timers.arm(TimerForget, g.now, -time.Minute)
	g.timers.arm(TimerProbe, g.now, -g.cfg.StallLimit)
	equal(t, "good at the limit", g.health.isGoodSince(0), true)
	g.wait(1)
	equal(t, "good beyond it", g.health.isGoodSince(0), false)
	g.cfg.StallLimit = Off
	equal(t, "good without a limit", g.health.isGoodSince(0), true)
}

func TestPacketOfANewMemberIsNoSignOfABadNetwork(t *testing.T) {
	c := newCluster(t, Local(), "a", "b")
	c.form()
	equal(t, "bad network", c.core("a").health.isNetworkBad(), false)
}

// Rule 3.10: without members to probe, nothing would lower the score again.
func TestHealthScoreIsClearedOnlyWhenAllOthersHaveLeft(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	apply := func(u Update[who]) {
		t.Helper()
		if err := c.Apply(slices.Values([]Update[who]{u}), true, c.out); err != nil {
			t.Fatal(err)
		}
	}
	c.health.add(3)
	apply(claim("b", 1, Down, 0, "a", "c"))
	apply(claim("c", 1, Left, 0))
	c.wantHealth("one member has not left", 3)
	apply(claim("b", 1, Left, 0))
	c.wantHealth("all have left", 0)
	equal(t, "the pause is noticed", c.health.notePause(time.Minute), true)
	c.wantHealth("after a pause", 0)
}
