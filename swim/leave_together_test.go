package swim

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// leavers returns a cluster whose first members stay while the others leave, one after
// the other.
func leavers(t *testing.T, members, stay int, latency, jitter, apart time.Duration) *cluster {
	var all []string
	for i := range members {
		all = append(all, fmt.Sprintf("m%02d", i))
	}
	c := newCluster(t, LAN(members), all...)
	c.latency, c.jitter = latency, jitter
	c.form()
	c.run(10 * time.Second)
	for _, n := range c.nodes {
		if got := n.core.NumActive(); got != members-1 {
			t.Fatalf("%s knows %d members", n.name, got)
		}
	}
	for _, name := range all[stay:] {
		if err := c.do(name, (*Core[who, string]).Leave); err != nil {
			t.Fatal(err)
		}
		c.passUntilGone(apart)
	}
	c.passUntilGone(6 * time.Second)
	return c
}

// passUntilGone lets time pass, and ends each process that has left as soon as it has.
func (c *cluster) passUntilGone(d time.Duration) {
	for end := c.now.Add(d); c.now < end; {
		c.run(min(time.Millisecond, end.Sub(c.now)))
		for _, n := range c.nodes {
			if n.running && n.core.self.phase == phaseLeft {
				n.running = false
			}
		}
	}
}

// Rule 7.1: however many members leave at the same time, the others learn of each that
// it left.
func TestManyLeaveTogether(t *testing.T) {
	long.Only(t)
	for _, latency := range []time.Duration{time.Millisecond, 10 * time.Millisecond, 50 * time.Millisecond} {
		for _, apart := range []time.Duration{0, 3 * time.Millisecond, 70 * time.Millisecond} {
			for _, size := range [][2]int{{3, 1}, {10, 2}, {30, 2}, {30, 25}} {
				t.Run(fmt.Sprintf("%d of %d over %v, %v apart", size[0]-size[1], size[0], latency, apart), func(t *testing.T) {
					c := leavers(t, size[0], size[1], latency/2, latency, apart)
					c.run(time.Minute)
					for _, n := range c.nodes[:size[1]] {
						left := 0
						for _, e := range n.events {
							if e.Kind != NotifyDown {
								continue
							}
							if left++; e.Member.State != Left {
								t.Errorf("%s was told: %v", n.name, e)
							}
						}
						if left != size[0]-size[1] {
							t.Errorf("%s was told of %d", n.name, left)
						}
					}
				})
			}
		}
	}
}

// Rule 7.1: a member that leaves within a round trip after it joined has left for all,
// too.
func TestVisitShorterThanARoundTrip(t *testing.T) {
	for _, stay := range []time.Duration{0, 10 * time.Millisecond, 45 * time.Millisecond, 70 * time.Millisecond, 90 * time.Millisecond, 110 * time.Millisecond} {
		t.Run(stay.String(), func(t *testing.T) {
			c := newCluster(t, LAN(3), "a", "b", "c")
			c.latency = 40 * time.Millisecond
			c.form()
			c.run(10 * time.Second)
			c.start("v", 1)
			for _, seed := range []string{"a", "b"} {
				if err := c.do("v", func(core *Core[who, string], rt Runtime[who]) error { return core.Announce(who{seed, 0}, rt) }); err != nil {
					t.Fatal(err)
				}
			}
			c.run(stay)
			if err := c.do("v", (*Core[who, string]).Leave); err != nil {
				t.Fatal(err)
			}
			c.passUntilGone(6 * time.Second)
			c.run(time.Minute)
			for _, name := range []string{"a", "b", "c"} {
				c.wantView(name, map[string]string{"a": "b alive 0, c alive 0, v left", "b": "a alive 0, c alive 0, v left", "c": "a alive 0, b alive 0, v left"}[name])
				for _, e := range c.node(name).events {
					if e.Kind == NotifyDown && e.Member.State != Left {
						t.Errorf("%s was told: %v", name, e)
					}
				}
			}
		})
	}
}

// Rule 2.9: the others hear of a move as that, and nobody of a death.
func TestMoveIsNoDeath(t *testing.T) {
	c := newCluster(t, LAN(4), "a", "b", "c", "d")
	c.form()
	c.run(10 * time.Second)
	for _, n := range c.nodes {
		n.events = nil
	}
	if err := c.do("b", func(core *Core[who, string], rt Runtime[who]) error { return core.ChangeIdentity(who{"moved", 2}, rt) }); err != nil {
		t.Fatal(err)
	}
	c.run(2 * time.Minute)
	if got := c.happened("b"); got != "active" {
		t.Errorf("the member that moved was told %q", got)
	}
	c.wantView("b", "a alive 0, b left, c alive 0, d alive 0")
	for _, name := range []string{"a", "c", "d"} {
		if got := c.happened(name); got != "up moved2, left b" && got != "left b, up moved2" {
			t.Errorf("%s was told %q", name, got)
		}
	}
}

// Rule 7.1: if gossip has missed a member and all others leave, nobody remains to reconcile with it.
func TestLeavingMemberRepeatsRecentDepartures(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c", "d")
	c.noProbes()
	_ = c.know(claim("c", 1, Left, 0))
	c.run(c.cfg.LeaveTimeout + time.Second)
	_ = c.know(claim("d", 1, Left, 0))
	c.sends()
	c.told()
	_ = c.Leave(c.out)
	c.want("the recent departure alone", "", "-> b ping #1 (left) [d left]")
}
