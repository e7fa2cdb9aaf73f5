package swim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// A rig holds parts without a core, in the middle of an input. Tests call one part, and look at its
// results. We are the member a.
type rig struct {
	*merger[who, string] // and the parts that it calls
	introductions        *introductions[who, string]
	partners             *partners[who, string]
	relayChoice          *relayChoice[who, string]

	t   testing.TB
	out *Outbox[who]
}

// newRig returns parts that know some members, which are active and have answered us.
func newRig(t testing.TB, known ...string) *rig {
	e := new(newEnv(LAN(1), names, newRand(1)))
	e.now = Instant(time.Hour)
	m := &members[who, string]{env: e, roster: *newRoster[who, string]()}
	g := &rig{merger: &merger[who, string]{env: e, members: m}, t: t, out: NewOutbox[who](func() Instant { return e.now })}
	g.health = &health[who, string]{env: e, members: m}
	g.self = &self[who, string]{env: e, members: m, health: g.health}
	g.suspicions = &suspicions[who, string]{env: e, members: m, health: g.health, self: g.self}
	g.queue = &queue[who, string]{env: e, members: m, self: g.self}
	g.contacts = &contacts[who, string]{env: e, members: m, self: g.self}
	g.partners = &partners[who, string]{env: e, members: m, health: g.health, suspicions: g.suspicions}
	g.sender = &sender[who, string]{env: e, members: m, self: g.self, suspicions: g.suspicions, queue: g.queue, contacts: g.contacts}
	g.relayChoice = &relayChoice[who, string]{env: e, members: m, health: g.health, partners: g.partners}
	g.notices = &notices[who, string]{env: e, members: m, health: g.health, self: g.self, suspicions: g.suspicions, contacts: g.contacts, sender: g.sender,
		relayChoice: g.relayChoice}
	g.join = &joiner[who, string]{env: e, members: m, health: g.health, self: g.self, contacts: g.contacts, sender: g.sender}
	g.sync = &syncer[who, string]{env: e, members: m, self: g.self, sender: g.sender, join: g.join}
	g.introductions = &introductions[who, string]{env: e, members: m, health: g.health, self: g.self, suspicions: g.suspicions,
		contacts: g.contacts, partners: g.partners, sender: g.sender, join: g.join, merger: g.merger}
	g.begin(g.out)
	g.self.start(who{"a", 1})
	for _, name := range known {
		g.know(name + " alive 0")
		g.record(name).flags |= isVerified
	}
	if len(known) > 0 {
		g.self.becomeActive()
	}
	g.out.Reset()
	return g
}

func (g *rig) newRelays() *relays[who, string] {
	return &relays[who, string]{env: g.env, members: g.members, health: g.health, self: g.self, sender: g.sender, merger: g.merger, introductions: g.introductions}
}

func (g *rig) newDetector() *detector[who, string] {
	return &detector[who, string]{env: g.env, members: g.members, health: g.health, self: g.self, suspicions: g.suspicions,
		partners: g.partners, relayChoice: g.relayChoice, sender: g.sender, join: g.join, merger: g.merger, introductions: g.introductions}
}

// merge merges records, which are written as in transcripts: "b suspect 0 by c, d2 alive 1".
func (g *rig) merge(o origin, records string) { g.applyAll(updates(g.t, records), o) }

// know merges records that are not gossiped.
func (g *rig) know(records string) { g.merge(origin{}, records) }

func (g *rig) slot(name string) uint32         { return must(g.members.find(name)) }
func (g *rig) record(name string) *record[who] { return g.members.at(g.slot(name)) }
func (g *rig) wait(d time.Duration)            { g.now = g.now.Add(d) }

// lose makes a member one that is down.
func (g *rig) lose(name string) { g.markGone(g.slot(name), g.record(name), Down, 0, false) }

// unconfirm makes a member an unconfirmed one, whose timer event has come.
func (g *rig) unconfirm(name string) {
	g.know(name + " suspect 0")
	g.suspicion(name).armed = false
	g.declareDown(g.slot(name), g.record(name))
}

func (g *rig) suspicion(name string) *suspicion[who, string] { return g.suspicions.of(g.record(name)) }

// sent returns the packets since the last call, as "b ping #1; c gossip".
func (g *rig) sent() string {
	c := testCore{t: g.t, out: g.out}
	return strings.ReplaceAll(strings.Join(c.sends(), "; "), "-> ", "")
}

// equal checks a value.
func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// seeded runs a test with several random seeds, each as a subtest that is
// named after its seed.
func seeded(t *testing.T, runs int, test func(t *testing.T, rnd *rand.Rand)) {
	for seed := range uint64(runs) {
		if !t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			test(t, rand.New(rand.NewPCG(seed, 0)))
		}) {
			return
		}
	}
}
