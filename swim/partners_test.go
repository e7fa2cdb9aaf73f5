package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A connectedRig is a rig whose packets travel over connections. It has reached the members maa,
// mab and so on.
type connectedRig struct {
	*rig
	detector    *detector[who, string]
	isHandshake bool // with every member
}

func newConnectedRig(t *testing.T, size int) *connectedRig {
	var known []string
	for i := range size - 1 {
		known = append(known, fmt.Sprintf("m%c%c", 'a'+i/26, 'a'+i%26))
	}
	g := &connectedRig{rig: newRig(t, known...)}
	g.detector, g.cfg.HoldStreams = g.newDetector(), true
	g.hadHandshake = func(who, time.Duration) bool { return g.isHandshake }
	return g
}

func (g *connectedRig) hearFrom(id who, m Message) {
	g.partners.noteRequest(&Header[who]{Src: id, Message: m})
}

// Rule 12.1.
func TestOnlyLargeClustersSaveConnections(t *testing.T) {
	equal(t, "receivers among 40", len(newConnectedRig(t, 40).partners.pick(64, nil)), 39)
	g := newConnectedRig(t, 41)
	equal(t, "receivers among 41", len(g.partners.pick(64, nil)), 0)
	g.hadHandshake = nil
	equal(t, "receivers without connections", len(g.partners.pick(64, nil)), 40)
}

// Rule 12.1.
func TestPartnersAreAddedOneAtATime(t *testing.T) {
	g := newConnectedRig(t, 60)
	first := g.partners.renew()[0]
	g.isHandshake = true
	equal(t, "partners during a handshake", len(g.partners.renew()), 1)
	g.isHandshake = false
	equal(t, "partners after it", len(g.partners.renew()), 2)
	g.suspectByProbe(g.slot(first.name), g.record(first.name), 0, prioSuspect)
	g.health.noteBadNetwork()
	equal(t, "partners after a failed probe", len(g.partners.renew()), maxPartners)
	equal(t, "the accused is a partner", slices.Contains(g.partners.chosen, first), false)
}

// Rule 12.1.
func TestPartnersRotateSlowly(t *testing.T) {
	g, seen := newConnectedRig(t, 200), map[who]bool{}
	for range 20 * rotationPeriods {
		for _, id := range g.partners.renew() {
			seen[id] = true
		}
	}
	if len(seen) < 15 || len(seen) > 40 {
		t.Errorf("%d partners, want about 25", len(seen))
	}
}

// Rule 12.2.
func TestGuestsAreFewAndExpire(t *testing.T) {
	g := newConnectedRig(t, 60)
	g.hearFrom(who{"maa", 1}, MessageGossip)
	equal(t, "receivers after a gossip", len(g.partners.pick(64, nil)), 0)
	for _, r := range g.members.each {
		g.hearFrom(r.id, MessagePing)
		g.hearFrom(r.id, MessagePing)
	}
	equal(t, "receivers after pings of all", len(g.partners.pick(64, nil)), maxGuests)
	g.wait(guestPeriods * g.cfg.Period)
	g.hearFrom(who{"maa", 1}, MessageAnnounce)
	equal(t, "receivers much later", len(g.partners.pick(64, nil)), 1)
}

// Rule 12.3.
func TestSuspectsAreProbedBeforePartners(t *testing.T) {
	g := newConnectedRig(t, 60)
	g.know("maa suspect 0 by mac, mab suspect 0 by mac")
	g.hearFrom(who{"maa", 1}, MessagePing)
	partner := g.partners.renew()[0]
	slot, _ := g.detector.nextInCircle()
	equal(t, "the first target", slot, g.slot("maa"))
	g.suspectByProbe(slot, g.record("maa"), 0, prioSuspect)
	probes := map[string]int{}
	for range 59 {
		slot, _ := g.detector.nextInCircle()
		probes[g.members.at(slot).id.name]++
	}
	equal(t, "probes of a suspect outside the circle", probes["mab"], 1)
	equal(t, "probes of the partner", probes[partner.name], 58)
}

// Rule 12.3.
func TestEstablishedSuspectIsAskedWhileConfirmationsAreLacking(t *testing.T) {
	g := newConnectedRig(t, 60)
	g.know("maa suspect 0 by mad+mae, mab suspect 0 by mad+mae")
	isAsked := func(name string, flags recordFlags) bool {
		r := g.record(name)
		r.flags = r.flags&^(isVerified|wasReached) | flags
		return g.detector.introductions.introduce(g.slot(name), false)
	}
	equal(t, "a suspect that may be invented is asked", isAsked("maa", 0), false)
	equal(t, "an established suspect is asked", isAsked("maa", isEstablished), true)
	g.suspicions.at(g.record("mab").suspicion).needed = 0
	equal(t, "one with the shortest timeout is asked", isAsked("mab", isEstablished), false)
}

// Rule 12.4.
func TestHandshakesVoidProbesForALimitedTime(t *testing.T) {
	g := newConnectedRig(t, 60)
	g.isHandshake = true
	isVoid := func() bool {
		g.detector.probe = probe[who]{target: who{"maa", 1}, began: g.now, running: true}
		g.detector.handleIndirectTimer()
		return !g.detector.probe.running
	}
	equal(t, "the first probe is void", isVoid(), true)
	g.wait(handshakeTime)
	equal(t, "a late probe is void", isVoid(), false)
	g.members.times(g.slot("maa")).heard = g.now
	equal(t, "a probe after a packet is void", isVoid(), true)
	for _, r := range g.members.each {
		g.partners.excuse(r.id, g.now)
	}
	equal(t, "excused members", len(g.partners.excused), maxConnecting)
}

// Rule 12.4.
func TestIntroductionIsRepeatedDuringAHandshake(t *testing.T) {
	g := newConnectedRig(t, 60)
	g.isHandshake = true
	g.know("n alive 0")
	g.introductions.introduce(g.slot("n"), false)
	for range handshakeTime / g.cfg.Period {
		equal(t, "sent", g.sent(), "n announce")
		equal(t, "state", g.record("n").state, Alive)
		g.wait(g.cfg.Period)
		g.introductions.expire()
	}
	equal(t, "state in the end", g.record("n").state, Suspect)
}

// Rule 12.4.
func TestWitnessDoesNotAccuseDuringAHandshake(t *testing.T) {
	g := newConnectedRig(t, 60)
	r := &relay[who]{target: who{"maa", 1}, witness: witness{since: g.now}}
	g.wait(time.Millisecond)
	g.health.noteHeard()
	for _, g.isHandshake = range []bool{true, false} {
		equal(t, "it accuses", g.newRelays().accuseAsWitness(r), !g.isHandshake)
	}
}

// Rule 12.5.
func TestOnlyEstablishedMembersGetNotices(t *testing.T) {
	g := newConnectedRig(t, 60)
	g.know("old alive 0, accused alive 0")
	g.partners.takeCensus()
	g.know("young alive 0, accused suspect 0")
	g.partners.takeCensus()
	g.wait(censusPeriods * g.cfg.Period)
	g.partners.takeCensus()
	for _, name := range []string{"old", "young", "accused"} {
		g.sender.sendSuspicion(g.slot(name))
	}
	equal(t, "sent", g.sent(), "old gossip")
}

// Rule 12.5: an unanswered introduction is not repeated, so nothing else would make the suspect
// refute.
func TestConnectedSuspectGetsItsFinalNotice(t *testing.T) {
	g := newConnectedRig(t, 60)
	g.know("n suspect 0")
	g.contacts.noteRequest(who{"n", 1})
	g.notices.sendFinalNotice(g.slot("n"))
	equal(t, "sent without a connection", g.sent(), "")
	g.isHandshake = true
	g.notices.sendFinalNotice(g.slot("n"))
	equal(t, "sent with one", g.sent(), "n gossip [n suspect 0]")
}

// Rule 12.6. Without that room, a member whose partners had not verified it never saw that its maps
// differed.
func TestPingToAPartnerMakesRoomForTheDigestsOfItsAck(t *testing.T) {
	for size, want := range map[int]int{maxFullMesh: 0, maxFullMesh + 1: 1} {
		g := newConnectedRig(t, size)
		ping := Header[who]{Dst: g.record("maa").id, Message: MessagePing}
		err := g.sender.send(g.slot("maa"), ping, g.cfg.MaxPacket, headerOnly)
		if err != nil {
			t.Fatal(err)
		}
		var sent Packet[who]
		equal(t, "error", names.Parse(g.out.Packets[0].Data, &sent), nil)
		equal(t, fmt.Sprint("records in a ping among ", size), len(sent.Updates), want)
	}
}

// Rule 12.7. After an outage, its predecessor on the ring may be the only member to ask a dead
// guest, so everybody would list it as alive for as long as its last ping excused it.
func TestNextMemberOnTheRingIsExcusedOnlyForARoundOfItsPartners(t *testing.T) {
	for _, test := range []struct {
		size          int
		next          string
		silentPeriods int
		want          State
	}{
		{size: 100, next: "guest", silentPeriods: 9, want: Alive},
		{size: 100, next: "guest", silentPeriods: 10, want: Suspect},
		{size: 100, next: "maa", silentPeriods: 199, want: Alive},
		{size: 100, next: "maa", silentPeriods: 200, want: Suspect},
		{size: 30, next: "guest", silentPeriods: 59, want: Alive},
		{size: 30, next: "guest", silentPeriods: 60, want: Suspect},
	} {
		g := newConnectedRig(t, test.size)
		g.know("guest alive 0")
		g.members.findSuccessor(g.self.id, func(r *record[who]) bool { return r.id.name == test.next })
		g.wait(time.Minute)
		g.members.times(g.slot("guest")).heard = g.now

		g.wait(multiple(g.cfg.Period, test.silentPeriods-1))
		g.introductions.introduce(g.slot("guest"), false)
		g.wait(g.cfg.Period)
		g.introductions.expire()

		equal(t, fmt.Sprintf("%+v", test), g.record("guest").state, test.want)
	}
}
