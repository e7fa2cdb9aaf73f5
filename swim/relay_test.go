package swim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// Rules 3.3, 3.5 and 9.6: one indirect ping for each request, one forwarded ack for
// each answer, and no more relays than the limits say.
func TestRelaysAreBounded(t *testing.T) {
	c := newTestCore(t, Config{MaxRelays: 10}, "a", "b", "c", "d")
	ask := func(from string, number uint32) error {
		return c.hear(from, Header[who]{Message: MessagePingReq, Number: number, About: who{"d", 1}})
	}
	for i := range uint32(8) {
		if err := ask("b", i); err != nil {
			t.Error(err)
		}
	}
	c.sends()
	if err := ask("b", 8); err != DropRelayFull {
		t.Errorf("a ninth for one asker: %v", err)
	}
	c.wantQuiet("a ninth for one asker")
	for i := range uint32(3) {
		if err := ask("c", 20+i); err != nil {
			t.Error(err)
		}
	}
	if s := c.Stats(); s.Relays != 10 || s.Drops[DropRelayFull] != 2 {
		t.Errorf("%d relays, %d dropped: the oldest makes room", s.Relays, s.Drops[DropRelayFull])
	}
	c.sends()
	ack := Header[who]{Message: MessageIndirectAck, Number: 0, About: who{"b", 1}}
	if err := c.hear("d", ack); err != DropNoRelay {
		t.Errorf("the oldest relay: %v", err)
	}
	ack.Number = 3
	if err := c.hear("c", ack); err != DropNoRelay {
		t.Errorf("an ack of another member: %v", err)
	}
	if err := c.hear("d", ack); err != nil {
		t.Error(err)
	}
	c.want("the asker hears of it once", "", "-> b forwarded-ack #3 d")
	if err := c.hear("d", ack); err != DropNoRelay {
		t.Errorf("twice: %v", err)
	}
	c.now = c.now.Add(c.Config().Period)
	if err := c.hear("d", Header[who]{Message: MessagePing}); err != nil || c.Stats().Relays != 0 {
		t.Errorf("after the deadline: %v, %d relays are said to be in flight", err, c.Stats().Relays)
	}
	ack.Number = 4
	if err := c.hear("d", ack); err != DropNoRelay {
		t.Errorf("after the deadline: %v", err)
	}
}

// Rules 3.3 and 3.5: relays go only to active members.
func TestRelaysServeOnlyActiveTargets(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "d")
	c.know(claim("e", 1, Down, 0, "x", "y"))
	c.told()
	for _, test := range []struct {
		why, from string
		about     who
	}{
		{"a target that is down", "b", who{"e", 1}},
		{"an unknown target", "b", who{"q", 1}},
		{"another life of the target", "b", who{"d", 2}},
		{"the asker itself", "b", who{"b", 1}},
	} {
		h := Header[who]{Message: MessagePingReq, Number: 1, About: test.about}
		if err := c.hear(test.from, h); err != DropRelayRefused {
			t.Errorf("%s: %v", test.why, err)
		}
		c.wantQuiet(test.why)
	}
	if got := c.Stats().Drops[DropRelayRefused]; got != 4 {
		t.Errorf("%d counted", got)
	}
}

// Rule 9.6, and an asker that is gone when its answer comes.
func TestAnswerForAnAskerThatIsGoneIsNotPassedOn(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "d")
	if err := c.hear("b", Header[who]{Message: MessagePingReq, Number: 1, About: who{"d", 1}}); err != nil {
		t.Error(err)
	}
	c.want("the request", "", "-> d indirect-ping #1 b")
	c.know(claim("b", 1, Left, 0))
	c.told()
	if err := c.hear("d", Header[who]{Message: MessageIndirectAck, Number: 1, About: who{"b", 1}}); err != nil {
		t.Error(err)
	}
	c.wantQuiet("nobody asks any more")
}

// askRelay has a member ask for a probe of another, and for a nack after some
// milliseconds, and overlooks what that sends.
func (c *testCore) askRelay(from string, number uint32, about string, nackAfter uint32) {
	c.t.Helper()
	if err := c.hear(from, Header[who]{Message: MessagePingReq, Number: number, NackAfter: nackAfter, About: who{about, 1}}); err != nil {
		c.t.Fatal(err)
	}
	c.sends()
}

// Rule 3.5: a relay whose target is silent sends a nack when the asker requested it, once. A
// late answer is forwarded all the same.
func TestRelaySaysNackInTimeAndOnce(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	c.askRelay("b", 1, "d", 400)
	c.run(400*time.Millisecond - 1)
	c.wantQuiet("it is early")
	c.run(1)
	c.want("now", "", "-> b nack #1 d")
	c.run(50 * time.Millisecond)
	if err := c.hear("d", Header[who]{Message: MessageIndirectAck, Number: 1, About: who{"b", 1}}); err != nil {
		t.Error(err)
	}
	c.want("a late answer", "", "-> b forwarded-ack #1 d")
	c.run(10 * time.Second)
	c.wantQuiet("nothing more")
}

// Rule 3.5: gossip missed b with the refutation of d, from which no packet reaches b.
// Its own failed probe would make it the second accuser of a healthy member.
func TestRelayTellsThatItsTargetRefuted(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	c.know(claim("d", 1, Alive, 5))
	c.askRelay("b", 1, "d", 400)
	c.run(400 * time.Millisecond)
	c.want("silence", "", "-> b nack #1 d [d alive 5]")
	if err := c.hear("d", Header[who]{SrcIncarnation: 5, Message: MessageIndirectAck, Number: 1, About: who{"b", 1}}); err != nil {
		t.Error(err)
	}
	c.want("an answer", "", "-> b forwarded-ack #1 d [d alive 5]")
}

// Rule 3.5: a relay whose target has answered sends no nack, and neither does one that was
// not asked to.
func TestRelayThatIsAnsweredSaysNoNack(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	c.askRelay("b", 1, "d", 400)
	c.askRelay("c", 9, "d", 0)
	c.run(399 * time.Millisecond)
	if err := c.hear("d", Header[who]{Message: MessageIndirectAck, Number: 1, About: who{"b", 1}}); err != nil {
		t.Error(err)
	}
	c.want("answered", "", "-> b forwarded-ack #1 d")
	c.run(10 * time.Second)
	c.wantQuiet("no nack")
}

// S16: requests for ever earlier nacks, each of which is answered, leave a few events
// behind and not one each time.
func TestNacksThatAreAskedForEverEarlierLeaveFewEvents(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	for i := range uint32(5000) {
		c.askRelay("b", i, "d", 6000-i)
		if err := c.hear("d", Header[who]{Message: MessageIndirectAck, Number: i, About: who{"b", 1}}); err != nil {
			t.Fatal(err)
		}
		c.sends()
		c.run(10 * time.Microsecond)
		if n := c.outstanding(TimerNack); n > 32 {
			t.Fatalf("%d events are outstanding after %d requests", n, i+1)
		}
	}
}

// Rule 3.5: each nack has its own time, whatever the order in which they were asked for.
func TestRelaysSayNackEachAtItsTime(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	c.askRelay("b", 1, "d", 600)
	c.run(50 * time.Millisecond)
	c.askRelay("c", 2, "d", 100)
	c.run(10 * time.Millisecond)
	c.askRelay("b", 3, "c", 300)
	for _, step := range []struct {
		after time.Duration
		sent  string
	}{{90, "-> c nack #2 d"}, {210, "-> b nack #3 c"}, {240, "-> b nack #1 d"}} {
		c.run(step.after*time.Millisecond - 1)
		c.wantQuiet("before " + step.sent)
		c.run(1)
		c.want("at its time", "", step.sent)
	}
}

// Rule 3.5: nacks that are due at one instant go out a few at a time, but all of them.
func TestManyNacksOfOneInstantAllGoOut(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	var want []string
	for i := range uint32(7) {
		c.askRelay("b", i, "d", 400)
		c.askRelay("c", i, "d", 400)
		want = append(want, fmt.Sprintf("-> b nack #%d d", i), fmt.Sprintf("-> c nack #%d d", i))
	}
	c.now = c.now.Add(400 * time.Millisecond)
	c.nextEvent(TimerNack, 0)
	if n := len(c.out.Packets); n != nacksPerEvent {
		t.Errorf("one event sent %d nacks", n)
	}
	c.run(0)
	c.want("without time passing", "", want...)
	if c.timers.tasks[TimerNack].armed {
		t.Error("nothing is owed, but the task is armed")
	}
}

// Rules 2.7 and 3.5: an asker gets no nack from an identity that is over: we are idle, left or
// have another identity. Nor does an asker that is gone or replaced.
func TestNobodySaysNackForALifeThatIsOver(t *testing.T) {
	for why, end := range map[string]func(c *testCore) error{
		"we are idle": func(c *testCore) error {
			return c.know(claim("b", 1, Left, 0), claim("d", 1, Left, 0))
		},
		"we were idle in between": func(c *testCore) error {
			return errors.Join(c.know(claim("b", 1, Left, 0), claim("d", 1, Left, 0)), c.know(claim("b", 2, Alive, 0)))
		},
		"we leave": func(c *testCore) error { return c.Leave(c.out) },
		"we have another identity": func(c *testCore) error {
			return c.ChangeIdentity(who{"a", 2}, c.out)
		},
		"the asker left":        func(c *testCore) error { return c.know(claim("b", 1, Left, 0)) },
		"the asker is replaced": func(c *testCore) error { return c.know(claim("b", 2, Alive, 0)) },
	} {
		c := newTestCore(t, calm(), "a", "b", "d")
		c.noProbes()
		c.askRelay("b", 1, "d", 400)
		if err := end(c); err != nil {
			t.Errorf("%s: %v", why, err)
		}
		c.run(10 * time.Second)
		if sent := c.Stats().Sent[MessageNack]; sent != 0 {
			t.Errorf("%s: a nack was sent", why)
		}
	}
}

// Rule 3.5: relays are asked for nacks, but not in a format that has none.
func TestRelaysAreAskedForNacks(t *testing.T) {
	for anonymous, want := range map[bool]uint32{false: 400, true: 0} {
		c := prober(t, calm(), "c", "d")
		c.limits.Anonymous = anonymous
		c.out.Reset()
		if err := c.indirect(); err != nil {
			t.Fatal(err)
		}
		if got := c.nackAfters(); !slices.Equal(got, []uint32{want, want}) {
			t.Errorf("anonymous %v: nacks are asked for after %v ms", anonymous, got)
		}
	}
}

// nackAfters returns what the requests that were sent say about nacks.
func (c *testCore) nackAfters() (all []uint32) {
	c.t.Helper()
	for _, d := range c.out.Packets {
		var p Packet[who]
		if err := names.Parse(d.Data, &p); err != nil {
			c.t.Fatal(err)
		}
		if p.Header.Message == MessagePingReq {
			all = append(all, p.Header.NackAfter)
		}
	}
	c.out.Reset()
	return all
}

// Rule 3.5: nacks are asked for at 80 % of the time that is left until the verdict,
// so that they come before it, also when probes are stretched.
func TestNacksAreAskedForInTime(t *testing.T) {
	for _, test := range []struct {
		period, roundTrip time.Duration
		score             int
		want              uint32
	}{
		{time.Second, 500 * time.Millisecond, 0, 400},
		{time.Second, 500 * time.Millisecond, 2, 1200},
		{time.Second, 750 * time.Millisecond, 0, 200},
		{200 * time.Millisecond, 50 * time.Millisecond, 0, 120},
		{time.Millisecond, 750 * time.Microsecond, 0, 0}, // less than a millisecond is left
		{24 * time.Hour, time.Second, 8, 0},              // worked out below
	} {
		cfg := calm()
		cfg.Period, cfg.RoundTrip, cfg.StallLimit = test.period, test.roundTrip, Off
		c := newTestCore(t, cfg, "a", "b", "c")
		c.health.score = test.score
		c.nextEvent(TimerProbe, 0)
		c.out.Reset()
		left := c.timers.tasks[TimerProbe].due.Sub(c.timers.tasks[TimerIndirect].due)
		if err := c.indirect(); err != nil {
			t.Fatal(err)
		}
		want := test.want
		if test.period == 24*time.Hour {
			want = uint32(left * 4 / 5 / time.Millisecond)
		}
		if got := c.nackAfters(); !slices.Equal(got, []uint32{want}) {
			t.Errorf("a period of %v, asking after %v, score %d: nacks after %v ms, want %d", test.period, test.roundTrip, test.score, got, want)
		}
		if want == 0 && c.detector.probe.nacks {
			t.Error("nobody was asked for nacks, but they are missed")
		}
	}
}

// Rule 3.5: whatever a request says about nacks, it is remembered for a bounded time.
func TestRelayIsNotRememberedForAsLongAsSomebodySays(t *testing.T) {
	for _, after := range []uint32{1 << 31, 1<<32 - 1} {
		c := newTestCore(t, calm(), "a", "b", "d")
		c.noProbes()
		c.askRelay("b", 1, "d", after)
		c.run(maxRelayPeriods*time.Second*4/5 - 1)
		c.wantQuiet("it is early")
		c.run(1)
		c.want("after 80 % of the longest", "", "-> b nack #1 d")
		if c.Stats().Relays != 1 {
			t.Error("a late answer would be lost")
		}
		c.run(maxRelayPeriods * time.Second / 5)
		c.hear("d", gossip) // now it knows the time
		if n := c.Stats().Relays; n != 0 {
			t.Errorf("%d relays after the longest time", n)
		}
	}
}

// Rule 3.5: a relay for somebody with a longer period than ours lasts for
// that, so that a late answer is passed on.
func TestRelayLastsUntilTheAskerJudges(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "d")
	c.noProbes()
	c.askRelay("b", 1, "d", 4000) // 5 s are left
	c.run(4900 * time.Millisecond)
	c.want("in between", "", "-> b nack #1 d")
	if err := c.hear("d", Header[who]{Message: MessageIndirectAck, Number: 1, About: who{"b", 1}}); err != nil {
		t.Error(err)
	}
	c.want("late", "", "-> b forwarded-ack #1 d")
	c.askRelay("b", 2, "d", 4000)
	c.run(5 * time.Second)
	c.hear("d", gossip) // now it knows the time
	if n := c.Stats().Relays; n != 0 {
		t.Errorf("%d relays when the asker has judged", n)
	}
}

func TestAnswersOfARelayVerifyTheirSenders(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	target, _ := c.failing("b")
	c.recordOf("b").flags, c.recordOf("c").flags = c.recordOf("b").flags&^isVerified, c.recordOf("c").flags&^isVerified
	c.hear("c", Header[who]{Message: MessageForwardedAck, Number: c.detector.probe.number, About: target})
	c.askRelay("c", 7, "b", 0)
	c.hear("b", Header[who]{Message: MessageIndirectAck, Number: 7, About: who{"c", 1}})
	c.wantThat("both are verified", c.recordOf("b").flags&c.recordOf("c").flags&isVerified != 0)
}

func TestRelayIsRefusedOnlyWhileTheSameOneRuns(t *testing.T) {
	c := newStill(t, calm())
	ask := func(about string) error {
		return c.hear("b", Header[who]{Message: MessagePingReq, Number: 1, About: who{about, 1}})
	}
	c.wantThat("another target is another relay", ask("c") == nil && ask("d") == nil && ask("d") != nil)
	c.run(c.cfg.Period)
	c.wantThat("it is over", ask("d") == nil)
}

// Rules 3.3 and 3.4: a relay ends with the answer of its target, with its time, or when there
// are too many.
func TestRelaysEnd(t *testing.T) {
	asker, other, target := who{"p", 1}, who{"b", 1}, who{"x", 1}
	g := newRig(t, "p", "b", "x")
	g.cfg.MaxRelays = 3
	s := g.newRelays()
	ask := func(from who, number uint32) (dropped bool) {
		s.handlePingReq(&Header[who]{Src: from, About: target, Number: number})
		g.now++
		return g.stats.Drops[DropRelayFull] > 0
	}
	for number := range uint32(3) {
		if ask(asker, number) {
			t.Errorf("relay %d dropped another one", number)
		}
	}
	if count, has := s.ofAsker(asker, target, 1); count != 3 || !has {
		t.Errorf("the asker has %d relays, this one among them: %v", count, has)
	}
	if count, has := s.ofAsker(other, target, 1); count != 0 || has {
		t.Errorf("another asker has %d relays, this one among them: %v", count, has)
	}
	if !ask(other, 7) {
		t.Error("the fourth of three relays dropped none")
	}
	if _, ok := s.take(asker, target, 0); ok {
		t.Error("the oldest relay is still there")
	}
	if r, ok := s.take(asker, target, 1); !ok || r.number != 1 {
		t.Errorf("took %+v (%v)", r, ok)
	}
	if _, ok := s.take(asker, target, 1); ok {
		t.Error("a relay was taken twice")
	}
	g.now = s.list[0].until
	if n := s.count(); n != 1 {
		t.Errorf("%d relays are under way, want 1", n)
	}
	s.expire()
	if len(s.list) != 1 || s.list[0].asker != other {
		t.Errorf("left are %+v", s.list)
	}
}

// Rule 3.5: a relay has something to do when it pings again, and then when its nack is due.
func TestRelayPingsBeforeItsNack(t *testing.T) {
	r := relay[who]{nackAt: 9, witness: witness{nextPing: 3}}
	if r.next() != 3 {
		t.Errorf("the next ping comes at %v", r.next())
	}
	r.nextPing = 0
	if r.next() != 9 {
		t.Errorf("the nack comes at %v", r.next())
	}
}

func TestRelayIsOneRequestForOneTarget(t *testing.T) {
	g := newRig(t, "b", "c")
	g.know("n alive 0")
	s := g.newRelays()
	ask := func(about string) error { return s.handlePingReq(&Header[who]{Src: who{"b", 1}, About: who{about, 1}}) }
	ask("c")
	equal(t, "another target", ask("n"), nil)
	s.handleIndirectAck(&Header[who]{Src: who{"n", 1}, About: who{"b", 1}}, g.record("n"))
	equal(t, "its answer verifies it", g.record("n").isVerified(), true)
	g.wait(g.cfg.Period)
	equal(t, "the same target later", ask("c"), nil)
}

func TestNoNackAfterTheAskersProbe(t *testing.T) {
	g := newRig(t, "b", "c")
	s := g.newRelays()
	s.list = []relay[who]{{asker: who{"b", 1}, target: who{"c", 1}, nackAt: 1, until: g.now}}
	s.handleNackTimer(0)
	equal(t, "sent", g.sent(), "")
}

func TestWitnessAccusesOnlyTheRecordThatItPinged(t *testing.T) {
	for record, want := range map[string]bool{"c alive 0": true, "c alive 1": false, "c2 alive 0": false} {
		g := newRig(t, "c")
		g.members.times(0).heard = 1 // when the relay began
		g.know(record)
		equal(t, record, g.newRelays().accuseAsWitness(&relay[who]{target: who{"c", 1}, witness: witness{since: 1}}), want)
	}
}

func TestAskerThatIsGoneGetsNoPing(t *testing.T) {
	g := newRig(t, "b", "c")
	g.lose("b")
	g.newRelays().pingAgain(&relay[who]{asker: who{"b", 1}, target: who{"c", 1}, witness: witness{since: g.now}}, 0)
	equal(t, "packets", len(g.out.Packets), 1)
}
