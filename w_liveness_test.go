package selkie

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/liveness"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/udp"
)

// dialling returns how many dials of a node go on.
func dialling(t *testing.T, n *Node) (running int) {
	t.Helper()
	synctest.Wait()
	if err := part[*loop.Loop](n).Do(func() { running = part[*liveness.Monitor](n).RunningDials() }); err != nil {
		t.Fatal(err)
	}
	return running
}

func TestWhatComesOfADialIsKnownInTime(t *testing.T) {
	for _, test := range []struct {
		name    string
		listens bool
		silent  bool
		refused uint64
		running int // after an instant
	}{
		{name: "gone", refused: 1},
		{name: "stopped", listens: true},
		{name: "silent", silent: true, running: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				network.CutStream = func(netip.AddrPort, netip.AddrPort) bool { return test.silent }
				if test.listens {
					conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(1)))
					if err != nil {
						t.Fatal(err)
					}
					defer conn.Close()
				}
				n := start(t, network, parttest.Addr(0))
				before := n.Stats()
				dialAs(t, n, parttest.Addr(1))
				running := dialling(t, n)
				if all, refused, dropped := dials(n, before); all != 1 || refused != test.refused || dropped != 0 || running != test.running {
					t.Errorf("%d dials, %d refused, %d dropped, %d run on", all, refused, dropped, running)
				}
				time.Sleep(swim.LAN(1).Period)
				if running := dialling(t, n); running != 0 {
					t.Errorf("%d dials run on after a period", running)
				}
			})
		})
	}
}

func TestDialsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.CutStream = func(netip.AddrPort, netip.AddrPort) bool { return true }
		n := start(t, network, parttest.Addr(0))
		for i := range liveness.DialLimit + 3 {
			dialAs(t, n, parttest.Addr(1+i))
		}
		if all, _, dropped := dials(n, Stats{}); all != liveness.DialLimit || dropped != 3 {
			t.Errorf("%d dials, %d dropped, want %d and 3", all, dropped, liveness.DialLimit)
		}
		began := time.Now()
		if err := n.Close(); err != nil || time.Since(began) > 0 {
			t.Errorf("closing took %v: %v", time.Since(began), err)
		}
	})
}

// Who is dialled counts and logs nothing, and goes on.
func TestBeingDialledIsNoRefusal(t *testing.T) {
	for _, keys := range [][]Key{nil, {NewKey()}} {
		for _, bind := range []string{"127.0.0.1:0", "[::1]:0"} {
			cfg := Config{Protocol: swim.Config{Period: time.Hour}, Bind: bind, Keys: keys}
			a, err := startWith(t, testhook.Machine{}, cfg)
			if err != nil {
				t.Skip(err) // no IPv6 on this host
			}
			defer a.Close()
			for range 20 {
				if said := liveness.DialStreamForTest(t.Context(), part[*peer.Client](a).Streams(), a.Self().Addr()); said != swim.DialAccepted {
					t.Errorf("the dial says %v", said)
				}
			}
			// The last stream that was accepted is one that counts.
			b, err := startWith(t, testhook.Machine{}, cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer b.Close()
			if err := b.Join(t.Context(), a.Self().Addr().String()); err != nil {
				t.Fatal(err)
			}
			a.Close()
			if s := a.Stats(); s.StreamsRefused != 0 {
				t.Errorf("%d streams refused", s.StreamsRefused)
			}
			if said := liveness.DialStreamForTest(t.Context(), part[*peer.Client](b).Streams(), a.Self().Addr()); said != swim.DialRefused {
				t.Errorf("the dial of a closed node says %v", said)
			}
		}
	}
}

// foca's members take no streams.
func TestMembersOfFocaAreDialledByDatagram(t *testing.T) {
	cfg := Config{Wire: WireFoca, Protocol: swim.Config{Period: time.Hour}}
	n, err := startWith(t, testhook.Machine{}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	other, err := udp.Listen(netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	id, err := swim.NewID(other.LocalAddr(), 1)
	if err != nil {
		t.Fatal(err)
	}
	var try func(context.Context) swim.Dialled
	if err := part[*loop.Loop](n).Do(func() { try = part[*liveness.Monitor](n).PortCheck(id) }); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if said := try(ctx); said != 0 {
		t.Errorf("the dial of a member says %v", said)
	}
	b := make([]byte, 100)
	size, _, err := other.ReadFrom(b)
	if err != nil {
		t.Fatal(err)
	}
	var packet swim.Packet[ID]
	if err := foca.Bincode().Parse(b[:size], &packet); err != nil || packet.Header.Message != swim.MessageGossip || packet.Header.Src != n.Self().ID || packet.Header.Dst != id || len(packet.Updates) > 0 {
		t.Errorf("it got %+v, %v", packet, err)
	}
	other.Close()
	ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if said := try(ctx); said != swim.DialRefused {
		t.Errorf("the dial of a member that is gone says %v", said)
	}
}

// Rules 11.1, 11.2 and 11.4.
func TestKilledProcessIsGoneAtOnceAndDownAfterTheGrace(t *testing.T) {
	for _, size := range []int{2, 6, 24} {
		inRack(t, size, func(t *testing.T, r *rack) {
			last := size - 1
			assert.Equal(t, "ends of held streams", numHeld(r), 2*size)
			assert.Must(t, r.nodes[last].Close())
			gone := r.until(last, []int{last}, Member.Gone)
			assert.AtMost(t, "until it is gone", gone, 100*time.Millisecond)
			if down := gone + r.until(last, []int{last}, isDownMember); down < 750*time.Millisecond || down > 850*time.Millisecond {
				t.Errorf("of %d it was down after %v", size, down)
			}
			time.Sleep(time.Minute)
			for _, seen := range r.seen[:last] {
				events := seen.about(parttest.Addr(last))
				if i := len(events) - 1; i < 1 || i > 2 || events[i].Kind != EventDown || events[i-1].Kind != EventSuspect || events[i-1].Member.Gone() != events[i].Member.Gone() {
					t.Error(events)
				}
			}
		})
	}
}

// Rule 11.2.
func TestResetsOfHeldStreamsCauseNoEvent(t *testing.T) {
	inRack(t, 5, func(t *testing.T, r *rack) {
		for range 20 {
			r.resetAll()
			time.Sleep(3 * time.Second)
			assert.Equal(t, "ends of held streams", numHeld(r), 10)
		}
		for _, seen := range r.seen {
			assert.Equal(t, "events", len(seen.events), 0)
		}
	}, withoutGrace)
}

// Rule 3.7. The member still holds streams, so the others know of a death at once.
func TestOneMemberIgnoresRefusals(t *testing.T) {
	const last = 5
	for _, ignoring := range []int{last, 1, 2, 3, 4} {
		inRack(t, last+1, func(t *testing.T, r *rack) {
			assert.Equal(t, "ends of held streams", numHeld(r), 2*(last+1))
			assert.Must(t, r.nodes[last].Close())
			time.Sleep(1200 * time.Millisecond)
			for i, n := range r.nodes[:last] {
				m, _ := n.Member(netip.MustParseAddrPort(parttest.Addr(last)))
				assert.Equal(t, fmt.Sprintf("%d ignores refusals: gone at %d", ignoring, i), m.Gone() && m.State == Down, i != ignoring)
			}
			assert.AtMost(t, "until all know", r.until(last, []int{last}, isDownMember), 6*time.Second)
		}, func(c *Config) {
			c.Protocol.IgnoreRefusals = c.Transport.LocalAddr().String() == parttest.Addr(ignoring)
		})
	}
}

func TestHeldStreamEndsWithItsKey(t *testing.T) {
	inRack(t, 3, func(t *testing.T, r *rack) {
		var before []*link.Held
		in(t, r.nodes[0], func() { before = part[*liveness.Monitor](r.nodes[0]).OpenStreams() })
		assert.Must(t, r.nodes[0].ReloadKeys(parttest.KeyA, NewKey()))
		time.Sleep(2 * time.Second)
		in(t, r.nodes[0], func() {
			if now := part[*liveness.Monitor](r.nodes[0]).OpenStreams(); len(now) != 2 || slices.Contains(before, now[0]) || slices.Contains(before, now[1]) {
				t.Errorf("%v before, and now %v", before, now)
			}
		})
		r.wantSeen(0, "updated")
	}, withoutGrace)
}

func TestSeedTakesFewStreamsOfAMassJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &rack{t: t, network: mem.NewNetwork(), nodes: make([]*Node, 30)}
		r.network.Latency = time.Millisecond
		r.network.Lost = func(from, to netip.AddrPort) bool {
			return !into(parttest.Addr(0))(from, to) && !outOf(parttest.Addr(0))(from, to)
		}
		for i := range r.nodes {
			r.start(i)
		}
		for range 500 {
			time.Sleep(time.Millisecond)
			in(t, r.nodes[0], func() {
				if held := len(part[*liveness.Monitor](r.nodes[0]).OpenStreams()); held > liveness.StreamLimit+1 {
					t.Error(held, "streams")
				}
			})
		}
	})
}

func numHeld(r *rack) (held int) {
	for _, n := range r.nodes {
		in(r.t, n, func() { held += len(part[*liveness.Monitor](n).OpenStreams()) })
	}
	return held
}

// dialAs has a node dial whoever is at an address, as if its core asked for that.
func dialAs(t *testing.T, n *Node, at string) {
	t.Helper()
	id, err := swim.NewID(netip.MustParseAddrPort(at), 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := part[*loop.Loop](n).Do(func() { part[*loop.Loop](n).Outbox().Dial(id) }); err != nil {
		t.Fatal(err)
	}
}
