package identity

import (
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestZoneMayBeTheNameOfAnInterface(t *testing.T) {
	all, _ := net.Interfaces()
	if len(all) == 0 {
		t.Skip("there is no interface")
	}
	id, err := At(netip.AddrPortFrom(netip.MustParseAddr("fe80::1").WithZone(all[0].Name), 1), 1)
	assert.Must(t, err)
	assert.Equal(t, "zone", parttest.AddrOf(id).Addr().Zone(), fmt.Sprint(all[0].Index))
}

// TestFirstGenerationFollowsTheNodeBefore at the same address, unless that counted generations in
// other units.
func TestFirstGenerationFollowsTheNodeBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		clock := loop.Compact.Generation(now)
		for i, test := range []struct {
			wire         loop.Wire
			ended, saved uint64
			want         uint64
		}{
			{loop.Compact, 0, 0, clock},
			{loop.Compact, clock, 0, clock + 1},
			{loop.Compact, clock + 5, clock + 3, clock + 5 + restartStep},
			{loop.Compact, clock, clock + 3, clock + 3 + restartStep},
			{loop.Compact, clock, math.MaxUint64, clock + 1},
			{loop.Foca, clock, 0, loop.Foca.Generation(now)},
		} {
			at := netip.AddrPortFrom(netip.MustParseAddr("10.3.3.3"), uint16(1+i))
			before, err := swim.NewID(at, test.ended)
			if err != nil {
				t.Fatal(err)
			}
			endedNodes.add(before)
			id, err := FirstID(at, test.wire, now, test.saved)
			if err != nil || id.Generation() != test.want {
				t.Errorf("%+v: %v, %v", test, id, err)
			}
		}
	})
}

func TestIdentityFollowsOurName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parttest.SetHosts(t, map[string][]string{"same": {"10.9.9.9", parttest.AddrOf(parttest.Me).Addr().String()}, "invalid": {"fe80::1%no-such-zone"}, "moved": {"10.9.9.9"}})
		l := parttest.IdleLoop(t)
		parttest.StopAtEnd(t, l)
		p := NewSelf(l)
		log := assert.BookOf(l.Log(), slog.LevelInfo)
		for _, name := range []string{"same:1", "unknown:1", "invalid:1", "moved:1"} {
			assert.Equal(t, "identity before "+name, l.Core().Self().ID, parttest.Me)
			go p.CheckName(ThisMachine(), name, parttest.AddrOf(parttest.Me))
			parttest.RunCalls(l, 0)
		}
		log.Want(t, "not found", "cannot change", "to=10.9.9.9:1")
	})
}

func TestRecentGenerationsOfThisProcessAreOurs(t *testing.T) {
	l := parttest.NewLoop(t, loop.Compact, parttest.Me)
	p := NewSelf(l)
	const last = maxPrevious + 3
	for next := uint64(2); next <= last; next++ {
		p.FollowSelf()
		assert.Must(t, l.Core().ChangeIdentity(parttest.WithGeneration(parttest.Me, next), l.Outbox()))
	}
	for id, want := range map[swim.ID]bool{parttest.Me: false, parttest.WithGeneration(parttest.Me, 3): true, parttest.WithGeneration(parttest.Me, last): true, parttest.WithGeneration(parttest.Me, last+1): false, parttest.WithGeneration(parttest.Ann, last): false} {
		_, got := p.isOurs(sealed.Party[swim.Addr]{Addr: id.Addr(), Generation: id.Generation()})
		assert.Equal(t, id.String(), got, want)
	}
}
