package swim

import (
	"testing"
	"time"
)

// Rule 7.1: until enough members have acked, those that have not are pinged again each
// gossip interval; then we are Defunct.
func TestLeaveIsRepeatedUntilEnoughMembersKnow(t *testing.T) {
	c := newTestCore(t, Config{IndirectProbes: 2, Gossip: Task{time.Second, 1}}, "a", "b", "c", "d")
	if err := c.Leave(c.out); err != nil {
		t.Error(err)
	}
	if got := c.sends(); len(got) != 2 {
		t.Errorf("sent %q", got)
	}
	number := c.detector.probe.number
	ack := Header[who]{Message: MessageAck, Number: number}
	if err := c.hear("b", ack); err != nil {
		t.Error(err)
	}
	if err := c.hear("b", ack); err != DropStaleAck {
		t.Errorf("the same twice: %v", err)
	}
	ack.Number--
	if err := c.hear("c", ack); err != DropStaleAck {
		t.Errorf("an ack of before the leave: %v", err)
	}
	c.run(time.Second)
	c.want("the others once more", "", "-> c ping #2 (left)", "-> d ping #2 (left)")
	if err := c.hear("d", Header[who]{Message: MessagePing, Number: 70}); err != nil {
		t.Error(err)
	}
	c.want("pings are answered", "", "-> d ack #70 (left)")
	ack.Number = number + 1
	if err := c.hear("c", ack); err != nil {
		t.Error(err)
	}
	c.want("enough", "defunct a")
	if got := c.Self().State; got != Left {
		t.Errorf("we are %v", got)
	}
	c.run(time.Minute)
	c.wantQuiet("gone")
}

// Rules 2.1 and 7.1: neither a leaving nor a left core renews by itself.
func TestLeavingCoreNeverRenews(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b")
	if err := c.Leave(c.out); err != nil {
		t.Error(err)
	}
	c.sends()
	for range 2 {
		_ = c.hear("b", gossip, claim("a", 1, Suspect, 0, "b"), claim("a", 1, Down, 5, "b", "c"), claim("a", 9, Alive, 0))
		c.wantDropOnly("undead", DropDefunct, c.hear("b", Header[who]{Message: MessageTurnUndead, About: who{"a", 1}}))
		if got := c.Self(); got.ID.life != 1 || got.Incarnation != 0 || got.State != Left {
			t.Errorf("we are %v", got)
		}
		c.run(10 * time.Second)
		c.told()
	}
	c.wantDropOnly("a ping", DropDefunct, c.hear("b", Header[who]{Message: MessagePing, Number: 1}))
}

func TestLeaveWithdrawsAnnouncesAndEndsAllContacts(t *testing.T) {
	c := newStill(t, Config{})
	c.know(claim("x", 1, Down, 0))
	c.nextEvent(TimerAnnounceDown, 0)
	c.Leave(c.out)
	c.wantThat("x is told", c.sentAny("x announce (left)"))
	c.wantThat("once is enough", c.Leave(c.out) == ErrLeft)
	c.know(claim("b", 1, Left, 0), claim("c", 1, Left, 0), claim("d", 1, Left, 0), claim("e", 1, Left, 0))
	c.run(c.cfg.leaveInterval())
	c.wantThat("nobody is left to wait for", c.self.phase == phaseLeft && !c.isArmed(TimerAnnounceDown))
}

func TestTerseLeaveHasThreeRounds(t *testing.T) {
	c := newTight(t, Config{}, Limits{Incarnation: 9, Number: 255, Terse: true})
	c.Leave(c.out)
	c.run(time.Minute)
	c.wantThat("both get three pings", len(c.sends()) == 2*leaveRounds)
}

func TestTerseLeaveOfAnotherIsPassedOnAfterItsRounds(t *testing.T) {
	c := newTight(t, Config{}, Limits{Incarnation: 9, Number: 255, Terse: true})
	c.noProbes()
	c.hear("b", Header[who]{Message: MessageGossip, SrcState: Left})
	c.run(leaveRounds*c.cfg.leaveInterval() - 1)
	c.wantThat("not yet", !c.sentAny("c"))
	c.run(1)
	c.wantThat("now", c.sentAny("c gossip [b left]"))
}

func TestLeaverEndsWithTheAck(t *testing.T) {
	g := newRig(t)
	g.know("n alive 0")
	g.self.becomeActive()
	l := leaver[who, string]{env: g.env, partners: g.partners, members: g.members, self: g.self, contacts: g.contacts, sender: g.sender, introductions: g.introductions, detector: g.newDetector()}
	l.start()
	equal(t, "phase", g.self.phase, phaseLeaving)
	l.handleAck(&Header[who]{Src: who{"n", 1}, Number: 1}, g.record("n"))
	equal(t, "phase after the ack", g.self.phase, phaseLeft)
	equal(t, "verified", g.record("n").isVerified(), true)
}
