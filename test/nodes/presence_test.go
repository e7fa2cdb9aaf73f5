package nodes

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/transport/mem"
)

// TestRestartWithinOneMomentIsANewGeneration, however often, and after leaving, too.
func TestRestartWithinOneMomentIsANewGeneration(t *testing.T) {
	t.Parallel()
	for _, wire := range []selkie.Wire{selkie.WireCompact, selkie.WireFoca} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			speak := func(c *selkie.Config) { c.Wire = wire }
			rock := nodetest.Start(t, network, parttest.Addr(0), speak)
			var before selkie.ID
			for i := range 4 {
				seal := nodetest.Start(t, network, parttest.Addr(1), speak)
				if err := seal.Join(t.Context(), parttest.Addr(0)); err != nil {
					t.Fatal(err)
				}
				if i == 1 {
					if err := seal.Leave(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				if id := seal.Self().ID; before != (selkie.ID{}) && !id.Supersedes(before) {
					t.Errorf("%v: life %d is %v, after %v", wire, i, id, before)
				}
				before = seal.Self().ID
				seal.Close()
			}
			seal := nodetest.Start(t, network, parttest.Addr(1), speak, nodetest.Seeds(parttest.Addr(0)))
			time.Sleep(time.Minute)
			if m := nodetest.WantState(t, rock, parttest.Addr(1), selkie.Alive); m.ID != seal.Self().ID || !m.ID.Supersedes(before) {
				t.Errorf("%v: %v is held for %v", wire, seal.Self(), m)
			}
		})
	}
}

// TestMemberThatWasDeclaredDownIsTold by an event and a warning, though nobody asked it.
func TestMemberThatWasDeclaredDownIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		for i := range 3 {
			nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)))
		}
		var said bytes.Buffer
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Log = slog.New(slog.NewTextHandler(&said, nil)) })
		time.Sleep(10 * time.Second)
		seen := nodetest.Record(t, n)
		cut(network, n.Self().Addr())
		time.Sleep(30 * time.Second)
		cut(network, netip.AddrPort{})
		time.Sleep(time.Minute)
		nodetest.WantStates(t, n, selkie.Alive, 4)
		if got := seen.Kinds(parttest.Addr(3)); strings.Count(got, "rejoined") != 1 {
			t.Errorf("events: %s", got)
		}
		n.Close()
		if !strings.Contains(said.String(), "this member was declared down") {
			t.Errorf("logged: %s", said.String())
		}
	})
}

// The other members see that a member has left, and not that it is down, however soon it leaves.
func TestMembersThatLeaveSoonAreNotDown(t *testing.T) {
	t.Parallel()
	long.Only(t)
	key := selkie.NewKey()
	for i, latency := range []time.Duration{time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, 50 * time.Millisecond} {
		secret := func(c *selkie.Config) {
			if i == 3 {
				c.Keys = []selkie.Key{key}
			}
		}
		for quarters := range time.Duration(20) {
			stay := quarters * latency / 4
			t.Run(fmt.Sprintf("%v over %v, sealed %v", stay, latency, i == 3), func(t *testing.T) {
				if quarters%3 != 0 {
					long.Only(t)
				}
				synctest.Test(t, func(t *testing.T) {
					network := mem.NewNetwork()
					network.Latency = latency
					var hosts []*selkie.Node
					for i := range 3 {
						hosts = append(hosts, nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), secret))
					}
					time.Sleep(10 * time.Second)
					visitor := nodetest.Start(t, network, parttest.Addr(9), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)), secret)
					time.Sleep(stay)
					if err := visitor.Leave(t.Context()); err != nil {
						t.Fatal(err)
					}
					if err := visitor.Close(); err != nil {
						t.Fatal(err)
					}
					time.Sleep(2 * time.Minute)
					for _, host := range hosts {
						nodetest.WantStates(t, host, selkie.Down, 0)
						nodetest.WantStates(t, host, selkie.Alive, len(hosts))
					}
				})
			})
		}
	}
}

// TestReusedAddressDoesNotConnectClusters, whether the new process there is alone or has
// joined another cluster, and however long the old one has been down.
func TestReusedAddressDoesNotConnectClusters(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, rest := range []time.Duration{0, 2 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			otters := []*selkie.Node{nodetest.Start(t, network, parttest.Addr(0)), nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))}
			third := nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
			heron := nodetest.Start(t, network, parttest.Addr(3))
			time.Sleep(3 * time.Second)
			third.Close()
			time.Sleep(rest)

			other := nodetest.Start(t, network, parttest.Addr(2))
			time.Sleep(10 * time.Minute)
			nodetest.WantStates(t, other, selkie.Alive, 1)
			if err := other.Join(t.Context(), parttest.Addr(3)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Minute)
			for _, n := range []*selkie.Node{other, heron, otters[0], otters[1]} {
				nodetest.WantStates(t, n, selkie.Alive, 2)
			}
			nodetest.WantState(t, heron, parttest.Addr(2), selkie.Alive)
			nodetest.WantState(t, otters[0], parttest.Addr(1), selkie.Alive)
		})
	}
}

func TestOnlyAnAdvertisedNameIsLookedUpAgain(t *testing.T) {
	parttest.SetHosts(t, nil)
	for advertise, want := range map[string]string{"": parttest.Addr(0), parttest.Addr(0): parttest.Addr(0), "name": parttest.Addr(1)} {
		synctest.Test(t, func(t *testing.T) {
			var lookups atomic.Int32
			testhook.Resolve = func(context.Context, string) ([]netip.Addr, error) {
				return []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(lookups.Add(1))})}, nil
			}
			var log *assert.LogBook
			n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), func(c *selkie.Config) { c.Advertise, log = advertise, assert.LogOf(&c.Log, slog.LevelWarn) })
			time.Sleep(lookupInterval * 3 / 2)
			assert.Equal(t, advertise, n.Self().Addr().String(), want)
			log.Want(t)
		})
	}
}

func TestSecondLeaveWaitsForTheFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, _ := nodetest.Pair(t, network)
		cut(network, a.Self().Addr())
		if a.Leave(parttest.ExpiredContext(t)) == nil {
			t.Error("it left without an ack")
		}
		assert.Must(t, a.Leave(t.Context()))
	})
}
