package swim

import (
	"fmt"
	"testing"
	"time"
)

// Rule 4.17.
func TestNoticeAlsoGoesThroughThePreferredRelay(t *testing.T) {
	for name, test := range map[string]struct {
		cfg         Config
		isCongested bool
		want        bool
	}{
		"by default":                {want: true},
		"with the papers' protocol": {cfg: Config{LongestPause: Off}},
		"without relays":            {cfg: Config{IndirectProbes: Off}},
		"while answers are late":    {isCongested: true},
	} {
		c := newStill(t, test.cfg)
		c.hear("d", Header[who]{Message: MessageIndirectPing, About: who{"e", 1}})
		if test.isCongested {
			c.health.noteAnswerTime(2 * time.Second)
		}
		c.hearSuspicions("e")
		c.run(5 * time.Second)
		notice := fmt.Sprintf("d ping-req #%d e [e suspect 0 by b+c]", c.detector.pastNumber())
		equal(t, name, c.sentAny(notice), test.want)
	}
}

// Rules 4.9 and 4.17.
func TestUnconfirmedMemberIsNotifiedThroughARelayDespiteBadHealth(t *testing.T) {
	c := newStill(t, Config{})
	c.unconfirm("e")
	c.health.score = c.cfg.MaxHealth
	c.run(3 * time.Second)
	equal(t, "the relayed notices", len(c.pingReqs()), 3)
}

// Rule 4.17.
func TestRelayPassesANoticeOnUnlessItKnowsBetter(t *testing.T) {
	c := newStill(t, Config{})
	notify := func(suspect string) {
		c.hear("b", Header[who]{Message: MessagePingReq, Number: 7, About: who{suspect, 1}}, claim(suspect, 1, Suspect, 0, "b"))
	}
	c.know(claim("d", 1, Alive, 1))
	notify("d")
	c.want("a suspect that has refuted", "", "-> b nack #7 d [d alive 1]")
	notify("e")
	c.want("a suspect", "", "-> e indirect-ping #7 b [e suspect 0 by b]")
	notify("invented")
	equal(t, "the packets for an unverified suspect", len(c.sends()), 0)

	for !c.suspicions.hadFinalNotice(c.recordOf("e")) {
		c.hear("c", gossip)
		c.run(100 * time.Millisecond)
	}
	c.out.Reset()
	notify("e")
	c.wantQuiet("a suspect that has not answered the relay's own notice")
}

// Rules 3.11 and 4.17.
func TestFewNoticesToUnverifiedSuspectsAreRelayedInVain(t *testing.T) {
	c := newStill(t, Config{})
	c.hear("d", Header[who]{Message: MessageIndirectPing, About: who{"e", 1}})
	c.hearSuspicions("u", "v", "w", "x", "y", "z")
	c.run(6 * time.Second)
	notices := c.pingReqs()
	equal(t, "the relayed notices", len(notices), maxInVain)

	c.forwardAck(notices[0])
	c.run(time.Minute)
	equal(t, "the relayed notices after an answer", len(c.pingReqs()), maxInVain)
}
