package swim

import (
	"testing"
	"time"
)

// Rule 3.11: a member that others named gets one introduction, a small packet, until it
// answers.
func TestUnreachedMemberIsIntroducedOnce(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 1}, &stated{}, "b")
	c.noProbes()
	if err := c.hear("b", gossip, claim("n", 1, Alive, 0)); err != nil {
		t.Fatal(err)
	}
	c.told()
	n := who{"n", 1}
	if err := c.SendState(n, []byte("one"), c.out); err != nil || c.Reached(n) {
		t.Error("n is met before it answered")
	}
	if len(c.out.Packets) != 1 || len(c.out.Packets[0].Data) != introductionSize {
		t.Errorf("sent %v", c.out.Packets)
	}
	c.want("the first time", "", "-> n announce")
	c.SendState(n, []byte("two"), c.out)
	c.wantQuiet("the second time")
	if err := c.hear("n", Header[who]{Message: MessageFeed}); err != nil {
		t.Error(err)
	}
	if !c.Reached(n) {
		t.Error("n answered, and is not met")
	}
	c.want("it has answered", "", "-> n state +2 payloads")
}

// introducing returns a core that has a round of gossip for n, which has never answered it.
func introducing(t *testing.T) *testCore {
	c := newTestCore(t, calm(), "a", "b")
	c.noProbes()
	if err := c.hear("b", gossip, claim("n", 1, Alive, 0)); err != nil {
		t.Fatal(err)
	}
	c.begin(c.out)
	c.introduce(c.members.slotOf(who{"n", 1}), true)
	c.end()
	c.want("the round", "up n", "-> n announce")
	return c
}

// Rule 3.11.
func TestGossipFollowsTheFirstAnswer(t *testing.T) {
	c := introducing(t)
	if err := c.hear("n", Header[who]{Message: MessageFeed}); err != nil {
		t.Error(err)
	}
	c.want("it has answered", "", "-> n gossip [n alive 0]")
}

// Rule 3.11: the answer may lie unread.
func TestSlowMemberSuspectsNoneForAnIntroduction(t *testing.T) {
	for _, test := range []struct {
		health int
		pause  time.Duration
		want   State
	}{{0, 0, Suspect}, {2, 0, Alive}, {0, time.Second, Alive}} {
		c := introducing(t)
		c.detector.health.setMax(8)
		c.detector.health.add(test.health)
		c.begin(c.out)
		c.Core.now = c.Core.now.Add(2 * c.cfg.Period)
		c.handlePause(test.pause)
		c.endIntroductions()
		c.end()
		if m, _ := c.Member("n"); m.State != test.want {
			t.Errorf("%+v: %v", test, m)
		}
	}
}
