package swim

import (
	"fmt"
	"testing"
)

// Rule 2.8: a member whose header says less of it than we know gets our record of it in
// the next packet that has room, not merely in the next packet.
func TestReminderIsOwedUntilItIsSent(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 2}, nil, "c")
	c.know(claim("b", 1, Alive, 5))
	c.told()
	c.self.pendingHeaders = 0
	c.hear("b", Header[who]{Message: MessageGossip, SrcIncarnation: 3})
	c.wantQuiet("a reminder waits for a packet")
	if err := c.hear("b", Header[who]{Message: MessageGossip, Dst: who{"a", 1}, SrcIncarnation: 3}); err != DropMisaddressed {
		t.Error(err)
	}
	c.want("an answer as short as the question has no room for it", "", "-> b gossip")
	c.cfg.Gossip.Num = 2
	if err := c.Gossip(c.out); err != nil {
		t.Fatal(err)
	}
	c.want("the next packet has", "", "-> b gossip [b alive 5]", "-> c gossip")
}

func TestMemberFarBehindOurRecordIsToldToRenew(t *testing.T) {
	const far = maxJump + 2
	for i, test := range []struct {
		inc          Incarnation
		meta, theirs uint64
		message      Message
		told         bool
	}{
		{far, 0, 0, MessagePing, true}, {0, far, 1, MessagePing, true}, {0, far, 0, MessagePing, false}, {0, 2, 1, MessagePing, false}, {far, 0, 0, MessageAck, false},
	} {
		c, u := newStill(t, calm()), claim("b", 1, Alive, test.inc)
		u.Metadata = test.meta
		c.know(u)
		c.hear("b", Header[who]{Message: test.message, SrcMetadata: test.theirs})
		c.wantThat(fmt.Sprint("case ", i), c.sentAny("b turn-undead") == test.told)
	}
}
