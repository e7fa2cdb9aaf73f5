package diagnosis

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/frame"
	"github.com/selkie-go/selkie/transport/sealed"
)

// TestFloodOfStrangersFillsNothing from however many addresses it comes.
func TestFloodOfStrangersFillsNothing(t *testing.T) {
	var r refusals
	ours := identity.NewCredentials("blue", []sealed.Key{parttest.KeyA}, tcplink.UDP)
	nobody := func(netip.AddrPort) bool { return false }
	now := swim.Instant(time.Second)
	r.next(now, ours, nobody)
	for i := range 100_000 {
		r.add(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), 1), identity.OtherKey, sealed.KeyID{byte(i)})
	}
	if text := r.next(now, ours, nobody).Text; text != "" {
		t.Errorf("it says at once %q", text)
	}
	text := r.next(now.Add(gatherTime), ours, nobody).Text
	if strings.Count(text, "uses key") != maxNamed || !strings.HasSuffix(text, "; and others") {
		t.Errorf("it says %q", text)
	}
	if text := r.next(now.Add(refusalMemory+1), ours, nobody).Text; text != "" {
		t.Errorf("it is over, and it says %q", text)
	}
	from := netip.MustParseAddrPort(parttest.Addr(1))
	for _, port := range []uint16{0, from.Port(), 0} { // a stream is of the member with that address
		r.add(netip.AddrPortFrom(from.Addr(), port), identity.OtherCluster, sealed.KeyID{})
	}
	if text := r.next(now.Add(refusalMemory+1+gatherTime), ours, nobody).Text; text != "packets are refused: "+parttest.Addr(1)+` is of another cluster, but this member uses "blue"` {
		t.Errorf("it says %q", text)
	}
}

func TestRefusingAllocatesNothing(t *testing.T) {
	ours, r := identity.NewCredentials("blue", []sealed.Key{parttest.KeyA}, tcplink.UDP), &refusals{}
	from := netip.MustParseAddrPort(parttest.Addr(1))
	for _, datagram := range [][]byte{frame.Append(nil, frame.ClusterOf("red"), 0, make([]byte, 100)), make([]byte, 100)} {
		if allocs := testing.AllocsPerRun(100, func() {
			why, key := ours.Examine(datagram, sealed.FaultCluster)
			r.add(from, why, key)
		}); allocs != 0 {
			t.Errorf("%v allocations", allocs)
		}
	}
}

func TestRefusalIsNamedForALimitedTime(t *testing.T) {
	const began = swim.Instant(time.Hour)
	for _, c := range []struct {
		after           time.Duration
		isMember, named bool
	}{
		{gatherTime - 1, false, false}, {gatherTime, false, true},
		{repairedMemory, true, true}, {repairedMemory + 1, true, false},
		{refusalMemory, false, true}, {refusalMemory + 1, false, false},
	} {
		r := refusals{now: began}
		r.add(parttest.AddrOf(parttest.Ann), identity.OtherVersion, sealed.KeyID{})
		text := r.next(began.Add(c.after), identity.NewCredentials("", nil, tcplink.UDP), func(netip.AddrPort) bool { return c.isMember }).Text
		assert.Equal(t, fmt.Sprintf("%+v", c), text != "", c.named)
	}
}

func TestRefusalsSayIfSomeAreNotNamed(t *testing.T) {
	for _, c := range []struct {
		refused, repaired int
		others            bool
	}{{maxNamed, 0, false}, {maxNamed + 1, 0, true}, {maxRefusals, maxRefusals - 1, false}, {maxRefusals + 1, maxRefusals - 1, true}} {
		r := refusals{now: 1}
		for i := range c.refused {
			r.add(netip.MustParseAddrPort(parttest.Addr(i)), identity.OtherVersion, sealed.KeyID{})
		}
		text := r.next(r.now.Add(refusalMemory), identity.NewCredentials("", nil, tcplink.UDP), func(at netip.AddrPort) bool { return at.String() < parttest.Addr(c.repaired) }).Text
		if !strings.HasPrefix(text, "packets are refused: "+parttest.Addr(c.repaired)) || strings.HasSuffix(text, "and others") != c.others {
			t.Errorf("%+v: %s", c, text)
		}
	}
}

func TestRefusedStreamBelongsToANodeWithTheSameHostAndReason(t *testing.T) {
	at := netip.MustParseAddrPort
	datagram := refusal{from: at("10.0.0.1:1"), why: identity.OtherKey}
	for stream, want := range map[refusal]bool{
		{from: at("10.0.0.1:0"), why: identity.OtherKey}:                       true,
		{from: at("10.0.0.2:0"), why: identity.OtherKey}:                       false,
		{from: at("10.0.0.1:0"), why: identity.NoKey}:                          false,
		{from: at("10.0.0.1:0"), why: identity.OtherKey, key: sealed.KeyID{1}}: false,
	} {
		assert.Equal(t, fmt.Sprint(stream), datagram.isFrom(&stream), want)
	}
}

func BenchmarkRefuse(b *testing.B) {
	ours, r := identity.NewCredentials("blue", []sealed.Key{parttest.KeyA}, tcplink.UDP), &refusals{}
	var froms [1000]netip.AddrPort
	for i := range froms {
		froms[i] = netip.MustParseAddrPort(fmt.Sprintf("10.0.0.1:%d", i+1))
	}
	datagram := frame.Append(nil, frame.ClusterOf("red"), 0, make([]byte, 100))
	for i := 0; b.Loop(); i++ {
		why, key := ours.Examine(datagram, sealed.FaultCluster)
		r.add(froms[i%1000], why, key)
	}
}
