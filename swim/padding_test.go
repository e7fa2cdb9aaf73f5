package swim

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// longNames is the codec of the tests, for names of up to 100 letters.
var longNames = Plain(names.(*plain[who]).appendID, names.(*plain[who]).parseID, 102)

// A loneCore is a core of any identity, with its outbox.
type loneCore[ID Identity[ID, Addr], Addr comparable] struct {
	*Core[ID, Addr]
	out *Outbox[ID]
}

func newLoneCore[ID Identity[ID, Addr], Addr comparable](t *testing.T, codec Codec[ID], id ID) loneCore[ID, Addr] {
	t.Helper()
	core, err := New(id, Config{}, codec, rand.New(rand.NewPCG(1, 2)))
	if err != nil {
		t.Fatal(err)
	}
	return loneCore[ID, Addr]{core, NewOutbox[ID](func() Instant { return 1 })}
}

// answerTo hands over the only packet that another core has sent, and returns the answer's header.
func (c loneCore[ID, Addr]) answerTo(t *testing.T, from loneCore[ID, Addr]) Header[ID] {
	t.Helper()
	err := c.HandleData(from.out.Packets[0].Data, c.out)
	var answer Packet[ID]
	if len(c.out.Packets) == 0 || c.codec.Parse(c.out.Packets[0].Data, &answer) != nil {
		t.Fatalf("%d bytes got no answer: %v", len(from.out.Packets[0].Data), err)
	}
	return answer.Header
}

// wantAnswersToIntroductions checks that a member answers an introduction even if our record of it is
// far behind, and also if it holds the sender down.
func wantAnswersToIntroductions[ID Identity[ID, Addr], Addr comparable](t *testing.T, codec Codec[ID], from, to ID) {
	t.Helper()
	for known, actual := range map[Incarnation]Incarnation{0: 1 << 20, math.MaxUint64 - 1: math.MaxUint64} {
		a := newLoneCore(t, codec, from)
		_ = a.HandleUpdate(Update[ID]{Member: Member[ID]{ID: to, Incarnation: known}}, a.out)
		_ = a.Gossip(a.out)

		for state, want := range map[State]Message{Alive: MessageFeed, Down: MessageTurnUndead} {
			b := newLoneCore(t, codec, to)
			b.self.inc = actual
			_ = b.Apply(slices.Values([]Update[ID]{{Member: Member[ID]{ID: from, State: state}}}), false, b.out)
			equal(t, "the answer", b.answerTo(t, a).Message, want)
		}
	}
}

// Rule 9.3.
func TestIntroductionHasRoomForItsAnswer(t *testing.T) {
	for name, addresses := range map[string][2]string{
		"IPv4":             {"10.0.0.1:7946", "192.168.0.2:7000"},
		"one IPv6 network": {"[fd00::100:5ff:fe00:1]:7946", "[fd00::200:5ff:fe00:1]:7946"},
		"IPv6 with zones":  {"[fe80::1%2]:7946", "[2001:db8::2%3]:7000"},
		"both families":    {"10.0.0.1:7946", "[2001:db8::2]:7000"},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := NewID(netip.MustParseAddrPort(addresses[0]), 1_800_000_000_000)
			b, _ := NewID(netip.MustParseAddrPort(addresses[1]), 1)
			wantAnswersToIntroductions(t, Compact(), a, b)
			wantAnswersToIntroductions(t, Compact(), b, a)
		})
	}
	for _, letters := range []int{16, 40, 100} {
		a, b := who{strings.Repeat("a", letters), 1}, who{strings.Repeat("b", letters), 1}
		wantAnswersToIntroductions(t, longNames, a, b)
		wantAnswersToIntroductions(t, longNames, a, who{"b", 1})
		wantAnswersToIntroductions(t, longNames, who{"a", 1}, b)
	}
}

// Rule 9.3.
func TestLostMemberWithALongIdentityCanSayThatWeAreDown(t *testing.T) {
	a := newLoneCore(t, longNames, who{strings.Repeat("a", 100), 1})
	b := newLoneCore(t, longNames, who{strings.Repeat("b", 100), 1})
	_ = a.Apply(slices.Values([]Update[who]{claim(b.self.addr, 1, Down, 0)}), false, a.out)
	_ = b.Apply(slices.Values([]Update[who]{claim(a.self.addr, 1, Down, 0)}), false, b.out)

	_ = a.AnnounceOnce(b.self.id, a.out)

	equal(t, "the answer", b.answerTo(t, a).Message, MessageTurnUndead)
}
