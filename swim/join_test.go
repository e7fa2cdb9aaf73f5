package swim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/sketch"
)

// announced returns what an address was sent when it was asked.
func (c *testCore) announced() (to []string) {
	for _, line := range c.sends() {
		if name, ok := strings.CutSuffix(line, " announce"); ok {
			to = append(to, strings.TrimPrefix(name, "-> "))
		}
	}
	return to
}

// Rules 6.1 and 6.6: announcing changes nothing here, and is repeated until a
// feed comes; rule 9.2: a feed that nobody asked for does not count.
func TestAnnounceIsRepeatedUntilAFeedComes(t *testing.T) {
	c := newTestCore(t, Config{}, "a")
	c.contacts.usesSeeds = true // Otherwise rule 6.9 remembers the address.
	feed := Header[who]{Message: MessageFeed}
	c.wantDrop("not asked for", DropUnasked, func() error { return c.hear("b", feed, claim("x", 1, Alive, 0)) })
	if err := c.Announce(who{"b", 0}, c.out); err != nil {
		t.Error(err)
	}
	c.want("asked", "", "-> b0 announce")
	if len(slices.Collect(c.Known())) != 0 {
		t.Error("somebody is known already")
	}
	c.run(time.Minute)
	if got := c.announced(); len(got) < 3 {
		t.Errorf("repeated %d times", len(got))
	}
	if err := c.hear("b", feed, claim("x", 1, Alive, 0)); err != nil {
		t.Error(err)
	}
	c.want("fed", "up b, up x, active")
	c.wantDropOnly("fed twice", DropUnasked, c.hear("b", feed))
	c.know(claim("x", 1, Left, 0), claim("b", 1, Left, 0))
	c.sends()
	c.run(10 * time.Minute)
	if got := c.announced(); len(got) != 0 {
		t.Errorf("after the feed, and a leave, still asked %v", got)
	}
}

func (c *testCore) wantDropOnly(why string, d Drop, err error) {
	c.t.Helper()
	if err != d {
		c.t.Errorf("%s: %v, want %v", why, err, d)
	}
}

// Rule 6.6: with nobody else the lost are contacted after one period, then ever
// more rarely, up to AnnounceDown.Every.
func TestTheLostAreContactedMoreRarelyWithTime(t *testing.T) {
	c := newTestCore(t, Config{AnnounceDown: Task{10 * time.Second, 1}}, "a")
	if err := c.SetSeeds([]who{{"a", 0}, {"s", 0}}, c.out); err != nil {
		t.Error(err)
	}
	start := c.now
	var at []time.Duration
	for len(at) < 7 {
		c.run(c.out.Wake())
		for _, to := range c.announced() {
			if to != "s0" {
				t.Errorf("asked %s", to)
			}
			at = append(at, c.now.Sub(start)/time.Second)
		}
	}
	if got := fmt.Sprint(at); got != "[0s 1ns 3ns 7ns 15ns 25ns 35ns]" {
		t.Errorf("asked after %v seconds", got)
	}
}

// Rule 6.6: those lost last come first, all of them in turn, then the seeds that
// are not active, and each once in a round.
func TestTheLostTakeTurns(t *testing.T) {
	c := newTestCore(t, Config{AnnounceDown: Task{time.Second, 2}, Announce: Task{Every: Off}, Gossip: Task{Every: Off}}, "a", "b")
	c.noProbes()
	if err := c.SetSeeds([]who{{"b", 0}, {"s", 0}}, c.out); err != nil {
		t.Error(err)
	}
	c.know(claim("l", 1, Down, 0, "x", "y"))
	c.know(claim("m", 1, Down, 0, "x", "y"))
	c.know(claim("n", 1, Down, 0, "x", "y"), claim("o", 1, Left, 0))
	c.run(2500 * time.Millisecond)
	got := c.announced()
	if len(got) != 4 || got[0] != "n" || got[1] != "m" || got[2] != "l" || got[3] != "s0" {
		t.Errorf("asked %v", got)
	}
	c.run(2 * time.Second)
	got = c.announced()
	slices.Sort(got)
	if !slices.Equal(got, []string{"l", "m", "n", "s0"}) {
		t.Errorf("in the second round %v", got)
	}
}

// Rule 6.7: the periodic announce goes to its number of active members.
func TestPeriodicAnnounceGoesToActiveMembers(t *testing.T) {
	cfg := calm()
	cfg.Announce = Task{time.Minute, 2}
	c := newTestCore(t, cfg, "a", "b", "c", "d")
	c.know(claim("e", 1, Down, 0, "x", "y"))
	c.noProbes()
	c.run(time.Minute)
	got := c.announced()
	slices.Sort(got)
	if len(slices.Compact(got)) != 2 || slices.Contains(got, "e") {
		t.Errorf("asked %v", got)
	}
}

// Rules 6.2 and 6.4: an announce to our address gets a feed, whatever identity it names,
// but not more often than twice a period.
func TestAnnounceNeedsOnlyOurAddress(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.know(claim("d", 1, Suspect, 2, "x"), claim("e", 1, Down, 0, "x", "y"))
	c.told()
	ask := func(life int) error {
		return c.HandleData(c.encode(&Packet[who]{Header: Header[who]{Src: who{"b", 1}, Dst: who{"a", life}, Message: MessageAnnounce}, PadTo: 500}), c.out)
	}
	for _, life := range []int{0, 1, 7} {
		if err := ask(life); err != nil {
			t.Error(err)
		}
		got := c.sends()
		if len(got) != 1 || got[0] != "-> b feed [c alive 0, d suspect 2 by x]" && got[0] != "-> b feed [d suspect 2 by x, c alive 0]" {
			t.Errorf("life %d: %q", life, got)
		}
		c.wantDropOnly("too soon", DropRateLimited, ask(life))
		c.wantQuiet("too soon")
		c.now = c.now.Add(c.Config().Period / 2)
	}
}

// Rule 1.5: any message of an unknown sender makes it a member.
func TestAnyMessageMakesItsSenderAMember(t *testing.T) {
	for m := range Message(numMessages) {
		if !m.Valid() || m == MessageTurnUndead || m == MessageFeed || m == MessageDiff {
			continue // these count only in an answer to us
		}
		c := newTestCore(t, calm(), "a", "b")
		h := Header[who]{Message: m, SrcIncarnation: 6}
		if m.HasAbout() {
			h.About = who{"b", 1}
		}
		if h.Src = (who{"n", 1}); m == MessageSync {
			body := appendCells(nil, sketch.Key{}, 0, make([]sketch.Cell, 1), false)
			h.Dst = c.Self().ID
			_ = c.HandleData(c.encode(&Packet[who]{Header: h, Payloads: [][]byte{body}}), c.out)
		} else {
			_ = c.hear("n", h)
		}
		c.wantMember("n", "n alive 6")
		if got := c.told(); got != "up n" {
			t.Errorf("%v: told %q", m, got)
		}
	}
}

// The number of addresses to ask is bounded, and leaving ends it.
func TestAddressesToAskAreBounded(t *testing.T) {
	c := newTestCore(t, Config{}, "a")
	for i := range maxContacts {
		if err := c.Announce(who{fmt.Sprintf("n%04d", i), 0}, c.out); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Announce(who{"last", 0}, c.out); err != ErrFull {
		t.Error(err)
	}
}

func TestFeedsAreRequestedWhileNoDigestsAreCompared(t *testing.T) {
	cfg := calm()
	cfg.Announce = Task{Every: 10 * time.Second, Num: 1}
	c := newTestCore(t, cfg, "a", "b")
	c.noProbes()
	c.run(time.Second)
	c.sync.lastDigest = c.now
	for _, want := range []bool{false, true, true} {
		c.run(10 * time.Second)
		c.wantThat("a digest saves one announce", c.sentAny("b announce") == want)
	}
}

func TestFeedWithNewMembersIsFollowedByAnotherWithoutDigests(t *testing.T) {
	for _, test := range []struct {
		every           time.Duration
		message         Message
		member          string
		unsynced, again bool
	}{
		{time.Hour, MessageFeed, "new", true, true}, {time.Hour, MessageFeed, "c", true, false}, {time.Hour, MessageGossip, "new", true, false},
		{time.Hour, MessageFeed, "new", false, false}, {Off, MessageFeed, "new", true, false},
	} {
		cfg := calm()
		cfg.Announce = Task{Every: test.every, Num: 4}
		c := newStill(t, cfg)
		c.limits.Unsynced = test.unsynced
		c.contacts.usesSeeds = true // Otherwise rule 6.9 remembers the address.
		c.Announce(who{"b", 1}, c.out)
		c.wantThat("an active member is no contact", len(c.contacts.list) == 0)
		c.hear("b", Header[who]{Message: test.message}, claim(test.member, 1, Alive, 0))
		c.sends()
		c.run(c.cfg.Period)
		c.wantThat(fmt.Sprint(test), c.sentAny("b announce") == test.again)
	}
}

func TestContactIsKeptOnceAndUntilItIsActive(t *testing.T) {
	c := newStill(t, calm())
	c.contacts.usesSeeds = true // Otherwise rule 6.9 remembers the address.
	c.Announce(who{"n", 1}, c.out)
	c.Announce(who{"n", 1}, c.out)
	c.wantThat("it is there once", len(c.contacts.list) == 1)
	c.hear("b", gossip, claim("n", 1, Down, 0))
	next, _ := c.contacts.nextLost()
	c.wantThat("it is asked although others hold it down", next.name == "n")
	c.hear("b", gossip, claim("n", 1, Alive, 1))
	c.wantThat("it is gone", len(c.contacts.list) == 0)
	c.SetSeeds([]who{{"b", 1}}, c.out)
	c.contacts.nextLost()
	c.wantThat("an active seed stays", len(c.contacts.list) == 1)
}

func TestFeedsCoverTheListOnce(t *testing.T) {
	all := strings.Fields("bbbbbbbb cccccccc dddddddd eeeeeeee ffffffff")
	for asker := range uint32(len(all)) {
		g := newRig(t, all...)
		for page := range uint32(4) {
			g.join.sendFeed(asker, firstPage+page, 50)
			if page == 0 {
				want := map[bool]int{true: 3, false: 2}[asker <= 2] // two fit, and the asker is skipped
				equal(t, "end of the first page", int(g.join.pagesSent.entries[all[asker]].to), want)
			}
		}
		equal(t, "records", strings.Count(g.sent(), "alive"), len(all)-1)
	}
}

func TestFirstPageIsRateLimitedForEachIdentity(t *testing.T) {
	g := newRig(t, "b", "c")
	g.join.sendFeed(0, randomPage, 100)
	equal[error](t, "after a sample", g.join.sendFeed(0, firstPage, 100), DropRateLimited)
	g.know("b2 alive 0")
	equal(t, "after a restart", g.join.sendFeed(0, firstPage, names.MaxHeader()+names.MaxUpdate()), nil)
	equal(t, "page of a list that just fits", g.sender.out.Header.Page, 0)
}

func TestAnnounceHasItsFullSizeIfTheFeedIsNeeded(t *testing.T) {
	g := newRig(t, "b", "c")
	b := who{"b", 1}
	g.contacts.noteRequest(b)
	g.contacts.noteRequest(b)
	g.join.noteReturned(b)
	g.join.announceToReturned()
	equal(t, "to a member that returned", len(g.sender.data), announceSizes[0])
	g.limits.Unsynced = true
	g.lose("c")
	g.join.announceTo(who{"c", 1}, firstPage)
	equal(t, "to a lost member, without digests", len(g.sender.data), announceSizes[0])
}

func TestLeavingMemberAsksForNoList(t *testing.T) {
	g := newRig(t, "b")
	g.limits.Unsynced = true
	g.self.becomeLeaving()
	g.join.noteReturned(who{"b", 1})
	g.join.announceToReturned()
	g.join.handleFeed(&Header[who]{Src: who{"b", 1}, Page: firstPage}, 1, true)
	equal(t, "sent", g.sent(), "")
	equal(t, "asks later", g.timers.isArmed(TimerAnnounce), false)
}

func TestPageIsAwaitedForTwoPeriods(t *testing.T) {
	r := listReader[who]{page: 2}
	equal(t, "reading", [...]bool{r.isReading(20, 10), r.isReading(21, 10)}, [...]bool{true, false})
}

// Rule 6.2: after an outage every member is unconfirmed, also the first one that answers.
func TestListOfAnUnconfirmedMemberIsReadToTheEnd(t *testing.T) {
	g := newRig(t, "b", "c")
	g.unconfirm("b")
	g.sent()
	g.join.handleFeed(&Header[who]{Src: who{"b", 1}, Page: firstPage}, 1, false)
	equal(t, "page that is requested", g.sender.out.Header.Page, firstPage+1)
	equal(t, "reading", g.join.isReading(), true)
	g.lose("b")
	equal(t, "asks a member that is down", g.join.requestPage(), false)
}

// Rule 5.7: a member that restarts together with its seed knows few others, and they would declare it down.
func TestSuccessorOfASuspectIsGossipedEvenFromAList(t *testing.T) {
	for state, want := range map[string]bool{"alive": false, "suspect": true} {
		g := newRig(t, "b", "c")
		g.know("b " + state + " 0")
		g.queue.forget(g.slot("b"))
		successor := claim("b", 2, Alive, 0)
		equal(t, "error", g.apply(&successor, origin{reconciled: true, trusted: true}), nil)
		equal(t, "the successor of a member that was "+state+" is queued", g.queue.hasUpdates(), want)
	}
}

// Rule 6.9.
func TestRememberedAddressesMakeRoomForNewOnes(t *testing.T) {
	c := newStill(t, calm())
	for i := range maxContacts + 1 {
		name := fmt.Sprint("n", i)
		equal(t, "the error", c.Announce(who{name, 1}, c.out), nil)
		c.know(claim(name, 1, Alive, 0))
	}
	c.wantThat("the list is bounded", len(c.contacts.list) <= maxContacts)
}
