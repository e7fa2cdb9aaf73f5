package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// Rules 2.3, 2.5 and 2.6: what a record about us makes of our incarnation. One that
// is too far above it ends this life.
func TestOnlyAccusationsAtOurIncarnationRaiseIt(t *testing.T) {
	const most = 1<<64 - 1
	for _, test := range []struct {
		name  string
		ours  Incarnation
		about Update[who]
		want  Incarnation
		life  int
	}{
		{"accused at ours", 3, claim("a", 1, Suspect, 3, "c"), 4, 1},
		{"accused above ours", 3, claim("a", 1, Suspect, 9, "c"), 10, 1},
		{"a stale suspicion", 3, claim("a", 1, Suspect, 2, "c"), 3, 1},
		{"down below ours is a stale suspicion", 3, claim("a", 1, Down, 2, "c"), 3, 1},
		{"alive at ours", 3, claim("a", 1, Alive, 3), 3, 1},
		{"somebody speaks for us", 3, claim("a", 1, Alive, 5), 6, 1},
		{"the highest plausible", 3, claim("a", 1, Suspect, 3+maxJump, "c"), 4 + maxJump, 1},
		{"implausibly high", 3, claim("a", 1, Suspect, 4+maxJump, "c"), 0, 2},
		{"implausibly high and down", 3, claim("a", 1, Down, most, "c"), 0, 2},
		{"the last but one", most - 2, claim("a", 1, Suspect, most-1, "c"), most, 1},
	} {
		c := newTestCore(t, Config{}, "a", "c")
		c.self.inc = test.ours
		if err := c.hear("c", gossip, test.about); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
		if got := c.Self(); got.Incarnation != test.want || got.ID.life != test.life || got.State != Alive {
			t.Errorf("%s: we are %v, want incarnation %d of life %d", test.name, got, test.want, test.life)
		}
	}
}

// Rule 2.4: at the maximum a suspicion cannot be refuted, so we renew, or end.
func TestAtTheLastIncarnationWeRenewOrEnd(t *testing.T) {
	for life, sent := range map[int]string{1: "rejoin a2 (was a)", lastLife: "defunct a200"} {
		c := newTestCoreOf(t, Config{}, who{"a", life}, nil, "c")
		c.self.inc = 1<<64 - 1
		if err := c.hear("c", gossip, claim("a", life, Suspect, 1<<64-1, "c")); err != nil {
			t.Error(err)
		}
		if got := c.told(); got != sent {
			t.Errorf("life %d: told %q, want %q", life, got, sent)
		}
	}
}

// Rule 2.4: a verdict at our incarnation ends this life; we never outlive
// it by raising the incarnation.
func TestVerdictAtOurIncarnationEndsThisLife(t *testing.T) {
	for _, inc := range []Incarnation{3, 4} {
		c := newTestCore(t, Config{}, "a", "c")
		c.self.inc = 3
		if err := c.hear("c", gossip, claim("a", 1, Down, inc, "c", "d")); err != nil {
			t.Error(err)
		}
		if got := c.Self(); got.ID.life != 2 || got.Incarnation != 0 {
			t.Errorf("down at %d: we are %v", inc, got)
		}
		if c.Stats().Refutations != 0 {
			t.Errorf("down at %d was refuted", inc)
		}
	}
}

// Rule 2.4: where a verdict is final whatever its incarnation, the others hold us down
// by one that we had refuted too, so it ends this life.
func TestFinalVerdictBelowOurIncarnationEndsThisLife(t *testing.T) {
	for final, want := range map[bool]int{false: 1, true: 2} {
		c := newTestCore(t, Config{}, "a", "c")
		c.limits.Terse = final
		c.self.inc = 3
		if err := c.hear("c", gossip, claim("a", 1, Down, 2, "c", "d")); err != nil {
			t.Error(err)
		}
		if got := c.Self(); got.ID.life != want {
			t.Errorf("final %v: we are %v", final, got)
		}
	}
}

// Rules 2.4 and 2.7: the successor is above the newest life that was heard of.
func TestRenewalGoesAboveTheNewestLife(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "c")
	if err := c.hear("c", gossip, claim("a", 7, Alive, 0)); err != nil {
		t.Error(err)
	}
	c.want("one gossip tells it", "rejoin a8 (was a)", "-> c gossip")
	if err := c.hear("c", Header[who]{Message: MessageTurnUndead, About: who{"a", 20}}); err != nil {
		t.Error(err)
	}
	c.want("too early for another renewal", "conflict a8 (was a20)")
}

// Rule 2.4: the last possible identity has no successor. A member that learns of a
// made-up one renews above the others.
func TestRenewalGoesAboveTheNewestLifeThatHasANext(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "c")
	if err := c.hear("c", gossip, claim("a", 7, Alive, 0), claim("a", lastLife, Alive, 0)); err != nil {
		t.Error(err)
	}
	c.want("one gossip tells it", "rejoin a8 (was a)", "-> c gossip")
}

// Rule 2.7: a record about an earlier life of ours is answered by our header.
func TestRecordOfOurEarlierLifeIsAnswered(t *testing.T) {
	c := newTestCoreOf(t, Config{}, who{"a", 5}, nil, "c")
	if err := c.hear("c", gossip, claim("a", 4, Alive, 2)); err != nil {
		t.Error(err)
	}
	c.want("who we are", "", "-> c gossip")
	c.wantDrop("a dead earlier life is nobody's business", DropOldIdentity, func() error {
		return c.know(claim("a", 4, Down, 2, "c"))
	})
}

// Rule 2.7: a member that is declared down again and again is back after half a period
// at the most, however often it happened.
func TestRenewalsWaitHalfAPeriod(t *testing.T) {
	c := newTestCore(t, Config{AnnounceDown: Task{Every: Off}}, "a", "c")
	declare := func() {
		t.Helper()
		self := c.Self()
		h := Header[who]{Message: MessageTurnUndead, About: self.ID, AboutIncarnation: self.Incarnation}
		if err := c.hear("c", h); err != nil {
			t.Fatal(err)
		}
	}
	declare()
	if c.Self().ID.life != 2 {
		t.Fatal("the first renewal is free")
	}
	last, wait := c.now, c.Config().Period/2
	for life := 2; life < 100; life++ {
		c.now = last.Add(wait - 1)
		declare()
		if c.Self().ID.life != life {
			t.Fatalf("life %d was over %v too early", life, c.now.Sub(last))
		}
		c.now = last.Add(wait)
		declare()
		if c.Self().ID.life != life+1 {
			t.Fatalf("life %d was not over after %v", life, wait)
		}
		last = c.now
	}
}

// Rule 2.7: two processes at one address renew in turns, soon at first and then once in
// 8 periods. When the other one is gone, that is forgotten in time.
func TestDuplicatesRenewEverMoreRarely(t *testing.T) {
	c := newTestCore(t, Config{AnnounceDown: Task{Every: Off}}, "a", "c")
	period := c.Config().Period
	// quarrel lets another process answer each renewal at once, and returns how many
	// there are in a time.
	quarrel := func(over time.Duration) (renewals uint64) {
		before := c.Stats().Renewals
		for end := c.now.Add(over); c.now < end; c.now = c.now.Add(period / 4) {
			if err := c.hear("c", gossip, claim("a", c.Self().ID.life+1, Alive, 0)); err != nil {
				t.Fatal(err)
			}
		}
		return c.Stats().Renewals - before
	}
	if got := quarrel(10 * period); got != 20 {
		t.Errorf("%d renewals in 10 periods, want 20", got)
	}
	quarrel(20 * period)
	if got := quarrel(80 * period); got != 10 {
		t.Errorf("%d renewals in 80 periods, want 10", got)
	}
	if got := c.Stats().Conflicts; got != 1 {
		t.Errorf("%d conflicts", got)
	}
	c.now = c.now.Add(conflictPeriods * period)
	c.hear("c", gossip) // lets it renew for the last time
	c.now = c.now.Add((conflictRenewals + 1) * conflictPeriods * period)
	if got := quarrel(10 * period); got != 20 || c.Stats().Conflicts != 2 {
		t.Errorf("%d renewals and %d conflicts after a quiet time", got, c.Stats().Conflicts)
	}
}

// Rule 2.6: once may be our own past; the second time another process speaks for us is a
// conflict, and is notified once.
func TestSecondTimeSomebodySpeaksForUsIsAConflict(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "c")
	for i, want := range []string{"", "conflict a (was a)", "", ""} {
		if err := c.hear("c", gossip, claim("a", 1, Alive, Incarnation(5+5*i))); err != nil {
			t.Error(err)
		}
		if got := c.told(); got != want {
			t.Errorf("time %d: told %q, want %q", i+1, got, want)
		}
	}
	if got := c.Stats().Conflicts; got != 4 {
		t.Errorf("%d counted", got)
	}
}

// Rules 1.1 and 2.6: a metadata version above ours is somebody else's. Ours goes
// above it, or, if that is too far, begins anew with the next life.
func TestMetadataVersionGoesAboveAClaimedOne(t *testing.T) {
	const most = 1<<64 - 1
	for claimed, want := range map[uint64]uint64{2: 3, 9: 10, 3 + maxJump: 4 + maxJump, 4 + maxJump: 3, most: 3} {
		c := newTestCore(t, Config{}, "a", "c")
		if err := c.SetMetadata(3, c.out); err != nil {
			t.Error(err)
		}
		u := claim("a", 1, Alive, 0)
		u.Metadata = claimed
		if err := c.hear("c", gossip, u); err != nil {
			t.Error(err)
		}
		if got := c.Self(); got.Metadata != want || got.Incarnation != 0 {
			t.Errorf("claimed %d: we are %v with %d, want %d", claimed, got, got.Metadata, want)
		}
	}
}

// Rules 2.2 and 2.3: a suspicion makes us gossip at once, but not more often than
// gossip goes out; our own record is never queued, the header says it all.
func TestRefutationIsGossipedAtMostOncePerInterval(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "c")
	for i := range Incarnation(3) {
		if err := c.hear("c", gossip, claim("a", 1, Suspect, i, "x")); err != nil {
			t.Error(err)
		}
	}
	c.want("an answer to each suspicion, and one gossip for all", "", slices.Repeat([]string{"-> c gossip"}, 3+1)...)
	if c.Self().Incarnation != 3 || c.Stats().Backlog != 0 {
		t.Errorf("we are %v, %d in the backlog", c.Self(), c.Stats().Backlog)
	}
}

// Rules 2.9 and 10.2: changing the identity restarts everything at once; the probe of
// before the change accuses nobody and its events do nothing.
func TestNewIdentityStartsEverythingAnew(t *testing.T) {
	c := newTestCore(t, Config{Gossip: Task{Every: Off}, Confirmations: Off}, "a", "c", "d")
	c.run(c.Config().Period) // a probe is under way
	if !c.detector.probe.running {
		t.Fatal("no probe")
	}
	c.know(claim("d", 1, Suspect, 0, "x"))
	c.sends()
	tokens := c.timers.tasks
	c.self.inc = 7
	if err := c.ChangeIdentity(who{"a", 2}, c.out); err != nil {
		t.Fatal(err)
	}
	c.want("it is told at once; still connected", "", "-> c gossip", "-> d gossip [d suspect 0 by x]")
	if c.Self().Incarnation != 0 || c.detector.probe.running {
		t.Errorf("we are %v, probing %v", c.Self(), c.detector.probe.running)
	}
	for _, old := range []Timer[who]{{Kind: TimerIndirect, Token: tokens[TimerIndirect].token}, {Kind: TimerProbe, Token: tokens[TimerProbe].token}} {
		if err := c.HandleTimer(old, c.out); err != nil {
			t.Error(err)
		}
		c.wantQuiet("an event of the old life")
	}
	c.run(10 * time.Second)
	if m, _ := c.Member("d"); m.State != Down {
		t.Errorf("the suspicion did not survive: %v", m)
	}
}

// Rules 2.9, 7.1 and 10.4: what the owner may make of our identity.
func TestIdentityIsChangedOnlyToALaterOne(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "c")
	change := func(to who) func() error { return func() error { return c.ChangeIdentity(to, c.out) } }
	reuse := func() error { return c.ReuseIdentity(c.out) }
	c.wantError("the same", ErrSameIdentity, change(who{"a", 1}))
	c.wantError("an earlier one", ErrNotSuperseding, change(who{"a", 0}))
	c.wantError("the life of somebody else", ErrNotSuperseding, change(who{"c", 1}))
	c.wantError("not undead", ErrNotUndead, reuse)
	if err := c.ChangeIdentity(who{"c", 2}, c.out); err != nil {
		t.Error("taking an address over:", err)
	}
	if _, known := c.members.find("c"); known {
		t.Error("the roster holds our new address")
	}
	c.wantMember("a", "a left")
	if err := c.Leave(c.out); err != nil {
		t.Error(err)
	}
	c.told()
	c.wantError("after leaving", ErrLeft, reuse)
	alone := newTestCore(t, Config{}, "a")
	if err := alone.ChangeIdentity(who{"a", 2}, alone.out); err != nil || alone.Self().ID.life != 2 {
		t.Errorf("alone: %v, %v", alone.Self(), err)
	}
}

// Rules 4.1 and 7.1: a core that left declares no member down; coming back gives every
// suspect its full time again.
func TestSuspicionsGoOnAfterComingBack(t *testing.T) {
	c := newTestCore(t, Config{LeaveTimeout: time.Second, Confirmations: Off}, "a", "b", "c")
	c.know(claim("b", 1, Suspect, 0, "x", "y"))
	if err := c.Leave(c.out); err != nil {
		t.Error(err)
	}
	c.run(time.Minute)
	c.wantMember("b", "b suspect 0 by x+y")
	if err := c.ChangeIdentity(who{"a", 2}, c.out); err != nil {
		t.Error(err)
	}
	c.noProbes() // the deadline alone decides
	c.run(3 * time.Second)
	c.wantMember("b", "b suspect 0 by x+y")
	c.run(10 * time.Second)
	c.wantMember("b", "b down 0 by x+y")
}

func TestStrideDoublesWhileNewIdentitiesAreRefused(t *testing.T) {
	first, later := renewal[who]{}, renewal[who]{stride: 4}
	got := []int{first.nextStride(0, 9, true), later.nextStride(8, 9, true), later.nextStride(9, 9, true), later.nextStride(8, 9, false)}
	if !slices.Equal(got, []int{1, 8, 1, 1}) {
		t.Error(got)
	}
}

func TestRenewalGoesAboveTheNewestIdentityThatWasNamed(t *testing.T) {
	c := newStill(t, calm())
	c.hear("b", gossip, claim("a", 7, Alive, 0), claim("a", 4, Alive, 0))
	s := &c.self
	c.wantThat("we are the eighth", s.id.life == 8)
	c.wantThat("earlier lives are ours", s.isOurs(who{"a", 5}) && !s.isOurs(who{"a", 9}))
	c.wantThat("a later one at our address follows", s.canFollow(who{"a", 9}) && !s.canFollow(who{"a", 7}) && !s.canFollow(who{"b", 9}))
}

func TestVerdictIsReportedOnceWhetherWeHadRefutedOrNot(t *testing.T) {
	c := newStill(t, calm())
	c.hear("b", gossip, claim("a", 1, Suspect, 0, "b"))
	for inc, want := range []string{"rejoin a (was a)", "rejoin a2 (was a)"} {
		c.hear("b", gossip, claim("a", 1, Down, Incarnation(inc), "b"))
		c.wantThat(want, c.told() == want)
	}
}

func TestPacketForAnIncredibleIdentityRenewsNothing(t *testing.T) {
	c := newStill(t, calm())
	c.Believe(func(id who) bool { return id.life < 5 })
	c.wantDrop("made up", DropMisaddressed, func() error { return c.hear("b", Header[who]{Message: MessagePing, Dst: who{"a", 9}}) })
	c.wantDrop("of another process", DropMisaddressed, func() error { return c.hear("", Header[who]{Message: MessagePing, Src: who{"b", 2}, Dst: who{"a", 3}}) })
}

// Rule 2.4: our next identity is above the newest that others named. Renewals that another
// process causes come ever later.
func TestSelfRenewsAboveTheNewest(t *testing.T) {
	s := newRig(t).self
	s.renewal = renewal[who]{newest: who{"a", 7}, heard: true, stride: 1}
	if next, ok := s.successor(); !ok || next != (who{"a", 8}) {
		t.Errorf("the next identity is %v, %v", next, ok)
	}
	r := &s.renewal
	if r.delay(0, time.Second, false); r.next != Instant(time.Second/2) {
		t.Errorf("the next renewal is possible at %v", r.next)
	}
	r.contested = true
	for range 2 * conflictRenewals {
		r.delay(0, time.Second, false)
	}
	if r.next < Instant(conflictRenewals*conflictPeriods*time.Second) {
		t.Errorf("after a long conflict the next renewal is possible at %v", r.next)
	}
}

func TestRefutationsAreGossipedOnceInAnInterval(t *testing.T) {
	g := newRig(t, "b")
	for inc, want := range []bool{true, false, true} {
		g.know(fmt.Sprint("a suspect ", inc))
		equal(t, "gossips at once", g.self.endInput(), want)
		g.wait(g.cfg.Gossip.Every / 2)
	}
}

func TestOldVerdictIsFinalInATerseFormat(t *testing.T) {
	g := newRig(t, "b")
	g.limits.Terse = true
	g.know("a suspect 0, a down 0")
	equal(t, "dead", g.self.isDeclaredDead(), true)
	equal(t, "notifications before the renewal", len(g.out.Notifications), 0)
	g.self.renew()
	equal(t, "the renewal counts as a conflict", g.self.renewal.conflictUntil > g.now, true)
}

func TestSuccessor(t *testing.T) {
	for _, test := range []struct{ ours, newest, stride, want int }{{5, 3, 1, 6}, {lastLife - 1, 0, 8, lastLife}} {
		s := newRig(t).self
		s.setIdentity(who{"a", test.ours})
		s.renewal = renewal[who]{newest: who{"a", test.newest}, heard: true, stride: test.stride}
		equal(t, "life", must(s.successor()).life, test.want)
	}
}

func TestConflictIsForgottenAfterItsTime(t *testing.T) {
	g := newRig(t, "b")
	g.know("a2 alive 0")
	g.self.renew()
	g.now = g.self.renewal.conflictUntil
	g.know("a4 alive 0")
	equal(t, "conflicts", g.stats.Conflicts, 0)
}

func TestTurnUndeadShowsThatWeHearOthers(t *testing.T) {
	g := newRig(t, "b")
	g.wait(1)
	g.self.handleTurnUndead(&Header[who]{Src: who{"b", 1}, About: g.self.id})
	equal(t, "heard", g.health.heardSince(g.now-1), true)
}

func TestDefunctCoreRestsUntilItsIdentityIsReused(t *testing.T) {
	c := newTestCoreOf(t, Config{}, who{"a", lastLife}, nil, "b")
	c.SetSeeds([]who{{"s", 1}}, c.out)
	c.hear("b", gossip, claim("a", lastLife, Down, 0))
	c.wantThat("no task is armed", !slices.ContainsFunc(c.timers.tasks[:], func(t task) bool { return t.armed }))
	c.out.Reset()
	c.hear("b", Header[who]{Dst: who{"a", 1}, Message: MessagePing})
	c.wantQuiet("a ping for an earlier identity")
	c.know(claim("b", 1, Left, 0))
	c.ReuseIdentity(c.out)
	c.wantThat("seeds are contacted again", c.isArmed(TimerAnnounceDown))
}

func TestAddressIsLeftOnlyOnce(t *testing.T) {
	c := newTestCore(t, calm(), "a")
	c.Leave(c.out)
	c.ChangeIdentity(who{"z", 1}, c.out)
	c.wantMember("a", "unknown")
}

func TestRecordsAboutOurPast(t *testing.T) {
	g := newRig(t, "b")
	g.know("a0 alive 0")
	equal(t, "headers after an earlier identity", g.self.pendingHeaders, g.members.size().transmissions)
	g.know("a left")
	g.self.age(g.rnd)
	equal(t, "dead after a forged leave", g.self.isDeclaredDead(), true)
	equal(t, "incarnation", g.self.inc, 0)
}

// A wrapping identity renews from life 3 to life -3. Its zero value is a valid one.
type wrapping int

func (w wrapping) Addr() bool                     { return true }
func (w wrapping) Supersedes(older wrapping) bool { return w > older }
func (w wrapping) Renew() (wrapping, bool)        { return (w+4)%7 - 3, true }

func TestSuccessorOfAnIdentityThatWraps(t *testing.T) {
	s := self[wrapping, bool]{env: new(env[wrapping]), id: -3}
	equal(t, "if none was heard of", must(s.successor()), -2)
	s.declaredDead(-2)
	equal(t, "above the newest", must(s.successor()), -1)
	s.renewal.stride = 6
	equal(t, "with a long stride", must(s.successor()), 3)
	s.id = 3
	_, ok := s.successor()
	equal(t, "after the last", ok, false)
}

// Rule 2.4. The answers are addressed to the old identity, so they never count.
func TestRenewalEndsTheOpenIntroductions(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b")
	c.introductions.list = []introduction[who]{{id: who{"n", 1}}}
	c.hear("b", gossip, claim("a", 1, Down, 0))
	equal(t, "renewals", c.Stats().Renewals, 1)
	equal(t, "open introductions", len(c.introductions.list), 0)
}
