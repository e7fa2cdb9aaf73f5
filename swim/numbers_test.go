package swim

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// lastCredible is the highest life that the members of these tests believe at first. A
// new one becomes credible each second, as clocks go on.
const lastCredible = 100

// clockwise returns a cluster whose members know the time.
func clockwise(t *testing.T, members ...string) *cluster {
	c := newCluster(t, Config{}, members...)
	for _, n := range c.nodes {
		n.core.Believe(func(id who) bool { return id.life <= lastCredible+int(c.now/Instant(time.Second)) })
	}
	c.form()
	c.run(5 * time.Second)
	return c
}

// lie sends a member an update from a host that is not a member. It has a new identity
// each time, because the one before may be down by now.
func (c *cluster) lie(to string, what Update[who]) {
	c.t.Helper()
	p := Packet[who]{Header: Header[who]{Src: who{"liar", 1 + int(c.now/Instant(time.Second))}, Dst: c.core(to).Self().ID, Message: MessageGossip}, Updates: []Update[who]{what}}
	data, err := names.Append(nil, 1400, &p)
	if err != nil {
		c.t.Fatal(err)
	}
	c.fly("liar", to, data)
}

// Rules 1.8 and 2.5: whatever number somebody names for a member, to it or to another one, that one is
// alive for all others soon, with what it says of itself.
func TestTombstoneKeepsNoIncarnationOfAMemberThatLeft(t *testing.T) {
	const most = 1<<64 - 1
	for name, lie := range map[string]Update[who]{
		"a life that nobody can have": claim("b", lastLife, Alive, 0),
		"the end of such a life":      claim("b", lastLife, Left, 0),
		"the last credible life":      claim("b", lastCredible+5, Alive, 0),
		"the end of that":             claim("b", lastCredible+5, Left, 0),
		"the last incarnation":        claim("b", 1, Alive, most),
		"a suspicion of it":           claim("b", 1, Suspect, most, "c"),
		"the last version":            {Member: Member[who]{ID: who{"b", 1}, Metadata: most}},
		"a leave":                     claim("b", 1, Left, 0),
	} {
		for _, sent := range []string{"a", "b"} {
			c := clockwise(t, "a", "b", "c", "d")
			c.lie(sent, lie)
			c.run(5 * time.Second)
			b := c.core("b")
			if err := c.do("b", func(b *Core[who, string], rt Runtime[who]) error { return b.SetMetadata(b.Self().Metadata+1, rt) }); err != nil {
				t.Errorf("%s, told %s: %v", name, sent, err)
			}
			c.run(2 * time.Second)
			for _, n := range c.nodes {
				if got, ok := n.core.Member("b"); n.name != "b" && (!ok || got != b.Self()) {
					t.Errorf("%s, told %s: %s knows %v with version %d, which is %v with %d", name, sent, n.name, got, got.Metadata, b.Self(), b.Self().Metadata)
				}
			}
		}
	}
}

// Rules 2.7 and 7.3: a member is back within a second if somebody made up that it left,
// however often. So is one if somebody made up that it restarted, until that looks like
// another process.
func TestMemberThatDidNotLeaveIsBackAtOnce(t *testing.T) {
	for name, test := range map[string]struct {
		state State
		times int
	}{"left": {Left, 100}, "restarted": {Alive, conflictRenewals}} {
		c := clockwise(t, "a", "b", "c", "d")
		before := c.core("b").Self().ID.life
		for i := range test.times {
			lie := Update[who]{Member: c.core("b").Self()}
			if lie.State = test.state; test.state == Alive {
				lie.ID.life++
			}
			c.lie("a", lie)
			c.run(time.Second)
			self := c.core("b").Self()
			if got, _ := c.core("a").Member("b"); got.ID != self.ID || !got.Active() {
				t.Fatalf("%s, time %d: a knows %v a second later, which is %v", name, i+1, got, self)
			}
		}
		if lives := c.core("b").Self().ID.life - before; lives < test.times {
			t.Errorf("%s: %d lives for %d lies", name, lives, test.times)
		}
	}
}

// Rule 7.3: a member that left gets only a few packets, however many members learn of
// it.
func TestFewMembersAlertOneThatLeft(t *testing.T) {
	long.Only(t)
	var members []string
	for a := 'a'; a <= 'z'; a++ {
		for b := 'a'; b <= 'd'; b++ {
			members = append(members, string(a)+string(b))
		}
	}
	c := clockwise(t, members...)
	asked := 0
	c.lost = func(_, to string) bool {
		if to == "aa" {
			asked++
		}
		return false
	}
	left := c.node("aa")
	if err := c.do("aa", func(core *Core[who, string], rt Runtime[who]) error { return core.Leave(rt) }); err != nil {
		t.Fatal(err)
	}
	c.run(5 * time.Second)
	missed := func(n *testNode) bool { m, _ := n.core.Member("aa"); return n != left && m.State != Left }
	if slices.ContainsFunc(c.nodes, missed) || asked == 0 || asked > 5*leaveCheckers {
		t.Errorf("%d packets went to one that left", asked)
	}
}
