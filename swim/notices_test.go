package swim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// halves returns a cluster whose two halves hold each other down, with the network
// whole again, and how long it has been so.
func halves(t *testing.T, n int, every time.Duration) (c *cluster, left []string) {
	var members []string
	for i := range n {
		members = append(members, fmt.Sprintf("m%d", i))
	}
	c = newCluster(t, Config{AnnounceDown: Task{every, 2}}, members...)
	c.form()
	c.run(10 * time.Second)
	left = members[:n/2]
	c.lost = func(from, to string) bool { return slices.Contains(left, from) != slices.Contains(left, to) }
	c.run(90 * time.Second)
	for _, node := range c.nodes {
		s := node.core.Stats()
		if s.Down != n-n/2 || s.Alive != n/2-1 {
			t.Fatalf("%s holds %d alive, %d down, %d unconfirmed", node.name, s.Alive, s.Down, s.Unconfirmed)
		}
		node.events = nil
	}
	c.lost = nil
	return c, left
}

// Rules 6.6 and 8.6: a partition heals as soon as two members of its sides meet. All are
// back, nobody goes down on its own side, and among many most did not even renew.
func TestPartitionHeals(t *testing.T) {
	long.Only(t)
	for _, n := range []int{6, 40} {
		const every = 20 * time.Second
		c, left := halves(t, n, every)
		c.run(every + 5*time.Second)
		renewals := 0
		for _, node := range c.nodes {
			if active := node.core.NumActive(); active != n-1 {
				t.Errorf("%s knows %d active members of %d", node.name, active, n-1)
			}
			if d := (&testCore{Core: node.core}).digestAnew(); !d.equal((&testCore{Core: c.nodes[0].core}).digestAnew()) {
				t.Errorf("%s does not know what %s knows", node.name, c.nodes[0].name)
			}
			for _, e := range node.events {
				own := slices.Contains(left, node.name) == slices.Contains(left, e.Member.ID.name)
				if e.Kind == NotifyDown && own || e.Kind == NotifyDefunct || e.Kind == NotifyConflict || e.Kind == NotifyIdle {
					t.Errorf("%s was told %v", node.name, e)
				}
			}
			if r := node.core.Stats().Renewals; r > 1 {
				t.Errorf("%s renewed %d times", node.name, r)
			} else {
				renewals += int(r)
			}
		}
		if n > 6 && renewals > n/2 {
			t.Errorf("%d of %d renewed", renewals, n)
		}
		before := c.sent
		c.run(time.Minute)
		if quiet := 60 * n * 3; c.sent-before > quiet {
			t.Errorf("%d packets after it healed, at most %d", c.sent-before, quiet)
		}
	}
}

// newAlerter returns a core that knows many members, x0, x1, ..., and a, b, d.
func newAlerter(t *testing.T, cfg Config, n int) *testCore {
	cfg.Announce, cfg.AnnounceDown = Task{Every: Off}, Task{Every: Off}
	c := newTestCore(t, cfg, "a", "b", "d")
	for i := range n {
		c.know(claim(fmt.Sprintf("x%d", i), 1, Alive, 0))
	}
	c.noProbes()
	c.run(time.Second)
	c.out.Reset()
	return c
}

// accused lets a member tell what it knows of some of x0, x1, ...
func (c *testCore) accused(by string, state State, inc Incarnation, from, to int) {
	c.t.Helper()
	var updates []Update[who]
	for i := from; i < to; i++ {
		updates = append(updates, claim(fmt.Sprintf("x%d", i), 1, state, inc, "p", "q"))
	}
	if err := c.hear(by, Header[who]{Message: MessageRecords}, updates...); err != nil {
		c.t.Fatal(err)
	}
}

// Rules 4.6 and 8.6: a suspect that a sync told us of learns of the suspicion at once, and only
// it does. It is alerted once in a period.
func TestSuspectsFromASyncAreAlerted(t *testing.T) {
	for _, state := range []State{Suspect, Down} {
		c := newAlerter(t, Config{}, 3)
		c.accused("b", state, 0, 0, 2)
		c.want("accused", "", "-> x0 gossip [x0 suspect 0 by p+q]", "-> x1 gossip [x1 suspect 0 by p+q]")
		c.accused("d", state, 0, 0, 2)
		c.wantQuiet("accused once more")
		c.hear("x0", Header[who]{Message: MessageGossip, SrcIncarnation: 1})
		c.run(c.cfg.Period / 2)
		c.out.Reset()
		c.accused("b", state, 1, 0, 1)
		c.run(c.cfg.Period / 4)
		c.wantQuiet("accused again within a period")
		c.hear("x0", Header[who]{Message: MessageGossip, SrcIncarnation: 2})
		c.run(c.cfg.Period)
		c.out.Reset()
		c.accused("b", state, 2, 0, 1)
		c.want("accused again after it", "", "-> x0 gossip [x0 suspect 2 by p+q]")
	}
	c := newAlerter(t, Config{}, 3)
	c.hear("b", Header[who]{Message: MessageGossip}, claim("x0", 1, Suspect, 0, "p", "q"))
	if len(c.notices.alerts) > 0 || slices.ContainsFunc(c.sends(), func(s string) bool { return strings.HasPrefix(s, "-> x0") }) {
		t.Error("it is alerted, although gossip tells it")
	}
}

// Rule 8.6: many alerts are sent some at a time, each once, and none to a member that
// refuted meanwhile.
func TestManyAlertsAreSentSomeAtATime(t *testing.T) {
	const n, refuted = 100, 10
	c := newAlerter(t, Config{}, n)
	c.accused("b", Suspect, 0, 0, n)
	alerted := map[string]int{}
	for round := 0; ; round++ {
		sent := 0
		for _, line := range c.sends() {
			name, _, _ := strings.Cut(strings.TrimPrefix(line, "-> "), " ")
			if line != "-> "+name+" gossip ["+name+" suspect 0 by p+q]" {
				t.Errorf("sent %q", line)
			}
			alerted[name]++
			sent++
		}
		if sent > alertsPerRound || round == 0 && sent != alertsPerRound {
			t.Errorf("round %d: %d at once", round, sent)
		}
		if sent == 0 {
			break
		}
		for i := range refuted {
			c.know(claim(fmt.Sprintf("x%d", i), 1, Alive, 1))
		}
		c.run(c.cfg.Gossip.Every)
	}
	late := 0
	for i := range n {
		switch times := alerted[fmt.Sprintf("x%d", i)]; {
		case times > 1 || times == 0 && i >= refuted:
			t.Errorf("x%d was alerted %d times", i, times)
		case times == 0:
			late++
		}
	}
	if late == 0 || len(c.notices.alerts) > 0 {
		t.Errorf("of %d that refuted %d were not alerted, %d wait", refuted, late, len(c.notices.alerts))
	}
}

// Rules 8.6 and 8.7: the waiting alerts are bounded.
func TestAlertsAreBounded(t *testing.T) {
	const n = maxAlerts + 500
	c := newAlerter(t, Config{}, n)
	var updates []Update[who]
	for i := range n {
		updates = append(updates, claim(fmt.Sprintf("x%d", i), 1, Suspect, 0, "p"))
	}
	if err := c.hear("b", Header[who]{Message: MessageRecords}, updates...); err != nil {
		t.Fatal(err)
	}
	if s := c.Stats(); s.Suspect != n || len(c.notices.alerts) != maxAlerts-alertsPerRound {
		t.Errorf("%d are suspects, %d wait", s.Suspect, len(c.notices.alerts))
	}
}

// Rule 8.6: a member that accused ours gets our updates directly, for four times as long as
// gossip takes, and then like all others.
func TestBridgeGetsUpdates(t *testing.T) {
	// So often that something is left to tell.
	c := newAlerter(t, Config{Transmissions: Scale{Factor: 20}}, 60)
	c.accused("b", Down, 0, 0, 1)
	until := c.now.Add(4 * c.members.size().spread)
	c.sends()
	inc := Incarnation(0)
	heard := func() bool { // whether b hears the next updates
		inc++
		c.hear("d", gossip, claim("x0", 1, Alive, inc))
		c.run(c.cfg.Gossip.Every)
		fresh := fmt.Sprintf("x0 alive %d", inc)
		to := 0
		for _, line := range c.sends() {
			if strings.HasPrefix(line, "-> b gossip [") && strings.Contains(line, fresh) {
				to++
			}
		}
		if to > 2 { // in a round of ours, and in an early one
			t.Errorf("b was told %d times", to)
		}
		return to > 0
	}
	rounds := 0
	for ; c.now.Add(c.cfg.Gossip.Every) < until; rounds++ {
		if !heard() {
			t.Errorf("it did not hear the updates after %v", until.Sub(c.now))
		}
	}
	if rounds < 3 {
		t.Fatalf("%d rounds are too few to say anything", rounds)
	}
	c.run(c.cfg.Gossip.Every)
	c.sends()
	often := 0
	for range 20 {
		if heard() {
			often++
		}
	}
	if often > 10 {
		t.Errorf("afterwards it heard %d of 20 updates", often)
	}
}

// Rule 9.5: a member that is down and sends a feed does not know that it is down: it is
// notified. An ack does not show that.
func TestFeedFromADownMemberIsAnswered(t *testing.T) {
	c := newTestCore(t, calm(), "a", "d")
	c.know(claim("b", 1, Down, 0, "d", "x"))
	if err := c.Announce(who{"b", 1}, c.out); err != nil {
		t.Fatal(err)
	}
	c.sends()
	c.wantDropOnly("a feed", DropDownSender, c.hear("b", Header[who]{Message: MessageFeed}, claim("e", 1, Alive, 0)))
	c.want("a feed", "", "-> b turn-undead b down 0")
	c.wantMember("e", "unknown")
	c.now = c.now.Add(time.Minute)
	c.wantDropOnly("one that nobody asked for", DropUnasked, c.hear("b", Header[who]{Message: MessageFeed}))
	c.wantDropOnly("an ack", DropDownSender, c.hear("b", Header[who]{Message: MessageAck}))
	c.wantQuiet("neither is answered")
}

// Rules 6.6 and 8.6: a lost member that announces itself, and is back, gets an announce in
// turn, once: it may know others that are back.
func TestLostMemberThatIsBackIsAskedInTurn(t *testing.T) {
	ask := Header[who]{Message: MessageAnnounce, SrcIncarnation: 1}
	for _, test := range []struct {
		name   string
		silent bool
		known  []Update[who]
		turns  int
	}{
		{"down", false, []Update[who]{claim("b", 1, Down, 0, "d", "x")}, 1},
		{"down, without digests", true, []Update[who]{claim("b", 1, Down, 0, "d", "x")}, 0},
		{"active", false, []Update[who]{claim("b", 1, Alive, 0)}, 0},
		{"suspect", false, []Update[who]{claim("b", 1, Suspect, 0, "d")}, 0},
		{"unknown", false, nil, 0},
		{"still down", false, []Update[who]{claim("b", 1, Down, 1, "d", "x")}, 0},
	} {
		c := newTestCore(t, calm(), "a", "d")
		c.limits.Unsynced = test.silent
		c.know(test.known...)
		c.noProbes()
		c.sends()
		turns := 0
		for range 3 {
			c.hear("b", ask)
			for _, line := range c.sends() {
				if line == "-> b announce" {
					turns++
				}
			}
			c.now = c.now.Add(c.cfg.Period)
		}
		if turns != test.turns {
			t.Errorf("%s: it was asked %d times, want %d", test.name, turns, test.turns)
		}
	}
}

// Two that hold each other down ask each other in turn, and that has an end.
func TestAskingInTurnHasAnEnd(t *testing.T) {
	c := newCluster(t, Config{AnnounceDown: Task{10 * time.Second, 1}}, "a", "b", "c", "d")
	c.form()
	c.run(5 * time.Second)
	c.lost = func(from, to string) bool { return (from < "c") != (to < "c") }
	c.run(3 * time.Minute)
	c.lost = nil
	before := c.sent
	c.run(30 * time.Second)
	for _, name := range []string{"a", "b", "c", "d"} {
		if n := c.core(name).NumActive(); n != 3 {
			t.Errorf("%s knows %d", name, n)
		}
	}
	if n := c.sent - before; n > 500 {
		t.Errorf("%d packets", n)
	}
}

// Rule 8.6: the bridge gets an update although all others have it.
func TestBridgeGetsUpdatesThatOthersHave(t *testing.T) {
	c := newAlerter(t, Config{}, 60)
	c.accused("b", Down, 0, 0, 1)
	heard := 0
	for inc := range Incarnation(5) {
		c.sends()
		c.hear("d", gossip, claim("x0", 1, Alive, inc+1))
		c.run(c.cfg.Gossip.Every)
		if strings.Contains(strings.Join(c.sends(), "\n"), "-> b gossip [") {
			heard++
		}
	}
	if heard != 5 {
		t.Errorf("it heard %d of 5 updates", heard)
	}
}

// Rules 2.1 and 7.1: a core that left, or is down for good, sends no alerts.
func TestDefunctCoreSendsNoAlerts(t *testing.T) {
	for name, end := range map[string]func(c *testCore){
		"left": func(c *testCore) { c.Leave(c.out); c.run(time.Minute) },
		"undead": func(c *testCore) {
			c.self.setIdentity(who{"a", lastLife})
			c.know(claim("a", lastLife, Down, 0))
		},
	} {
		c := newTestCore(t, calm(), "a", "b", "c", "d")
		end(c)
		c.out.Reset()
		c.wantDropOnly(name, DropDefunct, c.hear("b", Header[who]{Message: MessageRecords}, claim("c", 1, Suspect, 0, "b")))
		c.wantQuiet(name)
	}
}

// Rules 6.6 and 9.3: the announce to a member that is back makes room for the answer,
// however often earlier ones were in vain.
func TestLostMemberIsAskedWithRoom(t *testing.T) {
	for vain := range 7 {
		c := newTestCore(t, calm(), "a", "d")
		c.know(claim("b", 1, Down, 0, "d", "x"))
		for range vain {
			c.Announce(who{"b", 1}, c.out)
		}
		c.out.Reset()
		c.hear("b", Header[who]{Message: MessageAnnounce, SrcIncarnation: 1})
		for _, d := range c.out.Packets {
			var p Packet[who]
			if names.Parse(d.Data, &p) == nil && p.Header.Message == MessageAnnounce && len(d.Data) < 500 {
				t.Errorf("after %d in vain it is asked with %d bytes", vain, len(d.Data))
			}
		}
	}
}

// Rule 8.6: few renew when a partition heals.
func TestFewRenewWhenAPartitionHeals(t *testing.T) {
	for _, test := range []struct {
		n     int
		every time.Duration
	}{{6, 5 * time.Second}, {6, 20 * time.Second}, {20, 5 * time.Second}} {
		c, _ := halves(t, test.n, test.every)
		c.run(30 * time.Second)
		renewals := 0
		for _, node := range c.nodes {
			renewals += int(node.core.Stats().Renewals)
		}
		if renewals > test.n/2 {
			t.Errorf("%d of %d renewed", renewals, test.n)
		}
	}
}

// Members that are down are notified in turn, until their time is over.
func TestNoticesNotifyTheDeadInTurn(t *testing.T) {
	g := newRig(t, "b", "c", "d")
	g.lose("b")
	g.lose("c")
	for _, name := range []string{"b", "c", "d"} { // d is back, and had not refuted
		g.notices.addDead(deadMember[who]{id: who{name, 1}})
	}
	g.wait(g.members.size().suspicion)
	for range 3 {
		g.notices.notifyAgain()
	}
	equal(t, "in time", g.sent(), "b gossip [b down 0]; c gossip [c down 0]; b gossip [b down 0]")
	g.wait(1)
	g.notices.notifyAgain()
	equal(t, "later", g.sent(), "")
}

// A suspect hears once in a period what a sync told us of it.
func TestNoticesAlertASuspectOnceInAPeriod(t *testing.T) {
	g := newRig(t, "b", "c")
	g.know("b suspect 0")
	for _, want := range []string{"b gossip [b suspect 0]", "", "b gossip [b suspect 0]"} {
		g.notices.alert(who{"b", 1})
		g.notices.alert(who{"c", 1}) // it refuted meanwhile
		g.notices.sendAlerts()
		equal(t, "alerts", g.sent(), want)
		g.wait(g.cfg.Period / 2)
	}
}

func TestNoticesSkipMembersThatNeedNone(t *testing.T) {
	g := newRig(t, "b", "c", "d", "e")
	g.know("b2 left, c suspect 1, unreached down 0, e2 alive 0")
	g.unconfirm("d")
	g.lose("e")
	for _, name := range []string{"unknown", "e", "c", "unreached"} {
		g.notices.addDead(deadMember[who]{id: who{name, 1}, refuted: true})
	}
	g.notices.notifyAgain()
	equal(t, "still to notify", len(g.notices.recentlyDead), 0)
	g.notices.alerts = []who{{"unknown", 1}, {"b", 1}, {"d", 1}}
	g.notices.sendAlerts()
	equal(t, "sent", g.sent(), "")
	g.notices.alertUnconfirmed(0)
	equal(t, "sent to unconfirmed members", g.sent(), "d gossip [d suspect 0]")
	g.wait(time.Hour)
	equal(t, "alerts while the network is good", g.notices.alertsUnconfirmed(), false)
	g.know("d alive 1")
	equal(t, "any is unconfirmed", g.notices.alertsUnconfirmed(), false)
}

func TestBridgeCloses(t *testing.T) {
	g := newRig(t, "b")
	g.notices.setBridge(who{"b", 1})
	g.wait(4 * g.members.size().spread)
	_, open := g.notices.openBridge()
	equal(t, "open", open, false)
}

// A later identity that found no room is not down, and need not renew.
func TestOnlySupersededSendersAreToldToRenew(t *testing.T) {
	g := newRig(t, "b")
	g.notices.refuseSender(g.record("b"), &Header[who]{Src: who{"b", 2}}, 99)
	equal(t, "sent", g.sent(), "")
}

// Rule 9.4: a process ignores alerts for an identity that it does not know, so they must not take
// the place of its turn-undead.
func TestAlertsDoNotHoldBackTheTurnUndeadOfAnotherIdentity(t *testing.T) {
	c := newStill(t, Config{})
	c.unconfirm("e")
	c.health.score = c.cfg.MaxHealth
	c.run(3 * time.Second)
	equal(t, "the unconfirmed member is alerted", c.sentAny("e gossip"), true)

	ping := Header[who]{Src: who{"e", 0}, Message: MessagePing, Number: 1}
	for period := range uint64(3) {
		for range 10 {
			c.hear("e", ping)
			c.run(c.cfg.Period / 10)
		}
		equal(t, "the turn-undeads", c.Stats().Sent[MessageTurnUndead], period+1)
	}
}
