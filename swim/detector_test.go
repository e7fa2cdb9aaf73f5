package swim

import (
	"errors"
	"testing"
	"time"
)

// Rules 3.1 and 3.2: probes are numbered in turn, and each member has one
// probe a round; of one member every probe is.
func TestEveryMemberIsProbedOnceARound(t *testing.T) {
	for _, known := range [][]string{{"b"}, {"b", "c"}, {"b", "c", "d", "e", "f"}} {
		c := newTestCore(t, calm(), "a", known...)
		var number uint32
		for range 4 {
			seen := make(map[string]bool)
			for range known {
				c.now = c.timers.tasks[TimerProbe].due
				c.detector.probe.acked = true
				if err := c.HandleTimer(Timer[who]{Kind: TimerProbe, Token: c.timers.tasks[TimerProbe].token}, c.out); err != nil {
					t.Fatal(err)
				}
				if number++; c.detector.probe.number != number {
					t.Errorf("probe %d has number %d", number, c.detector.probe.number)
				}
				target, isUnanswered := c.Probing()
				seen[target.name] = true
				c.detector.probe.acked = true
				_, isStillOpen := c.Probing()
				equal(t, "unanswered before and after the ack", [...]bool{isUnanswered, isStillOpen}, [...]bool{true, false})
			}
			if len(seen) != len(known) {
				t.Errorf("a round of %v probed %v", known, seen)
			}
		}
		equal(t, "answered probes: all but the running one", c.Stats().ProbesAnswered, uint64(number-1))
	}
}

// prober returns a core that has just pinged b.
func prober(t *testing.T, cfg Config, known ...string) *testCore {
	t.Helper()
	c := newTestCore(t, cfg, "a", append([]string{"b"}, known...)...)
	for c.detector.probe.target.name != "b" {
		c.detector.probe.acked, c.detector.probe.indirect = true, true
		c.now = c.timers.tasks[TimerProbe].due
		if err := c.HandleTimer(Timer[who]{Kind: TimerProbe, Token: c.timers.tasks[TimerProbe].token}, c.out); err != nil {
			t.Fatal(err)
		}
	}
	c.sends()
	return c
}

// indirect lets the round trip of the running probe pass.
func (c *testCore) indirect() error {
	c.now = c.timers.tasks[TimerIndirect].due
	return c.HandleTimer(Timer[who]{Kind: TimerIndirect, Token: c.timers.tasks[TimerIndirect].token}, c.out)
}

// Rule 3.4: k others are asked, never the target, suspects last.
func TestSuspectsAreAskedForHelpLast(t *testing.T) {
	cfg := calm()
	cfg.IndirectProbes = 2
	for range 20 {
		c := prober(t, cfg, "c", "d", "e", "f")
		c.know(claim("c", 1, Suspect, 0, "x"), claim("d", 1, Suspect, 0, "x"), claim("e", 1, Suspect, 0, "x"))
		if err := c.indirect(); err != nil {
			t.Fatal(err)
		}
		helpers := c.detector.probe.helpers
		if len(helpers) != 2 || helpers[0].id.name != "f" || helpers[1].id.name == "b" || helpers[1].id.name == "f" {
			t.Fatalf("asked %v", helpers)
		}
	}
	few := prober(t, cfg, "c")
	if err := few.indirect(); err != nil {
		t.Fatal(err)
	}
	few.want("there is only one", "", "-> c ping-req #1 b")
}

// Rule 3.3: only the right answer from the right member counts, each
// once, and silence is counted.
func TestOnlyTheRightAckSettlesAProbe(t *testing.T) {
	cfg := calm()
	c := prober(t, cfg, "c", "d")
	n := c.detector.probe.number
	if err := c.indirect(); err != nil {
		t.Fatal(err)
	}
	c.sends()
	stale := func(why, from string, h Header[who]) {
		t.Helper()
		before := c.Stats().Drops[DropStaleAck]
		if err := c.hear(from, h); err != DropStaleAck {
			t.Errorf("%s: %v", why, err)
		}
		if c.Stats().Drops[DropStaleAck] != before+1 || c.detector.probe.acked {
			t.Errorf("%s: settled %v", why, c.detector.probe.acked)
		}
		c.wantQuiet(why)
	}
	stale("another number", "b", Header[who]{Message: MessageAck, Number: n + 1})
	stale("another member", "c", Header[who]{Message: MessageAck, Number: n})
	forwarded := Header[who]{Message: MessageForwardedAck, Number: n, About: who{"b", 1}}
	other := forwarded
	other.About = who{"d", 1}
	stale("another target", "c", other)
	other = forwarded
	other.Number--
	stale("another number of a helper", "c", other)
	c.know(claim("e", 1, Alive, 0))
	c.told()
	stale("a member that we did not ask", "e", forwarded)
	if err := c.hear("c", forwarded); err != nil || !c.detector.probe.acked {
		t.Errorf("one that we asked: %v", err)
	}
	c.detector.probe.acked = false
	stale("it acks twice", "c", forwarded)
	if err := c.hear("d", forwarded); err != nil || !c.detector.probe.acked {
		t.Errorf("another that we asked: %v", err)
	}
}

// Rule 3.9: if the indirect stage was skipped, nobody is judged, and
// probing goes on.
func TestProbeWithoutItsIndirectStageIsVoid(t *testing.T) {
	c := prober(t, calm(), "c")
	c.now = c.timers.tasks[TimerProbe].due
	number := c.detector.probe.number
	err := c.HandleTimer(Timer[who]{Kind: TimerProbe, Token: c.timers.tasks[TimerProbe].token}, c.out)
	if !errors.Is(err, ErrIncompleteProbe) {
		t.Errorf("error %v", err)
	}
	if s := c.Stats(); s.ProbesVoid != 1 || s.ProbesFailed != 0 || s.Suspect != 0 {
		t.Errorf("%+v", s)
	}
	if !c.detector.probe.running || c.detector.probe.number != number+1 || !c.timers.tasks[TimerProbe].armed {
		t.Error("probing has stopped")
	}
}

// Rules 3.8 and 3.9: if the target was replaced or is gone, nobody is asked and
// nobody is judged; going idle clears the probe.
func TestProbeOfOneThatIsGoneIsDropped(t *testing.T) {
	for _, gone := range []Update[who]{claim("b", 2, Alive, 0), claim("b", 1, Left, 0)} {
		c := prober(t, calm(), "c")
		c.know(gone)
		c.told()
		if err := c.indirect(); err != nil {
			t.Error(err)
		}
		c.wantQuiet("nobody is asked about " + gone.String())
		if c.detector.probe.running {
			t.Errorf("%v: still probing", gone)
		}
		c.know(claim("c", 1, Left, 0), claim("b", 2, Left, 0))
		if c.detector.probe.running || c.timers.tasks[TimerProbe].armed {
			t.Errorf("%v: probing while idle", gone)
		}
	}
}

// Rule 1.4: a failed probe is notified on request, with its number.
func TestFailedProbeIsNotifiedOnRequest(t *testing.T) {
	cfg := calm()
	cfg.Notify.ProbeFailed = true
	c := prober(t, cfg)
	if err := c.indirect(); err != nil {
		t.Error(err)
	}
	c.run(time.Second)
	if got := c.told(); got != "probe-failed #1 b" {
		t.Errorf("told %q", got)
	}
}

// Rules 2.4 and 2.7: a core that lost its identity, and waits to renew, declares no member down.
func TestCoreThatLostItsIdentityDeclaresNobodyDown(t *testing.T) {
	c := prober(t, calm(), "c", "d")
	c.know(claim("c", 1, Suspect, 0, "x", "y"))
	c.self.renewal = renewal[who]{wanted: true, newest: who{"a", 1}, heard: true, next: c.now.Add(time.Hour)}
	c.run(time.Minute)
	if s := c.Stats(); s.ProbesFailed != 0 || s.Suspect != 1 || s.Down != 0 || s.ProbesVoid == 0 {
		t.Errorf("%+v", s)
	}
	c.self.renewal.wanted = false
	c.run(time.Minute)
	if s := c.Stats(); s.Down == 0 {
		t.Errorf("afterwards it still judges nobody: %+v", s)
	}
}

// Rule 3.3: a nack counts once from each helper, only for this probe and
// only until the helper forwards an ack; it does not end the probe.
func TestOnlyHelpersSayNackAndOnce(t *testing.T) {
	c := prober(t, confirming(), "c", "d")
	nack := Header[who]{Message: MessageNack, Number: c.detector.probe.number, About: who{"b", 1}}
	stale := func(why, from string, h Header[who]) {
		t.Helper()
		before := c.Stats().Drops[DropStaleAck]
		if err := c.hear(from, h); err != DropStaleAck || c.Stats().Drops[DropStaleAck] != before+1 {
			t.Errorf("%s: %v", why, err)
		}
		c.wantQuiet(why)
	}
	stale("nobody was asked yet", "c", nack)
	if err := c.indirect(); err != nil {
		t.Fatal(err)
	}
	c.sends()
	c.know(claim("e", 1, Alive, 0))
	c.told()
	stale("one that was not asked", "e", nack)
	stale("the target", "b", nack)
	other := nack
	other.About = who{"d", 1}
	stale("about another", "c", other)
	other = nack
	other.About = who{"b", 2}
	stale("about another life", "c", other)
	other = nack
	other.Number--
	stale("about another probe", "c", other)
	slot := must(c.members.find("c"))
	c.members.at(slot).flags &^= isVerified
	if err := c.hear("c", nack); err != nil {
		t.Error(err)
	}
	if c.members.at(slot).flags&isVerified == 0 {
		t.Error("a helper that answers with a nack has answered us")
	}
	stale("it says nack twice", "c", nack)
	if c.detector.probe.acked {
		t.Error("a nack settles the probe")
	}
	forwarded := nack
	forwarded.Message = MessageForwardedAck
	if err := c.hear("d", forwarded); err != nil || !c.detector.probe.acked {
		t.Errorf("the other acks: %v", err)
	}
	stale("it acked before", "d", nack)
}

// Rule 3.3: the answer that comes after the nack counts: nack and ack are a success.
func TestNackAndAckAreASuccess(t *testing.T) {
	for _, late := range []struct {
		why, from string
		message   Message
	}{
		{"the helper acks after its nack", "c", MessageForwardedAck},
		{"the target answers itself", "b", MessageAck},
	} {
		c := prober(t, confirming(), "c")
		c.health.score = 2
		if err := c.indirect(); err != nil {
			t.Fatal(err)
		}
		h := Header[who]{Message: MessageNack, Number: c.detector.probe.number, About: who{"b", 1}}
		if err := c.hear("c", h); err != nil {
			t.Error(err)
		}
		h.Message = late.message
		if !h.Message.HasAbout() {
			h.About = who{}
		}
		if err := c.hear(late.from, h); err != nil {
			t.Errorf("%s: %v", late.why, err)
		}
		c.nextEvent(TimerProbe, 0)
		c.wantHealth(late.why, 1)
		if s := c.Stats(); s.ProbesFailed != 0 || s.Suspect != 0 {
			t.Errorf("%s: %d probes failed, %d suspects", late.why, s.ProbesFailed, s.Suspect)
		}
	}
}

// Rule 3.3: a nack after the verdict is late, and takes nothing back.
func TestNackAfterTheVerdictIsStale(t *testing.T) {
	c := prober(t, confirming(), "c")
	if err := c.indirect(); err != nil {
		t.Fatal(err)
	}
	nack := Header[who]{Message: MessageNack, Number: c.detector.probe.number, About: who{"b", 1}}
	c.nextEvent(TimerProbe, 0)
	c.wantHealth("no nack came", 1)
	if err := c.hear("c", nack); err != DropStaleAck {
		t.Error(err)
	}
	c.wantHealth("it came too late", 1)
}

func TestFailedProbeWithoutNacks(t *testing.T) {
	g := newRig(t, "b", "c", "d")
	g.limits.Anonymous = true
	d := g.newDetector()
	d.startProbe()
	g.timers.disarm(TimerIndirect)
	d.handleIndirectTimer()
	equal(t, "helpers are asked again", g.timers.isArmed(TimerIndirect), false)
	d.endProbe()
	equal(t, "health score", g.health.score, 1)
	equal(t, "bad network", g.health.isNetworkBad(), true)
}

func TestAnswersOfAHelper(t *testing.T) {
	g := newRig(t, "b")
	g.know("n alive 0")
	d := g.newDetector()
	d.probe = probe[who]{target: who{"b", 1}, running: true, helpers: []helper[who]{{id: who{"n", 1}}}}
	h := &Header[who]{Src: who{"n", 1}, About: who{"b", 1}}
	g.in.Updates = updates(t, "b down 0")
	equal(t, "a verdict accuses", d.nackAccuses(h), true)
	g.in.Updates = updates(t, "c down 0")
	equal(t, "a verdict about another member accuses", d.nackAccuses(h), false)
	d.handleForwardedAck(h, g.record("n"))
	d.probe.helpers[0].accuses = true
	d.accuseIfUnanimous()
	equal(t, "the target after an ack", g.record("b").state, Alive)
	equal(t, "verified", g.record("n").isVerified(), true)
}

func TestAnswerShowsThatADatagramPortIsOpen(t *testing.T) {
	g := newRig(t, "b")
	g.limits.Datagrams = true
	g.newDetector().testPort(g.record("b"))
	equal(t, "dials", len(g.out.Dials), 0)
}

// The zero identity may be that of a member, and an idle detector has it as its target.
func TestZeroIdentityIsNotTakenForAnEmptyField(t *testing.T) {
	g := newRig(t, "b")
	g.restore(Update[who]{}, false)
	d := g.newDetector()
	d.handleIndirectTimer()
	equal(t, "helpers", len(d.probe.helpers), 0)
	equal[error](t, "ack", d.handleAck(&Header[who]{}, g.record("")), DropStaleAck)
	equal(t, "neighbour", g.members.isNeighbour(who{}), false)
	g.members.neighbour.self = g.self.id
	g.members.findNeighbour(g.self.id, g.suspicions.mayBeNeighbour)
	equal(t, "a neighbour was chosen", g.members.neighbour.known, true)
}
