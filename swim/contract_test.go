package swim

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

// Rule 7.4: foca answers any news of its own death with a new identity, also after it has left.
func TestMemberThatLeftIsNotToldSoInATerseFormat(t *testing.T) {
	c := newTight(t, Config{}, Limits{Incarnation: 100, Number: 255, Terse: true, Anonymous: true, Unsynced: true})
	if err := c.hear("c", gossip, claim("a", 1, Suspect, 0)); err != nil {
		t.Fatal(err)
	}
	c.sends()
	// The outdated suspicion in the goodbye asks for an answer.
	if err := c.hear("b", Header[who]{Message: MessageGossip, SrcState: Left}, claim("a", 1, Suspect, 0)); err != nil {
		t.Fatal(err)
	}
	c.run(5 * time.Second)
	for _, packet := range c.sends() {
		if strings.HasPrefix(packet, "-> b ") && (strings.Contains(packet, "b left") || strings.Contains(packet, "turn-undead")) {
			t.Errorf("sent %s", packet)
		}
	}
	c.wantMember("b", "b left")
}

// Rule 2.10.
func TestActiveIsNotifiedOnceWhenANewIdentityIsAddressed(t *testing.T) {
	for name, change := range map[string]func(c *testCore) error{
		"by the owner": func(c *testCore) error { return c.ChangeIdentity(who{"a", 2}, c.out) },
		"by a renewal": func(c *testCore) error { return c.hear("b", gossip, claim("a", 1, Down, 0, "b", "c")) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCore(t, calm(), "a", "b", "c")
			if err := change(c); err != nil {
				t.Fatal(err)
			}
			_ = c.hear("b", Header[who]{Message: MessageAnnounce, Dst: who{"a", 1}}) // it has no room for an answer
			if told := c.told(); strings.Contains(told, "active") {
				t.Errorf("before any member knows the identity: %s", told)
			}
			for _, want := range []string{"active", ""} {
				c.heard("c")
				if told := c.told(); told != want {
					t.Errorf("told %q, want %q", told, want)
				}
			}
		})
	}
}

// Rule 6.4.
func TestAppliedRecordStandsForAnyProcessOnlyWithGenerationZero(t *testing.T) {
	at := func(host byte, generation uint64) ID {
		id, _ := NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 7946), generation)
		return id
	}
	for generation, wantsJoin := range map[uint64]bool{0: true, 5: false} {
		var now Instant
		out, answers := NewOutbox[ID](func() Instant { return now }), NewOutbox[ID](func() Instant { return now })
		joiner, _ := New(at(1, 100), Config{}, Compact(), newRand(1))
		seed, _ := New(at(2, 100), Config{}, Compact(), newRand(2))
		if err := joiner.Apply(slices.Values([]Update[ID]{{Member: Member[ID]{ID: at(2, generation), State: Down}}}), false, out); err != nil {
			t.Fatal(err)
		}
		for event := range out.Due() {
			_ = joiner.HandleTimer(event, out)
		}
		if len(out.Packets) != 1 {
			t.Fatalf("generation %d: %d packets were sent", generation, len(out.Packets))
		}
		_ = seed.HandleData(out.Packets[0].Data, answers)
		if hasJoined := seed.NumActive() == 1; hasJoined != wantsJoin {
			t.Errorf("generation %d: the process at the address has let it in: %v", generation, hasJoined)
		}
	}
}

// Rules 3.11 and 5.3.
func TestGossipFindsTheOnlyMemberThatHasAnswered(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b")
	for i := range 2000 {
		if err := c.hear("b", gossip, claim(fmt.Sprint("stranger", i), 1, Alive, 0)); err != nil {
			t.Fatal(err)
		}
	}
	c.sends()
	for range 20 {
		if err := c.Gossip(c.out); err != nil {
			t.Fatal(err)
		}
		if sent := c.sends(); len(sent) != 1 || !strings.HasPrefix(sent[0], "-> b gossip") {
			t.Fatalf("sent %.40q", sent)
		}
	}
}

// Rule 3.11.
func TestGossipWaitsForTheFirstAnswerOrFails(t *testing.T) {
	for _, answers := range []bool{true, false} {
		c := newTestCore(t, calm(), "a")
		c.heard("b")
		if err := c.Gossip(c.out); err != nil || !c.sentAny("b announce") {
			t.Fatalf("no introduction was sent: %v", err)
		}
		if answers {
			if err := c.hear("b", Header[who]{Message: MessageFeed}); err != nil || !c.sentAny("b gossip") {
				t.Errorf("no gossip followed the answer: %v", err)
			}
			continue
		}
		c.introductions.cancel()
		if err := c.Gossip(c.out); !errors.Is(err, ErrNotConnected) {
			t.Errorf("with nobody to ask: %v", err)
		}
	}
}

// A refusingCodec can write identities, but no packets.
type refusingCodec struct{ Codec[who] }

var errRefusing = errors.New("no packets today")

func (refusingCodec) Append(b []byte, _ int, _ *Packet[who]) ([]byte, error) { return b, errRefusing }

func TestAnnounceReturnsTheErrorOfTheCodec(t *testing.T) {
	c := newTestCore(t, calm(), "a")
	c.codec = refusingCodec{c.codec}
	if err := c.Announce(who{"b", 0}, c.out); !errors.Is(err, ErrEncode) || !errors.Is(err, errRefusing) {
		t.Errorf("got %v", err)
	}
	if c.contacts.has(who{"b", 0}) {
		t.Error("the address is still asked")
	}
}
