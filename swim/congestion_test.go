package swim

import (
	"fmt"
	"testing"
	"time"
)

// crowdedRig returns a rig that has reached only its seed, and has heard of many other members.
func crowdedRig(t *testing.T, others int) *rig {
	g := newRig(t, "seed")
	for i := range others {
		g.know(fmt.Sprintf("m%c%c alive 0", 'a'+i/26, 'a'+i%26))
	}
	return g
}

// introduceAll returns how many introductions are open after one was tried to every member.
func (g *rig) introduceAll(forGossip bool) int {
	for _, slot := range g.members.active.slots {
		g.introductions.introduce(slot, forGossip)
	}
	return len(g.introductions.list)
}

// answerLate lets all open introductions be answered after some time, in which many other packets
// come.
func (g *rig) answerLate(took time.Duration) {
	g.wait(took)
	for range busyPackets {
		g.health.noteHeard()
	}
	for len(g.introductions.list) > 0 {
		g.introductions.noteAnswer(g.record(g.introductions.list[0].id.name))
	}
}

// Rule 4.16.
func TestLateAnswersSlowDownOnlyABusyMemberOfALargeCluster(t *testing.T) {
	for _, c := range []struct {
		others                     int
		took                       time.Duration
		score, forProbe, forGossip int
	}{
		{100, 100 * time.Millisecond, 0, maxIntroductions, maxIntroductions},
		{100, 600 * time.Millisecond, 2, 1, congestedIntroductions},
		{40, 600 * time.Millisecond, 0, maxIntroductions, maxIntroductions},
	} {
		g := crowdedRig(t, c.others)
		g.introduceAll(true)
		g.answerLate(c.took)
		equal(t, fmt.Sprintf("%+v", c), [...]int{g.health.score, g.introduceAll(false), g.introduceAll(true)}, [...]int{c.score, c.forProbe, c.forGossip})
		g.wait(time.Second + answerMargin*c.took)
		equal(t, "introductions afterwards", g.introduceAll(false), maxIntroductions)
	}
}

// Rule 4.16.
func TestLateAnswersSpreadTheRoundsOfGossip(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{200 * time.Millisecond: 600 * time.Millisecond, 900 * time.Millisecond: time.Second} {
		g := crowdedRig(t, 100)
		g.self.pendingHeaders = MaxTransmissions // this is urgent work
		g.health.noteAnswerTime(took)
		rounds := gossiper[who, string]{env: g.env, partners: g.partners, members: g.members, health: g.health, self: g.self, queue: g.queue, notices: g.notices}
		rounds.schedule()
		equal(t, "time until the next round", g.timers.due(TimerGossip).Sub(g.now), want)
	}
}

// Rule 4.16.
func TestOnlyARoundArmedDuringCongestionMayComeLate(t *testing.T) {
	g := crowdedRig(t, 100)
	g.self.pendingHeaders = 1
	rounds := gossiper[who, string]{env: g.env, partners: g.partners, members: g.members, health: g.health, self: g.self, queue: g.queue, notices: g.notices}
	g.health.noteAnswerTime(900 * time.Millisecond)
	g.wait(g.health.congestedUntil.Sub(g.now) - time.Millisecond)
	rounds.schedule()
	g.wait(time.Millisecond)
	equal(t, "a slow round may outlast the congestion", rounds.check() == nil, true)

	rounds.stop()
	rounds.schedule()
	g.timers.arm(TimerGossip, g.now, 2*g.cfg.Gossip.Every)
	equal(t, "the next round may be slow", rounds.check() == nil, false)
}

// Rule 4.16.
func TestLongListIsReadBeforeAnythingElseIsAsked(t *testing.T) {
	g := crowdedRig(t, 100)
	seed, d := g.record("seed").id, g.newDetector()
	g.join.announceTo(seed, firstPage)
	g.wait(time.Second)
	g.join.handleFeed(&Header[who]{Src: seed, Page: firstPage}, 100, true)
	equal(t, "time until the next page is asked for again", g.timers.due(TimerAnnounce).Sub(g.now), 3*time.Second)
	d.startProbe()
	equal(t, "probes and introductions while it reads", [...]int{int(g.stats.Probes), g.introduceAll(true)}, [...]int{0, 0})

	g.wait(7 * time.Second)
	d.startProbe()
	equal(t, "probes after the seed has fallen silent", g.stats.Probes, 1)
}

// Rule 3.11.
func TestProbeOfALargeClusterCausesOneIntroduction(t *testing.T) {
	for others, want := range map[int]int{busyMembers - 2: maxIntroductions, busyMembers: 1} {
		g := crowdedRig(t, others)
		d := g.newDetector()
		for range 3 { // one of these turns passes enough unverified members
			before := len(g.introductions.list)
			d.nextInTurn()
			if added := len(g.introductions.list) - before; added > want {
				t.Errorf("one turn among %d members caused %d introductions", others, added)
			}
		}
		equal(t, "open introductions", len(g.introductions.list) >= want, true)
	}
}
