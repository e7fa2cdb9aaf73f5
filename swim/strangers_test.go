package swim

import (
	"slices"
	"testing"
	"time"
)

// reused returns a cluster of a, b and c, in which c has died, and another one of d and e.
// What has the address of c by now is up to the caller.
func reused(t *testing.T) *cluster {
	c := newCluster(t, Config{AnnounceDown: Task{Every: 5 * time.Second, Num: 2}}, "a", "b", "c")
	c.form()
	c.run(20 * time.Second)
	c.crash("c")
	c.start("d", 1)
	c.start("e", 1)
	c.ask("e", "d")
	return c
}

// ask has the owner of one node announce it at the address of another.
func (c *cluster) ask(from, to string) {
	c.t.Helper()
	if err := c.do(from, func(core *Core[who, string], rt Runtime[who]) error { return core.Announce(who{to, 0}, rt) }); err != nil {
		c.t.Fatal(err)
	}
}

// knows returns the members that a node holds active.
func (c *cluster) knows(name string) string {
	var all []string
	for m := range c.core(name).Active() {
		all = append(all, m.ID.String())
	}
	slices.Sort(all)
	return join(all)
}

func join(all []string) (text string) {
	for _, one := range all {
		text += one
	}
	return text
}

func (c *cluster) wantKnown(want map[string]string) {
	c.t.Helper()
	for name, members := range want {
		if got := c.knows(name); got != members {
			c.t.Errorf("%v: %s knows %q, want %q", c.now, name, got, members)
		}
	}
}

// Rules 6.4, 6.5 and 6.6: an address that is used again connects no clusters, neither
// soon, while the members of the old one still probe there, nor later, while they look
// for lost members.
func TestAnAddressThatIsUsedAgainConnectsNobody(t *testing.T) {
	for _, later := range []time.Duration{0, 3 * time.Second, 5 * time.Minute} {
		c := reused(t)
		c.run(later)
		c.start("c", 9)
		c.run(time.Minute)
		c.wantKnown(map[string]string{"a": "b", "b": "a", "c": "", "d": "e", "e": "d"})

		c.ask("c", "d")
		c.run(10 * time.Minute)
		c.wantKnown(map[string]string{"a": "b", "b": "a", "c": "de", "d": "c9e", "e": "c9d"})
	}
}

// Rules 3.4, 6.1 and 6.6: any process at an address that the owner named is asked to let
// us in.
func TestASeedThatStartsAnewAndAloneIsFoundAtOnce(t *testing.T) {
	c := newCluster(t, Config{}, "a", "b", "c")
	c.form()
	for _, name := range []string{"b", "c"} {
		c.do(name, func(core *Core[who, string], rt Runtime[who]) error { return core.SetSeeds([]who{{"a", 0}}, rt) })
	}
	c.run(20 * time.Second)
	c.crash("a")
	c.start("a", 2)
	c.run(4 * time.Second)
	c.wantKnown(map[string]string{"a": "bc", "b": "a2c", "c": "a2b"})
	for _, n := range c.nodes[1:] {
		for _, e := range n.events {
			if e.Kind == NotifyDown {
				t.Errorf("%s was told %v", n.name, e)
			}
		}
	}
}

// Rule 6.4: a process succeeds another one if its owner applied that one's
// state. All members that look for the other one have restarted, and it knows only
// their predecessors.
func TestSuccessorOfALostMemberIsFoundInItsPlace(t *testing.T) {
	c := reused(t)
	c.run(5 * time.Minute)
	saved := Update[who]{Member: Member[who]{ID: who{"c", 1}}}
	c.start("c", 9)
	c.do("c", func(core *Core[who, string], rt Runtime[who]) error {
		return core.Apply(slices.Values([]Update[who]{saved}), false, rt)
	})
	c.run(time.Minute)
	c.wantKnown(map[string]string{"a": "bc9", "b": "ac9", "c": "ab"})
}

// Rules 2.4 and 6.4: a member that renewed while nobody learnt of it is found by members
// that look for an earlier life of it.
func TestALaterLifeOfAProcessIsFound(t *testing.T) {
	c := newCluster(t, Config{AnnounceDown: Task{Every: 5 * time.Second, Num: 2}}, "a", "b")
	c.form()
	c.run(20 * time.Second)
	c.lost = func(from, to string) bool { return true }
	c.run(5 * time.Minute)
	// It has forgotten everybody, and may not look for them itself.
	node := c.node("b")
	for slot := range node.core.members.each {
		node.core.merger.forget(slot)
	}
	node.watch()
	c.do("b", func(core *Core[who, string], rt Runtime[who]) error { return core.ChangeIdentity(who{"b", 7}, rt) })
	c.lost = nil
	c.run(time.Minute)
	c.wantKnown(map[string]string{"a": "b7", "b": "a"})
}
