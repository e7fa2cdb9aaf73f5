package swim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// Rules 4.9 and 6.6: one that was cut off thinks that everybody else is down, and takes it
// back soon after it is connected again.
func TestWrongVerdictsEndWithTheBadNetwork(t *testing.T) {
	long.Only(t)
	const size = 40
	var members []string
	for i := range size {
		members = append(members, fmt.Sprintf("m%02d", i))
	}
	c := newCluster(t, LAN(size), members...)
	c.form()
	c.run(2 * size * time.Second) // now everybody has met
	bad := members[9]
	c.lost = func(from, to string) bool { return from == bad || to == bad }
	c.run(10 * time.Minute)
	if s := c.core(bad).Stats(); s.Unconfirmed != size-1 {
		t.Fatalf("%d of %d are down for a member that hears nobody", s.Unconfirmed, size-1)
	}
	c.lost = nil
	c.run((unconfirmedContactPeriods + 5) * time.Second)
	for _, n := range c.nodes {
		if got := n.core.NumActive(); got != size-1 {
			t.Errorf("%s knows %d active members", n.name, got)
		}
	}
}

// Rule 4.9: an unconfirmed member learns of the suspicion in each period, so that it refutes
// although it has no other reason to send us anything.
func TestUnconfirmedMemberIsAlerted(t *testing.T) {
	cfg := calm()
	cfg.Gossip = Task{Every: 200 * time.Millisecond, Num: 3}
	c := newTestCore(t, cfg, "a", "b", "c")
	c.noProbes()
	c.know(claim("b", 1, Suspect, 0, "c"))
	for c.Stats().Unconfirmed == 0 {
		c.run(100 * time.Millisecond)
	}
	c.run(time.Second)
	c.sends()
	c.run(4 * time.Second)
	told := 0
	for _, sent := range c.sends() {
		if sent == "-> b gossip [b suspect 0 by c]" {
			told++
		}
	}
	if told < 3 || told > 5 {
		t.Errorf("told %d times in 4 periods", told)
	}
}

// The same for one that lost everybody.
func TestCoreThatLostAllMembersAsksSoon(t *testing.T) {
	c := newCluster(t, LAN(2), "a", "b")
	c.form()
	c.run(10 * time.Second)
	c.lost = func(from, to string) bool { return true }
	c.run(20 * time.Minute)
	c.wantView("a", "b down 0")
	c.lost = nil
	c.run(unconfirmedContactPeriods*time.Second + time.Second)
	c.wantView("a", "b alive 1")
}

// Rule 4.7: a suspect hears of the suspicion again when it could have ended at the
// earliest, and not only before the verdict.
func TestSuspectIsRemindedEarly(t *testing.T) {
	cfg := calm()
	cfg.Confirmations = 3
	c := newTestCore(t, cfg, "a", "b", "c", "d", "e", "f")
	c.noProbes()
	c.know(claim("b", 1, Suspect, 0, "c"))
	slot, _ := c.members.activeSlot(who{"b", 1})
	s := c.suspicions.at(c.members.at(slot).suspicion)
	if s.max < 2*s.min {
		t.Fatalf("from %v to %v", s.min, s.max)
	}
	c.run(s.min + s.delay)
	c.want("at the shortest time", "", "-> b gossip [b suspect 0 by c]")
}

// Rule 4.11: a member that refuted while the others declared it down learns of the
// verdict, once, either at that time or when it came back.
func TestMemberThatRefutedLearnsOfTheVerdict(t *testing.T) {
	for _, deaf := range []bool{false, true} {
		c := newCluster(t, LAN(5), "a", "b", "c", "d", "e")
		c.form()
		c.run(10 * time.Second)
		// Nothing of b arrives, but it hears that it is suspected.
		c.lost = func(from, to string) bool { return from == "b" }
		for c.core("b").Self().Incarnation == 0 {
			c.run(100 * time.Millisecond)
		}
		if deaf {
			c.lost = func(from, to string) bool { return from == "b" || to == "b" }
		}
		c.run(2 * time.Minute)
		for _, name := range []string{"a", "c", "d", "e"} {
			if m, _ := c.core(name).Member("b"); m.State != Down {
				t.Errorf("for %s b is %v", name, m)
			}
		}
		if got := strings.Count(c.happened("b"), "rejoin"); deaf && got > 0 {
			t.Error("b knows what nobody could tell it")
		} else if !deaf && got != 1 {
			t.Errorf("told %d times", got)
		}
		c.lost = nil
		c.run(30 * time.Second)
		if got := strings.Count(c.happened("b"), "rejoin b (was b)"); deaf != (got == 1) {
			t.Errorf("deaf %v: told %d times after it was back", deaf, got)
		}
	}
}
