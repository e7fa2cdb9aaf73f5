package swim

import (
	"slices"
	"testing"
	"time"
)

// pingReqs returns the ping-reqs that were sent since the last call.
func (c *testCore) pingReqs() (sent []Header[who]) {
	c.t.Helper()
	for _, d := range c.out.Packets {
		var p Packet[who]
		if err := names.Parse(d.Data, &p); err != nil {
			c.t.Fatal(err)
		}
		if p.Header.Message == MessagePingReq {
			sent = append(sent, p.Header)
		}
	}
	c.out.Reset()
	return sent
}

// preferredRelay returns the name of the preferred relay, or the empty string.
func (c *testCore) preferredRelay() string {
	relay, _ := c.PreferredRelay()
	return relay.name
}

// probeLate begins the indirect stage of a probe whose target is not the preferred relay.
func (c *testCore) probeLate() []Header[who] {
	c.nextEvent(TimerProbe, 0)
	for c.detector.probe.target.name == c.preferredRelay() {
		c.detector.voidProbe()
		c.nextEvent(TimerProbe, 0)
	}
	c.out.Reset()
	c.nextEvent(TimerIndirect, 0)
	return c.pingReqs()
}

func (c *testCore) forwardAck(request Header[who]) {
	c.hear(request.Dst.name, Header[who]{Message: MessageForwardedAck, Number: request.Number, About: request.About})
}

// Rule 3.14.
func TestRelayThatHasHelpedIsAskedAlone(t *testing.T) {
	c := newInZone(t, Config{})
	first := c.probeLate()
	c.forwardAck(first[1])
	equal(t, "the preferred relay", c.preferredRelay(), first[1].Dst.name)

	second := c.probeLate()
	equal(t, "the requests of the next probe", len(second), 1)
	equal(t, "their receiver", second[0].Dst, first[1].Dst)
	c.forwardAck(second[0])
	c.run(time.Second / 2)
	equal(t, "the further requests", len(c.pingReqs()), 0)
	equal(t, "the probes that only a relay has answered", c.Stats().ProbesRelayed, 2)
}

func TestProbeWithALateDirectAckIsNotCountedAsRelayed(t *testing.T) {
	c := newInZone(t, Config{})
	request := c.probeLate()[0]
	c.forwardAck(request)
	c.hear(request.About.name, Header[who]{Message: MessageAck, Number: request.Number})
	c.run(time.Second / 2)
	equal(t, "the answered probes", c.Stats().ProbesAnswered, 1)
	equal(t, "the relayed ones", c.Stats().ProbesRelayed, 0)
}

// Rule 3.14.
func TestSilentPreferredRelayCostsNeitherAWitnessNorTime(t *testing.T) {
	c := newInZone(t, Config{})
	c.forwardAck(c.probeLate()[0])
	witnessed := 0
	for range 20 {
		early := c.probeLate()[0]
		c.run(100 * time.Millisecond)
		later := c.pingReqs()
		equal(t, "the relays after the head start", len(later), 3)
		equal(t, "the milliseconds until their nacks", later[0].NackAfter, 300)
		wasDrawn := slices.ContainsFunc(later, func(h Header[who]) bool { return h.Dst == early.Dst })
		equal(t, "the preferred relay is asked for a nack", early.NackAfter > 0, wasDrawn)
		if wasDrawn {
			witnessed++
		}
		c.detector.voidProbe()
	}
	c.wantThat("the preferred relay is drawn only sometimes", witnessed > 0 && witnessed < 20)
}

// Rule 3.14.
func TestSlowRelayGetsNoHeadStart(t *testing.T) {
	c := newInZone(t, Config{})
	request := c.probeLate()[0]
	c.run(101 * time.Millisecond)
	c.forwardAck(request)
	equal(t, "the preferred relay", c.preferredRelay(), request.Dst.name)

	requests := c.probeLate()
	equal(t, "the first requests after a slow ack", len(requests), 3)
	c.forwardAck(requests[0])
	equal(t, "the first requests after a quick one", len(c.probeLate()), 1)
}

// Rule 3.14.
func TestFormatOfMemberlistHasNoHeadStart(t *testing.T) {
	c := newInZone(t, Config{})
	c.limits.Unsynced = true
	c.forwardAck(c.probeLate()[0])
	equal(t, "the first requests", len(c.probeLate()), 3)
}

// Rules 3.9 and 3.14.
func TestProbeDoesNotFailDuringAHeadStart(t *testing.T) {
	c := newInZone(t, Config{})
	c.forwardAck(c.probeLate()[0])
	c.probeLate()
	c.nextEvent(TimerProbe, 0)
	equal(t, "the failed probes", c.Stats().ProbesFailed, 0)
	equal(t, "the requests", len(c.pingReqs()), 3)
}

// Rule 3.14.
func TestRelayIsPreferredIfItCarriesAPacketOfAnUnheardPeer(t *testing.T) {
	for _, message := range []Message{MessageIndirectPing, MessageForwardedAck} {
		c := newStill(t, Config{})
		c.hear("b", Header[who]{Message: message, About: who{"e", 1}})
		equal(t, "the relay of an unheard peer", c.preferredRelay(), "b")

		c.hear("d", gossip)
		c.hear("c", Header[who]{Message: message, About: who{"d", 1}})
		equal(t, "after a needless relay", c.preferredRelay(), "b")

		c.hear("d", gossip, claim("b", 1, Suspect, 0, "d"))
		equal(t, "while the relay is a suspect", c.preferredRelay(), "")
	}
}

// Rule 3.14. In a cut of one direction, pings come from relays that we do not reach.
func TestPingDisplacesAProvenRelayOnlyAfterAFailedProbe(t *testing.T) {
	c := newInZone(t, Config{})
	requests := c.probeLate()
	c.forwardAck(requests[0])
	other := requests[1].Dst.name
	ping := Header[who]{Message: MessageIndirectPing, About: requests[0].About}
	c.hear(other, ping)
	equal(t, "the relay after a ping", c.preferredRelay(), requests[0].Dst.name)

	for c.probeLate()[0].About.name == other {
		c.detector.voidProbe()
	}
	c.run(time.Second / 2)
	equal(t, "the failed probes", c.Stats().ProbesFailed, 1)
	c.hear(other, ping)
	equal(t, "the relay after a failed probe and a ping", c.preferredRelay(), other)
}
