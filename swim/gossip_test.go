package swim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// enqueue lets a core tell records.
func (c *testCore) enqueue(updates ...Update[who]) {
	c.t.Helper()
	if err := c.Apply(slices.Values(updates), true, c.out); err != nil {
		c.t.Error(err)
	}
}

// Rule 5.1: refutations first, then down and left, then suspects, then the rest.
func TestMostUrgentUpdateComesFirst(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b")
	c.know(claim("e", 1, Suspect, 0, "x"))
	c.enqueue(claim("p", 1, Alive, 0), claim("q", 1, Suspect, 0, "x"), claim("r", 1, Left, 0), claim("s", 1, Down, 0, "x"), claim("e", 1, Alive, 1))
	c.told()
	c.know(claim("p", 1, Left, 0), claim("q", 1, Left, 0)) // only b and e are left to gossip to
	c.queue.updates = backlog{}
	c.enqueue(claim("u", 1, Alive, 0), claim("v", 1, Suspect, 0, "x"), claim("w", 1, Down, 0, "x"))
	c.know(claim("e", 1, Suspect, 1, "x"))
	c.enqueue(claim("e", 1, Alive, 2))
	if err := c.hear("b", Header[who]{Message: MessagePing, Number: 1}); err != nil {
		t.Error(err)
	}
	if got := c.sends(); len(got) != 1 || got[0] != "-> b ack #1 [e alive 2, w down 0 by x, v suspect 0 by x, u alive 0]" {
		t.Errorf("sent %q", got)
	}
}

// Rules 5.1 and 5.2: each item is sent as often as the limit says, which is read
// when it is sent, and then the backlog is empty.
func TestUpdateIsSentAsOftenAsTheLimitSays(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "d")
	c.enqueue(claim("c", 1, Left, 0))
	sent := 0
	for range 20 {
		if err := c.hear("b", Header[who]{Message: MessagePing, Number: 1}); err != nil {
			t.Error(err)
		}
		if strings.Contains(strings.Join(c.sends(), ""), "c left") {
			sent++
		}
	}
	if sent != 4 || c.Stats().Backlog != 0 {
		t.Errorf("told %d times, %d in the backlog", sent, c.Stats().Backlog)
	}
}

// Rule 5.3: what does not fit stays, smaller ones go; no packet is too long.
func TestPacketsTakeWhatFits(t *testing.T) {
	c := newTestCore(t, Config{MaxPacket: 212, Gossip: Task{Every: Off}}, "a", "b")
	for i := range 26 {
		c.enqueue(claim(strings.Repeat(string(rune('c'+i%20)), 1+i%13), 1, Left, 0))
	}
	seen := make(map[string]int)
	for range 40 {
		if err := c.hear("b", Header[who]{Message: MessagePing, Number: 1}); err != nil {
			t.Error(err)
		}
		for _, d := range c.out.Packets {
			var p Packet[who]
			if err := names.Parse(d.Data, &p); err != nil || len(d.Data) > 212 {
				t.Fatalf("%d bytes, %v", len(d.Data), err)
			}
			for _, u := range p.Updates {
				seen[u.ID.name]++
			}
		}
		c.out.Reset()
	}
	if c.Stats().Backlog != 0 {
		t.Errorf("%d were never told often enough", c.Stats().Backlog)
	}
	for name, times := range seen {
		if times != 4 {
			t.Errorf("%s was told %d times", name, times)
		}
	}
}

// Rule 5.3: Gossip goes to k distinct active members, even if there is nothing
// to tell; rule 5.3: the periodic one does not.
func TestOnlyGossipOnRequestMayBeEmpty(t *testing.T) {
	c := newTestCore(t, Config{Gossip: Task{time.Second, 2}, Announce: Task{Every: Off}}, "a", "b", "c", "d")
	c.noProbes()
	if err := c.Gossip(c.out); err != nil {
		t.Error(err)
	}
	sent := c.sends()
	slices.Sort(sent)
	if len(slices.Compact(sent)) != 2 {
		t.Errorf("sent %q", sent)
	}
	c.run(time.Minute)
	c.wantQuiet("nothing to tell")
	if c.timers.tasks[TimerGossip].armed {
		t.Error("a timer runs for nothing")
	}
}

// Rule 1.5: a header is an update about its sender, and only about that.
func TestHeaderIsAnUpdateAboutItsSender(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.know(claim("b", 1, Suspect, 2, "c"))
	for _, test := range []struct {
		h    Header[who]
		want string
	}{
		{Header[who]{SrcIncarnation: 1}, "b suspect 2 by c"},
		{Header[who]{SrcIncarnation: 2}, "b suspect 2 by c"},
		{Header[who]{SrcIncarnation: 3}, "b alive 3"},
		{Header[who]{SrcIncarnation: 3, SrcState: Left}, "b left"},
	} {
		test.h.Message = MessageGossip
		if err := c.hear("b", test.h); err != nil {
			t.Error(err)
		}
		c.wantMember("b", test.want)
	}
}

// Rule 4.6: every packet to a suspect carries the suspicion, outside the budget.
func TestEveryPacketToASuspectCarriesTheSuspicion(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.enqueue(claim("b", 1, Suspect, 0, "c"))
	sent := 0
	for range 30 {
		if err := c.hear("b", Header[who]{Message: MessagePing, Number: 1}); err != nil {
			t.Error(err)
		}
		sent += strings.Count(strings.Join(c.sends(), ""), "b suspect 0 by c")
	}
	if sent != 30 {
		t.Errorf("told %d times, want 30", sent)
	}
}

// Rule 9.3: a sender that never answered us gets no more bytes than it sent.
func TestUnverifiedSenderGetsNoMoreThanItSent(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b")
	c.enqueue(claim("x", 1, Left, 0), claim("y", 1, Left, 0))
	for _, h := range []Header[who]{
		{Message: MessagePing, Number: 1},
		{Message: MessageIndirectPing, Number: 1, About: who{"b", 1}},
		{Message: MessageAnnounce},
		{Message: MessageGossip},
		{Dst: who{"a", 0}, Message: MessagePing, Number: 1},
	} {
		h.Src = who{"n", 1}
		if h.Dst.name == "" {
			h.Dst = who{"a", 1}
		}
		data := c.encode(&Packet[who]{Header: h})
		_ = c.HandleData(data, c.out)
		for _, d := range c.out.Packets {
			if len(d.Data) > len(data) {
				t.Errorf("%v of %d bytes is answered by %d", h, len(data), len(d.Data))
			}
		}
		if len(c.out.Packets) > 1 {
			t.Errorf("%v has %d answers", h, len(c.out.Packets))
		}
		c.out.Reset()
	}
}

// Rule 4.6: packets to a suspect carry a suspicion that was sent often enough.
func TestPacketsToASuspectCarryAnOldSuspicion(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b", "c")
	c.know(claim("c", 1, Suspect, 0, "x")) // known to us alone: there is nothing to tell
	if err := c.hear("b", Header[who]{Message: MessagePingReq, Number: 3, About: who{"c", 1}}); err != nil {
		t.Error(err)
	}
	c.want("a ping for another", "", "-> c indirect-ping #3 b [c suspect 0 by x]")
	if err := c.hear("c", Header[who]{Message: MessagePing, Number: 4}); err != nil {
		t.Error(err)
	}
	c.want("an ack", "", "-> c ack #4 [c suspect 0 by x]")
	if err := c.hear("c", Header[who]{Message: MessagePingReq, Number: 5, NackAfter: 100, About: who{"b", 1}}); err != nil {
		t.Error(err)
	}
	c.want("a ping to one that is no suspect", "", "-> b indirect-ping #5 c")
	c.timers.tasks[TimerProbe].due = c.timers.tasks[TimerProbe].due.Add(time.Hour)
	c.run(100 * time.Millisecond)
	c.want("a nack", "", "-> c nack #5 b [c suspect 0 by x]")
	c.timers.tasks[TimerProbe].due = c.now
	for c.detector.probe.target.name != "c" {
		c.detector.probe.acked = true
		c.sends()
		c.now = c.timers.tasks[TimerProbe].due
		c.begin(c.out)
		_ = c.runTask(TimerProbe)
		c.end()
	}
	c.want("a ping of ours", "", fmt.Sprintf("-> c ping #%d [c suspect 0 by x]", c.detector.probe.number))
}

// Rules 3.8 and 4.6: a suspect is told of the suspicion at once.
func TestSuspectIsNotifiedAtOnce(t *testing.T) {
	c := prober(t, calm(), "c")
	c.detector.probe.indirect = true
	c.begin(c.out)
	if err := c.detector.endProbe(); err != nil {
		t.Error(err)
	}
	c.end()
	c.want("at once", "", "-> b gossip [b suspect 0 by a]")
}

// Rules 4.6 and 5.1: a refutation goes before all other updates, however many wait and
// however small the packet.
func TestRefutationsGoFirstHoweverMuchIsToTell(t *testing.T) {
	c := newTestCore(t, Config{MaxPacket: 212, Gossip: Task{Every: Off}}, "a", "b", "c")
	c.know(claim("c", 1, Suspect, 3, "x"))
	for i := range 60 {
		c.enqueue(claim("m"+strings.Repeat("m", i%9)+string(rune('a'+i%26)), 1+i, []State{Alive, Suspect, Down, Left}[i%4], 0))
	}
	if err := c.hear("c", Header[who]{Message: MessageGossip, SrcIncarnation: 4}); err != nil {
		t.Error(err)
	}
	c.wantMember("c", "c alive 4")
	c.sends()
	for range c.members.size().transmissions {
		if err := c.hear("b", Header[who]{Message: MessagePing, Number: 1}); err != nil {
			t.Error(err)
		}
		if got := c.sends(); len(got) != 1 || !strings.HasPrefix(got[0], "-> b ack #1 [c alive 4, ") {
			t.Fatalf("sent %q", got)
		}
	}
}

func TestRecordOfTheReceiverIsSentWhereItIsNeeded(t *testing.T) {
	b := who{"b", 1}
	for i, test := range []struct {
		record[who]
		message Message
		ours    Incarnation
		needed  bool
	}{
		{record[who]{id: who{"b", 2}, state: Suspect}, MessageGossip, 0, false},
		{record[who]{id: b, state: Suspect}, MessageGossip, 0, true},
		{record[who]{id: b, state: Suspect}, MessagePing, 0, false},
		{record[who]{id: b, state: Suspect}, MessageIndirectPing, 0, false},
		{record[who]{id: b, flags: isVerified, inc: 128}, MessagePing, 127, true},
		{record[who]{id: b, flags: isVerified, inc: 128}, MessagePing, 128, false},
	} {
		if isNeededBy(&test.record, &Header[who]{Dst: b, Message: test.message}, test.ours) != test.needed {
			t.Error(i)
		}
	}
}

func TestRelayResultRepeatsOnlyARefutation(t *testing.T) {
	c := newStill(t, calm())
	c.know(claim("b", 1, Alive, 1), claim("c", 1, Suspect, 1))
	for _, name := range []string{"b", "c", "d", "unknown"} {
		c.wantThat(name, (c.members.refuted(who{name, 1}) != none) == (name == "b"))
	}
}

func TestRoundSkipsAMemberThatWantsNoPayloads(t *testing.T) {
	g := newRig(t, "b", "c")
	rounds := gossiper[who, string]{env: g.env, partners: g.partners, members: g.members, health: g.health, self: g.self, queue: g.queue, sender: g.sender, notices: g.notices, introductions: g.introductions}
	g.queue.handler = newPicky("b")
	equal(t, "work at first", rounds.hasWork(), false)
	g.queue.receivePayload([]byte("x=1"), g.self.id)
	rounds.schedule()
	equal(t, "next round", g.timers.due(TimerGossip).Sub(g.now), g.cfg.Gossip.Every/earlyDivisor)
	rounds.round(0)
	equal(t, "packets", len(g.out.Packets), 1)
}

// Rule 5.8.
func TestSteeredRoundWaitsForTheOwnersChoice(t *testing.T) {
	cfg := calm()
	cfg.Gossip = Task{Every: 100 * time.Millisecond, Num: 2}
	c := newTestCore(t, cfg, "a", "b", "d", "e")
	var asked []int
	c.Steer(func(receivers int) { asked = append(asked, receivers) })
	c.enqueue(claim("c", 1, Left, 0))
	c.now = c.now.Add(c.out.Wake())
	for event := range c.out.Due() {
		if err := c.HandleTimer(event, c.out); err != nil {
			t.Error(err)
		}
	}
	if got := c.sends(); len(got) > 0 || !slices.Equal(asked, []int{earlyFactor * 2}) {
		t.Errorf("asked for %v, and sent %q", asked, got)
	}
	err := c.GossipTo([]who{{"d", 1}, {"c", 1}, {"b", 2}, {"x", 1}}, c.out)
	if got := c.sends(); err != nil || len(got) != 1 || !strings.HasPrefix(got[0], "-> d gossip [c left") {
		t.Errorf("sent %q: %v", got, err)
	}
}

// Rule 5.8.
func TestSteeredGossipWithoutUpdatesSendsAHeaderOnce(t *testing.T) {
	cfg := calm()
	cfg.Gossip = Task{Every: time.Second, Num: 2}
	c := newTestCore(t, cfg, "a", "b", "d")
	c.Steer(func(int) {})
	chosen := []who{{"d", 1}}
	err := errors.Join(c.Gossip(c.out), c.GossipTo(chosen, c.out), c.GossipTo(chosen, c.out))
	if got := c.sends(); err != nil || len(got) != 1 {
		t.Errorf("sent %q: %v", got, err)
	}
	if err := errors.Join(c.Leave(c.out), c.GossipTo(chosen, c.out)); !errors.Is(err, ErrNotConnected) {
		t.Error("after Leave:", err)
	}
}
