package differ

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// An acceptance is a way in which ours may be worse, because of an intentional difference.
type acceptance struct {
	row      string // the first cell of its row in memberlist/README.md
	measures []measure
	// grace returns by how much a measure of a step may be worse, on top of the margin.
	grace func(p plan, s step, k kind) int64
}

func when[T int | time.Duration](applies bool, grace T) int64 {
	if applies {
		return int64(grace)
	}
	return 0
}

var accepted = []acceptance{
	{"A leave behind user messages", []measure{lateGoodbye, lateJoin}, func(p plan, s step, _ kind) int64 {
		return when(p.goodbyesWait(s), time.Second)
	}},
	{"A leave behind user messages", []measure{lostGoodbyes}, func(p plan, s step, _ kind) int64 {
		return when(p.goodbyesWait(s) && 3*p.pace().probe <= time.Second, p.members*s.victims)
	}},
	{"A `dead` message", []measure{lateDeath}, func(p plan, _ step, k kind) int64 {
		return when(k == mixed, min(15*time.Second, p.longestSuspicion()))
	}},
	{"Broadcasts on a slow transport", []measure{lateBroadcast}, func(p plan, _ step, _ kind) int64 {
		return int64(p.link.write) * int64(p.transmissions()*min(p.config().GossipNodes, p.members-1))
	}},
	{"Gossip on a slow transport", []measure{lateJoin, lateGoodbye, lateMetadata}, func(p plan, _ step, _ kind) int64 {
		return int64(p.link.write) * int64(min(p.config().GossipNodes, 3)+1)
	}},
	{"Silence for `SuspicionMult` probe intervals", []measure{silentDeaths}, func(p plan, s step, _ kind) int64 {
		c := p.config()
		isSilent := s.fault == pause || s.fault == firewall && c.DisableTcpPings
		return when(isSilent && s.lasts > time.Duration(c.SuspicionMult)*p.pace().probe, p.members*s.victims)
	}},
	{"`SuspicionMult` or `SuspicionMaxTimeoutMult` 0", []measure{lateDeath}, func(p plan, _ step, _ kind) int64 {
		c := p.config()
		return when(c.SuspicionMult == 0 || c.SuspicionMaxTimeoutMult == 0, p.longestSuspicion())
	}},
	{"`SuspicionMult` or `SuspicionMaxTimeoutMult` 0", []measure{falseDeaths}, func(p plan, _ step, k kind) int64 {
		c := p.config()
		return when(k == mixed && (c.SuspicionMult == 0 || c.SuspicionMaxTimeoutMult == 0), notCompared)
	}},
	{"`GossipInterval` or `GossipNodes` 0", []measure{lateDeath}, func(p plan, _ step, _ kind) int64 {
		return when(!p.gossips(), p.longestSuspicion())
	}},
	{"`GossipInterval` or `GossipNodes` 0", []measure{lateJoin}, func(p plan, s step, _ kind) int64 {
		return when(!p.gossips() && s.fault == move, p.longestSuspicion()) // the name is free after the verdict
	}},
	{"Gossip on a slow transport", []measure{failedCalls}, func(p plan, s step, _ kind) int64 {
		return when(s.load == updates && s.timeout < 12*p.link.write, mostUpdaters)
	}},
	{"`Leave`", []measure{failedCalls}, func(p plan, s step, k kind) int64 {
		isAlone := p.members-s.victims == 1
		return when(k == mixed && s.load == updates && (s.fault == leaving || s.fault == rollout) && isAlone && !slices.Contains(p.selkies, 0), 1)
	}},
	{"Address reuse", []measure{lateDeath}, func(p plan, s step, _ kind) int64 {
		return when(s.fault == reuse && s.load == updates && s.lasts == 0, time.Duration(p.members)*p.pace().probe)
	}},
	{"The ack of a leave", []measure{lostBroadcasts}, func(p plan, s step, k kind) int64 {
		return when(k == mixed && (s.fault == leaving || s.fault == rollout) && p.transmissions() <= 2, rumoursOfEach)
	}},
	{"An overloaded original", []measure{lateMessage, lateBroadcast, lateJoin, lateGoodbye, lateMetadata}, func(p plan, _ step, k kind) int64 {
		return when(k == mixed && p.ackTime() >= p.pace().probe/3, 10*p.pace().probe)
	}},
	{"An overloaded original", []measure{lostGoodbyes}, func(p plan, s step, k kind) int64 {
		return when(k == mixed && p.ackTime() >= p.pace().probe/3, (p.members-len(p.selkies))*s.victims) // lost means three intervals late
	}},
	{"An overloaded original", []measure{falseDeaths, silentDeaths}, func(p plan, _ step, k kind) int64 {
		return when(k == mixed && p.ackTime() >= p.pace().probe/3, 1)
	}},
	{"An overloaded original", []measure{lateMessage}, func(p plan, _ step, k kind) int64 {
		timeout := p.config().ProbeTimeout
		return when(k == mixed && timeout > 0 && p.ackTime() > timeout/2, p.pace().probe)
	}},
	{"`HandoffQueueDepth` 0", slices.Concat(counts, durations), func(p plan, _ step, k kind) int64 {
		return when(k == mixed && p.config().HandoffQueueDepth == 0, notCompared)
	}},
	{"A slow `NotifyMsg`", []measure{lostMessages, lateMessage}, func(p plan, _ step, _ kind) int64 {
		return when(p.chatter && p.takesARoundForEachMessage(), notCompared)
	}},
	{"A slow `NotifyMsg`", []measure{lateBroadcast}, func(p plan, _ step, _ kind) int64 {
		return when(p.takesARoundForEachMessage(), p.messageTime()*time.Duration(p.spareCopies()))
	}},
}

// notCompared is a grace that no measure exceeds.
const notCompared = 1000 * time.Hour

func (p plan) takesARoundForEachMessage() bool { return p.messageTime() >= p.pace().gossip }

// messageTime returns how long the slowest NotifyMsg takes.
func (p plan) messageTime() (d time.Duration) {
	for _, s := range p.slow {
		if s.method == notifyMsg {
			d += s.takes
		}
	}
	return d
}

// transmissions returns how often a member sends a broadcast.
func (p plan) transmissions() int {
	return max(p.config().RetransmitMult, 1) * len(fmt.Sprint(p.members))
}

// spareCopies returns how many broadcasts of a step a member gets that it has already.
func (p plan) spareCopies() int {
	others, copies := p.members-1, p.transmissions()
	if !p.relay {
		copies = (copies + others - 1) / others
	}
	return (copies - 1) * rumoursOfEach * min(mostSpreaders, others)
}

func (p plan) gossips() bool { return p.config().GossipInterval > 0 && p.config().GossipNodes > 0 }

// ackTime returns for how long the slowest original handles nothing else while it answers a ping.
func (p plan) ackTime() time.Duration {
	d := p.link.write
	for _, s := range p.slow {
		if (s.method == ackPayload || s.method == getBroadcasts) && (s.all || !slices.Contains(p.selkies, 0)) {
			d += s.takes
		}
	}
	return d
}

// longestSuspicion returns our timeout for a suspicion that nobody confirms, among at most ten
// members.
func (p plan) longestSuspicion() time.Duration {
	c := p.config()
	return p.pace().probe * time.Duration(max(c.SuspicionMult, 1)*max(c.SuspicionMaxTimeoutMult, 1))
}

func (p plan) goodbyesWait(s step) bool {
	return (s.fault == leaving || s.fault == rollout) && (s.load == backlog || p.isSlow(notifyMsg))
}

// grace returns the sum of what the accepted differences allow.
func (p plan) grace(k kind, step int, m measure) (sum int64) {
	for _, a := range accepted {
		if slices.Contains(a.measures, m) {
			sum += a.grace(p, p.steps[step], k)
		}
	}
	return sum
}

func TestEachAcceptedDifferenceIsARowInTheDocs(t *testing.T) {
	page, err := os.ReadFile("../../../memberlist/README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "## Intentional differences\n")
	table, _, _ = strings.Cut(table, "\n## ")
	for _, a := range accepted {
		if !strings.Contains(table, "\n| "+a.row+" |") {
			t.Errorf("no row %q among the intentional differences", a.row)
		}
	}
}
