package swim

import (
	"slices"
	"testing"
	"time"
)

// restoreAmong returns a cluster of running members, in which a has just restored its memory of
// them and of some others.
func restoreAmong(t *testing.T, cfg Config, running []string, others ...string) *cluster {
	t.Helper()
	c := newCluster(t, cfg, running...)
	c.form()
	c.run(time.Minute)
	var saved []Update[who]
	for _, name := range slices.Concat(running, others) {
		saved = append(saved, claim(name, 1, Alive, 0))
	}
	c.start("a", 1)
	err := c.do("a", func(core *Core[who, string], rt Runtime[who]) error {
		return core.Restore(slices.Values(saved), rt)
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var fiveRunning = []string{"b", "c", "d", "e", "f"}

// numDowns returns how often a node has reported a member as down.
func (n *testNode) numDowns(name string) (count int) {
	for _, e := range n.events {
		if e.Kind == NotifyDown && e.Member.ID.name == name {
			count++
		}
	}
	return count
}

// runUntilAsked runs the cluster until the roll call of a has begun.
func (c *cluster) runUntilAsked() {
	c.t.Helper()
	for end := c.now.Add(time.Minute); len(c.core("a").rollCall.silent) == 0; c.run(time.Millisecond) {
		if c.now > end {
			c.t.Fatal("no roll call has begun")
		}
	}
}

// Rule 13.4.
func TestRestoredCoreDismissesTheMembersThatAreGone(t *testing.T) {
	for _, cfg := range []Config{LAN(6), WAN(6)} {
		c := restoreAmong(t, cfg, fiveRunning, "x", "y")
		c.runUntilAsked()
		c.run(cfg.LongestPause)
		equal(t, "active members after the longest pause", c.core("a").NumActive(), 7)

		c.run(10 * cfg.Period)
		equal(t, "active members", c.core("a").NumActive(), 5)
		equal(t, "doubted members", len(slices.Collect(c.core("a").Doubted())), 0)
		equal(t, "reports of x", c.node("a").numDowns("x"), 1)
		equal(t, "members that b knows", len(slices.Collect(c.core("b").Known())), 5)
	}
}

// Rule 13.4.
func TestRunningMemberThatNoPeerListsIsNotDismissed(t *testing.T) {
	c := restoreAmong(t, Config{}, fiveRunning, "x")
	c.start("x", 1)
	c.lost = func(from, to string) bool { return to == "x" }
	c.runUntilAsked()
	c.run(c.cfg.LongestPause - 10*time.Millisecond)

	c.lost = nil
	c.run(time.Minute)

	equal(t, "reports of x", c.node("a").numDowns("x"), 0)
	equal(t, "members that b lists", c.core("b").NumActive(), 6)
}

// A rollCallRig is a core that has heard b, c and d since it doubted all members, and whose peers
// agree with it in every period.
type rollCallRig struct{ *testCore }

func newRollCallRig(t *testing.T, silent ...string) rollCallRig {
	g := rollCallRig{newTestCore(t, Config{}, "a", append([]string{"b", "c", "d"}, silent...)...)}
	g.noProbes()
	g.Doubt(g.out)
	g.know(claim("b", 1, Alive, 0), claim("c", 1, Alive, 0), claim("d", 1, Alive, 0))
	return g
}

// passWith lets some periods pass, in each of which an ack has a digest.
func (g rollCallRig) passWith(periods int, digest Digest) {
	for range periods {
		g.now = g.now.Add(g.cfg.Period)
		g.begin(g.out)
		g.rollCall.noteDigest(digest)
		g.rollCall.advance()
		g.end()
	}
}

func (g rollCallRig) pass(periods int) { g.passWith(periods, g.members.currentDigest()) }

// Rule 13.4.
func TestRollCallAsksForTheLongestPauseAndWaitsForTheLastAnswer(t *testing.T) {
	g := newRollCallRig(t, "x")
	g.pass(6)
	g.want("six periods", "", slices.Repeat([]string{"-> x announce"}, 6)...)
	g.pass(1)
	equal(t, "active members", g.NumActive(), 3)
	equal(t, "packets about the dismissal", len(g.sends())+g.Stats().Backlog, 0)
}

// Rule 13.4.
func TestNobodyIsDismissedWhileThePeersListOthers(t *testing.T) {
	g := newRollCallRig(t, "x")
	g.passWith(20, Digest{Sum: 1, Members: 5})
	g.passWith(20, Digest{})
	g.wantQuiet("another digest, or none")
}

// Rule 13.4.
func TestNobodyIsDismissedWhileHalfOfAllAreMissing(t *testing.T) {
	g := newRollCallRig(t, "w", "x", "y", "z")
	g.Dismiss(who{"w", 1}, false, g.out)
	g.pass(20)
	equal(t, "active members", g.NumActive(), 6)
	equal(t, "it may be cut off", g.MayBeCutOff(), true)

	g.know(claim("x", 1, Left, 0))
	equal(t, "it may be cut off after a departure", g.MayBeCutOff(), false)
	g.pass(7)
	equal(t, "active members after a departure", g.NumActive(), 3)
}

// Rules 4.14 and 13.4.
func TestRollCallWaitsForRestartsAndBeginsAgainAfterAPause(t *testing.T) {
	for name, delay := range map[string]func(rollCallRig){
		"a member returns": func(g rollCallRig) { g.know(claim("y", 2, Alive, 0)) },
		"another doubt": func(g rollCallRig) {
			g.Doubt(g.out)
			g.know(claim("b", 1, Alive, 0), claim("c", 1, Alive, 0), claim("d", 1, Alive, 0))
		},
		"restarts are awaited": func(g rollCallRig) { g.AwaitRestarts(6500*time.Millisecond, g.out) },
		"the process pauses": func(g rollCallRig) {
			g.begin(g.out)
			g.handlePause(time.Second)
			g.end()
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newRollCallRig(t, "x", "y")
			g.pass(6)
			delay(g)
			g.pass(6)
			g.wantMember("x", "x alive 0")
			g.pass(1)
			g.wantMember("x", "unknown")
		})
	}
}

// Rule 13.4.
func TestRollCallAsksFewMembersAtATime(t *testing.T) {
	g := newRollCallRig(t)
	var gone, running []Update[who]
	for i := range maxRollCall + 1 {
		suffix := string([]rune{rune('a' + i/26), rune('a' + i%26)})
		gone = append(gone, claim("x"+suffix, 1, Alive, 0))
		running = append(running, claim("m"+suffix, 1, Alive, 0), claim("n"+suffix, 1, Alive, 0))
	}
	g.know(gone...)
	g.Doubt(g.out)
	g.know(running...)

	g.pass(1)
	equal(t, "questions in a period", len(g.sends()), maxRollCall)
	g.pass(13)
	equal(t, "active members", g.NumActive(), len(running))
}

// Rule 13.2.
func TestOutdatedVerdictDoesNotTurnADismissalIntoAVerdict(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.know(claim("b", 1, Alive, 2))
	c.Doubt(c.out)
	c.Dismiss(who{"b", 1}, false, c.out)

	_ = c.hear("c", gossip, claim("b", 1, Down, 1, "c", "d"))
	_ = c.hear("c", gossip, claim("b", 1, Alive, 2))

	c.wantMember("b", "b alive 2")
}
