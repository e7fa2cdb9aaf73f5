package swim

import (
	"slices"
	"testing"
	"time"
)

// returnWithGhosts returns a cluster in which b runs alone, and a has just returned with its memory
// of b and some dead members.
func returnWithGhosts(t *testing.T, ghosts int) *cluster {
	t.Helper()
	c := newCluster(t, Config{}, "a", "b")
	saved := []Update[who]{claim("b", 1, Alive, 0)}
	for i := range ghosts {
		saved = append(saved, claim("ghost"+string(rune('a'+i)), 1, Alive, 0))
	}
	err := c.do("a", func(core *Core[who, string], rt Runtime[who]) error {
		return core.Apply(slices.Values(saved), true, rt)
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Rules 13.1 and 13.2.
func TestDoubtedMembersAreNotPassedOn(t *testing.T) {
	c := returnWithGhosts(t, 3)
	_ = c.do("a", func(core *Core[who, string], rt Runtime[who]) error { core.Doubt(rt); return nil })
	c.run(5 * time.Minute)
	c.wantView("b", "a alive 0")
	equal(t, "doubted members", len(slices.Collect(c.core("a").Doubted())), 3)
	equal(t, "active members", c.core("a").NumActive(), 1)
}

// Rule 13.1.
func TestPagesSkipDoubtedMembersAndMissNoOther(t *testing.T) {
	c := returnWithGhosts(t, 0)
	var all, confirmed []Update[who]
	for i := range 600 {
		u := claim(string([]rune{'m', rune('a' + i/26), rune('a' + i%26)}), 1, Alive, 0)
		all = append(all, u)
		if i%3 == 0 {
			confirmed = append(confirmed, u)
		}
	}
	for _, input := range []func(core *Core[who, string], rt Runtime[who]) error{
		func(core *Core[who, string], rt Runtime[who]) error { return core.Apply(slices.Values(all), false, rt) },
		func(core *Core[who, string], rt Runtime[who]) error { core.Doubt(rt); return nil },
		func(core *Core[who, string], rt Runtime[who]) error {
			return core.Apply(slices.Values(confirmed), false, rt)
		},
	} {
		if err := c.do("a", input); err != nil {
			t.Fatal(err)
		}
	}
	c.form()
	c.run(50 * time.Millisecond)
	equal(t, "members that b has read", c.core("b").NumActive(), 1+len(confirmed))
}

// Rule 13.3.
func TestDismissedMemberIsBackWithoutARefutation(t *testing.T) {
	for name, bringBack := range map[string]func(*testCore) error{
		"by its packet":   func(c *testCore) error { return c.hear("b", gossip) },
		"by other gossip": func(c *testCore) error { return c.hear("c", gossip, claim("b", 1, Alive, 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCore(t, calm(), "a", "b", "c")
			c.noProbes()
			equal(t, "a member that is not doubted is dismissed", c.Dismiss(who{"b", 1}, true, c.out), false)
			c.Doubt(c.out)
			equal(t, "a doubted member is dismissed", c.Dismiss(who{"b", 1}, true, c.out), true)
			equal(t, "the state for the owner", c.out.Notifications[len(c.out.Notifications)-1].Member.State, Left)
			c.wantMember("b", "unknown")
			equal(t, "updates for gossip", c.Stats().Backlog, 0)
			c.told()

			if err := bringBack(c); err != nil {
				t.Fatal(err)
			}
			c.wantMember("b", "b alive 0")
			c.run(10 * time.Second)
			c.wantThat("it is not told that it was down", !c.sentAny("turn-undead"))
		})
	}
}

// Rule 13.3.
func TestGuardAcceptsADismissalAndTheReturn(t *testing.T) {
	for _, hasLeft := range []bool{false, true} {
		g := newGuarded(t, Config{})
		g.Doubt(g.rt)
		g.fine()
		equal(t, "b is dismissed", g.Dismiss(who{"b", 1}, hasLeft, g.rt), true)
		g.fine()
		if err := g.handle("b", gossip); err != nil {
			t.Fatal(err)
		}
		g.fine()
		equal(t, "active members", g.NumActive(), 3)
	}
}
