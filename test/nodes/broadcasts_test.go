package nodes

import (
	"encoding/binary"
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
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestManyBroadcastsAtOnceReachEverybody(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for size, bytes := range map[int]int{2: 60, 3: 60, 6: 1000, 12: 60, 30: 60} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			network.Latency = time.Millisecond
			var got atomic.Int64
			var nodes []*selkie.Node
			for i := range size {
				nodes = append(nodes, nodetest.Receive(nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0))), func(selkie.Message) { got.Add(1) }))
			}
			time.Sleep(10 * time.Second)
			const bursts, most = 5, 100
			for burst := range int64(bursts) {
				for range most {
					if err := nodes[0].Broadcast(make([]byte, bytes)); err != nil {
						t.Fatal(err)
					}
				}
				want := (burst + 1) * most * int64(size-1)
				time.Sleep(time.Second)
				if got.Load() != want {
					t.Errorf("%d members: %d of %d arrived", size, got.Load(), want)
				}
			}
		})
	}
}

func TestOverloadRefusesBroadcastsAndLosesOnlyThoseOfIdleReaders(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 4, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		var next atomic.Uint32
		nodetest.Receive(nodes[1], func(m selkie.Message) {
			assert.Equal(t, "number", binary.BigEndian.Uint32(m.Payload), next.Add(1)-1)
			time.Sleep(time.Millisecond / 2)
		})
		nodetest.Receive(nodes[2], func(selkie.Message) { <-t.Context().Done() })
		const all = 5000
		refused, began := 0, time.Now()
		for i := uint32(0); i < all; {
			if err := nodes[0].Broadcast(binary.BigEndian.AppendUint32(nil, i)); err == nil {
				i++
			} else {
				assert.WantError(t, "Broadcast", err, swim.ErrFull)
				refused++
				time.Sleep(10 * time.Millisecond)
			}
		}
		assert.AtMost(t, "sending", time.Since(began), 4*time.Second)
		time.Sleep(5 * time.Second)
		assert.Equal(t, "some were refused", refused > 0, true)
		assert.Equal(t, "received", next.Load(), all)
		for i, want := range []uint64{0, 0, all - 1025, all - 1024} {
			assert.Equal(t, "lost", nodes[i].Stats().BroadcastsLost, want)
			assert.Equal(t, "it is a problem", nodetest.ProblemOf(nodes[i], selkie.ProblemLost) != "", want > 0)
		}
	})
}

func TestMemberThatWasCutOffGetsOrCountsEachBroadcast(t *testing.T) {
	t.Parallel()
	for _, seconds := range []int{3, 100} {
		nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			got := countMessages(nodes[2])
			cutWhere(network, func(from, to netip.AddrPort) bool {
				return from.String() == parttest.Addr(2) || to.String() == parttest.Addr(2)
			})
			for range 3 {
				assert.Must(t, nodes[0].Broadcast(nil))
				time.Sleep(time.Duration(seconds) * time.Second / 3)
			}
			cutWhere(network, nil)
			time.Sleep(5 * time.Minute)
			lost := nodes[2].Stats().BroadcastsLost
			assert.Equal(t, "received and lost", got.Load()+int64(lost), 3)
			assert.Equal(t, "some are lost", lost > 0, seconds > 30)
			blamesReader := strings.Contains(nodetest.ProblemOf(nodes[2], selkie.ProblemLost), "too slow")
			assert.Equal(t, "the reader is blamed", blamesReader, false)
		})
	}
}

func TestBroadcastIsNotForLaterProcesses(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		assert.Must(t, nodes[0].Broadcast([]byte("restart")))
		time.Sleep(time.Second / 10)
		assert.Must(t, nodes[1].Close())
		got := countMessages(nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0))))
		assert.Must(t, nodes[0].Broadcast([]byte("before they are known")))
		time.Sleep(5 * time.Second)
		assert.Equal(t, "deliveries", got.Load(), 2)
	})
}

func TestBroadcastsReachAMemberThatOnlyOthersKnowYet(t *testing.T) {
	t.Parallel()
	for _, all := range []int64{1, 3000} {
		nodetest.OnLAN(t, 6, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			sender, end := nodes[3], time.Now().Add(100*time.Millisecond)
			countMessages(nodes...)
			network.Change(func(n *mem.Network) { // it misses the first gossip
				n.Lost = func(from, to netip.AddrPort) bool {
					return to.String() == parttest.Addr(3) && (time.Now().Before(end) || from.String() == parttest.Addr(6) && time.Since(end) < time.Second/10)
				}
			})
			fresh := nodetest.Start(t, network, parttest.Addr(6), nodetest.Seeds(parttest.Addr(0)))
			got := countMessages(fresh)
			time.Sleep(time.Until(end))
			assert.Must(t, fresh.Ready())
			for sent := int64(0); sent < all; {
				if sender.Broadcast(nil) == nil {
					sent++
				} else {
					time.Sleep(time.Millisecond)
				}
			}
			assert.Must(t, sender.Leave(t.Context()))
			assert.Must(t, sender.Close())
			time.Sleep(time.Second)
			assert.Equal(t, "received", got.Load(), all)
		})
	}
}

func TestBroadcastOnFocasWireIsDeliveredOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		got := make(chan string, 100)
		var nodes []*selkie.Node
		for i := range 5 {
			n := nodetest.Start(t, network, parttest.Addr(i), likeFoca, nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) {
				c.Protocol.Transmissions = swim.Scale{Factor: 4, Least: 20} // so that gossip misses nobody by chance
			})
			nodes = append(nodes, nodetest.Receive(n, func(m selkie.Message) { got <- string(m.Payload) }))
		}
		time.Sleep(5 * time.Second)
		for range 2 {
			if err := nodes[1].Broadcast([]byte("green")); err != nil {
				t.Error(err)
			}
			time.Sleep(10 * time.Second)
		}
		if len(got) != 4 {
			t.Errorf("delivered %d times, want 4", len(got))
		}
		for range len(got) {
			if g := <-got; g != "green" {
				t.Errorf("delivered %q", g)
			}
		}
	})
}
