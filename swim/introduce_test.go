package swim

import "testing"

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
