package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestSuspicionsOfBeforeLeavingEndAfterComingBack(t *testing.T) {
	cfg := Local()
	cfg.LeaveTimeout = 100 * time.Millisecond // less than a suspect has
	c := newCluster(t, cfg, "a", "b", "c", "d")
	c.form()
	c.run(5 * time.Second)
	c.crash("d")
	accused := func() bool {
		core := c.core("a")
		slot, _ := core.members.activeSlot(who{"d", 1})
		r := core.members.at(slot)
		return r.suspicion != 0 && core.suspicions.at(r.suspicion).ownProbe
	}
	for !accused() {
		c.run(10 * time.Millisecond)
	}
	// Alone, so that nobody else tells a what became of d.
	c.crash("b")
	c.crash("c")
	c.do("a", (*Core[who, string]).Leave)
	c.run(10 * time.Second)
	c.do("a", func(core *Core[who, string], rt Runtime[who]) error { return core.ChangeIdentity(who{"a", 2}, rt) })
	c.run(20 * time.Second)
	c.wantView("a", "b down 0, c down 0, d down 0")
}

// Rule 2.11.
func TestDefunctMemberThatComesBackEndsNoHealthyMember(t *testing.T) {
	const forgetAfter = 2 * time.Minute
	// The member's own verdicts expire later than the one against it, so the waits lie on both sides
	// of their end.
	for wait := forgetAfter; wait <= forgetAfter+time.Minute; wait += 5 * time.Second {
		t.Run(fmt.Sprint("after ", wait), func(t *testing.T) {
			c := newCluster(t, Config{ForgetAfter: forgetAfter})
			for _, name := range []string{"a", "b", "c", "d", "e"} {
				c.start(name, lastLife)
			}
			c.form()
			c.run(15 * time.Second)
			c.lost = func(from, to string) bool { return from == "e" || to == "e" }
			c.run(12 * time.Second)
			c.lost = nil
			c.run(wait)

			err := c.do("e", (*Core[who, string]).ReuseIdentity)
			if err != nil {
				t.Fatal(err)
			}
			c.do("e", func(core *Core[who, string], rt Runtime[who]) error { return core.Announce(who{"a", 0}, rt) })
			c.run(time.Minute)
			for _, n := range c.nodes {
				equal(t, "the state of "+n.name, n.core.Self().State, Alive)
				equal(t, "the active peers of "+n.name, n.core.NumActive(), 4)
			}
		})
	}
}

// Rule 2.11.
func TestDefunctMemberWithdrawsItsVerdicts(t *testing.T) {
	for name, comeBack := range map[string]func(*Core[who, string], Runtime[who]) error{
		"with the same identity": (*Core[who, string]).ReuseIdentity,
		"at another address": func(core *Core[who, string], rt Runtime[who]) error {
			return core.ChangeIdentity(who{"x", 1}, rt)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, Config{}, "a", "b")
			c.start("c", lastLife)
			c.form()
			c.run(5 * time.Second)
			c.pause("b")
			c.run(time.Minute)
			c.wantView("c", "a alive 0, b down 0")
			c.lost = func(from, to string) bool { return true }
			verdict := []Update[who]{claim("c", lastLife, Down, 0)}
			c.do("c", func(core *Core[who, string], rt Runtime[who]) error {
				return core.Apply(slices.Values(verdict), false, rt)
			})
			equal(t, "the state of c", c.core("c").Self().State, Down)

			if err := c.do("c", comeBack); err != nil {
				t.Fatal(err)
			}
			for u := range c.core("c").State() {
				equal(t, "c tells others that "+u.ID.String()+" is down", u.State == Down, false)
			}
		})
	}
}
