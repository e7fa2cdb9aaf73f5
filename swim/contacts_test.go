package swim

import (
	"slices"
	"testing"
	"time"
)

func TestSeedThatLeftIsContactedUntilItIsBack(t *testing.T) {
	cfg := Local()
	cfg.AnnounceDown.Every = 2 * time.Second
	c := newCluster(t, cfg, "a", "b", "c")
	c.do("b", func(core *Core[who, string], rt Runtime[who]) error { return core.SetSeeds([]who{{"a", 0}}, rt) })
	c.form()
	c.run(5 * time.Second)
	c.do("a", (*Core[who, string]).Leave)
	c.run(5 * time.Second)
	c.wantView("b", "a left, c alive 0")
	c.start("a", 2) // which knows nobody
	c.run(5 * time.Second)
	c.wantView("b", "a2 alive 0, c alive 0")
}

func TestLostMemberIsContactedOnceAtATime(t *testing.T) {
	cfg := Local()
	cfg.AnnounceDown = Task{Every: time.Second, Num: 3}
	c := newCluster(t, cfg, "a", "b", "c", "d")
	c.form()
	c.run(2 * time.Second)
	c.crash("c")
	c.crash("d")
	c.run(10 * time.Second)
	c.wantView("a", "b alive 0, c down 0, d down 0")
	before := c.core("a").Stats().Sent[MessageAnnounce]
	c.core("a").cfg.Announce.Every = Off
	c.core("a").timers.disarm(TimerAnnounce)
	c.run(10 * time.Second)
	if sent := c.core("a").Stats().Sent[MessageAnnounce] - before; sent != 20 {
		t.Errorf("two lost members were contacted %d times in ten rounds", sent)
	}
}

func TestSettingSeedsKeepsOtherContacts(t *testing.T) {
	c := newCluster(t, Local(), "a", "b")
	c.do("b", func(core *Core[who, string], rt Runtime[who]) error { return core.Announce(who{"a", 0}, rt) })
	c.flights = nil // it gets lost
	c.do("b", func(core *Core[who, string], rt Runtime[who]) error { return core.SetSeeds([]who{{"x", 0}}, rt) })
	c.run(10 * time.Second)
	c.wantView("b", "a alive 0")
}

// Rule 6.1: seeds stay in the list, other contacts leave it when they are found.
func TestContactsThatStay(t *testing.T) {
	c := newRig(t).contacts
	a, b, self := who{"x", 1}, who{"b", 1}, c.self.id
	if c.add(a) != nil || c.setSeeds([]who{b, self}) != nil {
		t.Fatal("there is no room")
	}
	c.next = 2
	c.remove(a)
	c.remove(b)
	if len(c.list) != 1 || c.list[0].id != b || c.next != 1 {
		t.Errorf("left are %v, next %d", c.list, c.next)
	}
	if c.setSeeds(slices.Repeat([]who{a}, maxContacts+1)) != ErrFull || c.find(b) != 0 {
		t.Error("too many seeds replaced the list")
	}
}

func TestSeedsFillTheListAndAreThereOnce(t *testing.T) {
	c := newRig(t).contacts
	if c.setSeeds(slices.Repeat([]who{{"s", 1}}, maxContacts)) != nil || len(c.list) != 1 {
		t.Error(len(c.list))
	}
}

// Rule 6.4: lost members are contacted in turn, and seeds that are not active.
func TestLostMembersAndAbsentSeedsTakeTurns(t *testing.T) {
	g := newRig(t, "b", "c")
	g.lose("c")
	g.contacts.setSeeds([]who{{"a", 0}, {"b", 0}, {"s", 0}})
	for _, want := range []string{"c", "s", "c", "s"} {
		equal(t, "next", must(g.contacts.nextLost()).name, want)
	}
	g.know("c alive 1, s alive 0")
	equal(t, "any is lost", g.contacts.anyLost(), false)
}

func TestRequestsBackOff(t *testing.T) {
	g := newRig(t)
	c, x := g.contacts, who{"x", 1}
	c.noteRequest(x)
	equal(t, "open since now, since later", [...]bool{c.isUnansweredSince(x, g.now), c.isUnansweredSince(x, g.now+1)}, [...]bool{true, false})
	g.wait(2*time.Second - 1)
	equal(t, "too early", c.tryRequest(x, time.Second), false)
	g.wait(1)
	equal(t, "in time", c.tryRequest(x, time.Second), true)
	c.noteAnswer(x)
	equal(t, "open after the answer", c.isUnansweredSince(x, 0), false)
	c.releaseMemory(g.now)
	equal(t, "entries", len(c.requests.entries), 1)
}

// Rule 4.9.
func TestOneNoticeLeavesEarlyAfterAnotherMemberHasReturned(t *testing.T) {
	g := newRig(t)
	c, x := g.contacts, who{"x", 1}
	c.noteRequest(x)
	g.wait(time.Second)
	equal(t, "before the return", c.tryAlert(x, time.Hour), false)
	c.noteReturn()
	equal(t, "after it", c.tryAlert(x, time.Hour), true)
	g.wait(time.Second)
	c.noteReturn()
	equal(t, "after another", c.tryAlert(x, time.Hour), false)
}

func TestContactEndsWhenAnyIdentityThereIsActive(t *testing.T) {
	g := newRig(t, "b", "c")
	g.lose("c")
	g.contacts.usesSeeds = true // Otherwise rule 6.9 remembers the addresses.
	g.contacts.list = []contact[who]{{id: who{"a", 0}}, {id: who{"b", 0}}, {id: who{"c", 0}}}
	for range 2 {
		equal(t, "next", must(g.contacts.nextLost()), who{"c", 1}) // as a lost member, not as a contact
	}
	equal(t, "contacts", len(g.contacts.list), 2)
	g.join.handleFeed(&Header[who]{Src: who{"c", 1}}, 0, false)
	equal(t, "contacts after a feed", len(g.contacts.list), 1)
	g.contacts.add(who{"n", 0})
	g.know("n alive 0")
	equal(t, "a new member is a contact", g.contacts.has(who{"n", 0}), false)
}

func TestBackoffOfContactsEndsWithTheFirstMember(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 1}, nil)
	c.contacts.wait = time.Minute
	c.know(claim("b", 1, Alive, 0))
	equal(t, "wait", c.contacts.wait, 0)
}
