package nodes

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// cutWhere loses the datagrams and new streams of some paths.
func cutWhere(network *mem.Network, isCut func(from, to netip.AddrPort) bool) {
	network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
}

func everyPath(_, _ netip.AddrPort) bool { return true }

func countMessages(nodes ...*selkie.Node) *atomic.Int64 {
	var got atomic.Int64
	for _, n := range nodes {
		nodetest.Receive(n, func(selkie.Message) { got.Add(1) })
	}
	synctest.Wait()
	return &got
}

func TestLeaveHandsOverWritesAndBroadcasts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ noStreams, isCut bool }{"healthy": {}, "no streams": {noStreams: true}, "one path is cut": {isCut: true}} {
		t.Run(name, func(t *testing.T) {
			nodetest.OnLAN(t, 4, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
				leaver, got := nodes[3], countMessages(nodes...)
				cutWhere(network, func(from, to netip.AddrPort) bool {
					return c.isCut && from.String() == parttest.Addr(3) && to.String() == parttest.Addr(1)
				})
				fill(t, leaver.Map("m"), 100, 2000)
				for range 100 {
					assert.Must(t, leaver.Broadcast(make([]byte, 100)))
				}
				assert.Must(t, leaver.Leave(t.Context()))
				assert.WantError(t, "Set after Leave", leaver.Map("m").Set("late", nil), swim.ErrLeft)
				assert.WantError(t, "Broadcast after Leave", leaver.Broadcast(nil), swim.ErrLeft)
				assert.Must(t, leaver.Close())
				assert.WantError(t, "Delete after Close", leaver.Map("m").Delete("0"), selkie.ErrClosed)
				synctest.Wait()
				assert.Equal(t, "broadcasts", got.Load(), 300)
				assert.Equal(t, "a member has the entries", slices.ContainsFunc(nodes[:3], hasEntries(100)), true)
				assert.AtMost(t, "until all have them", timeUntil(nodes[:3], 0, hasEntries(100)), 10*time.Second)
			}, func(cfg *selkie.Config) {
				if c.noStreams {
					withoutStreams(cfg)
				}
			})
		})
	}
}

// The broadcasts are confirmed at once, but the write has to wait for the member that returns,
// which reads slowly.
func TestLeaveHandsOverBroadcastsToAMemberThatReturnsMeanwhile(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		silent, leaver, absent := nodes[0], nodes[1], nodes[2]
		cutOff := func(n *selkie.Node) {
			at := n.Self().Addr()
			cutWhere(network, func(from, to netip.AddrPort) bool { return from == at || to == at })
		}
		countMessages(silent)
		var got atomic.Int64
		nodetest.Receive(absent, func(selkie.Message) {
			time.Sleep(100 * time.Millisecond)
			got.Add(1)
		})
		cutOff(absent)
		timeUntil(nodes[:2], 0, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Down) == 1 })
		for range 20 {
			assert.Must(t, leaver.Broadcast(nil))
		}
		time.Sleep(time.Second / 2)
		cutOff(silent)
		assert.Must(t, leaver.Map("m").Set("k", nil))
		left := make(chan error)
		go func() { left <- leaver.Leave(t.Context()) }()
		synctest.Wait()
		assert.Must(t, absent.Join(t.Context(), parttest.Addr(1)))
		assert.Must(t, <-left)
		time.Sleep(time.Second)
		assert.Equal(t, "broadcasts", got.Load(), 20)
	}, func(c *selkie.Config) { c.EventBuffer = 4 })
}

func TestMemberThatIsCutOffConfirmsNothing(t *testing.T) {
	t.Parallel()
	for _, since := range []time.Duration{0, 2 * time.Minute} {
		nodetest.OnLAN(t, 5, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			cutWhere(network, everyPath)
			time.Sleep(since)
			set(t, nodes[1].Map("m"), "k", "v")
			assert.Must(t, nodes[2].Broadcast(nil))
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			assert.WantError(t, "Sync", nodes[1].Sync(ctx), selkie.ErrUnconfirmed)
			for _, n := range []*selkie.Node{nodes[1], nodes[2], nodes[2]} {
				assert.WantError(t, "Leave", n.Leave(t.Context()), selkie.ErrUnconfirmed)
				assert.Equal(t, "state", n.Self().State, selkie.Left)
			}
			assert.Must(t, nodes[3].Leave(t.Context())) // it has nothing to hand over
		})
	}
}

func TestShortJobHandsOverBeforeItHasJoined(t *testing.T) {
	t.Parallel()
	for _, end := range []func(*selkie.Node, context.Context) error{(*selkie.Node).Leave, (*selkie.Node).Sync} {
		nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			job := nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
			set(t, job.Map("m"), "result", "42")
			assert.Must(t, errors.Join(end(job, t.Context()), job.Close()))
			assert.Equal(t, "a member has the entry", slices.ContainsFunc(nodes, hasEntries(1)), true)
		})
	}
}

func TestMembersThatLeaveTogetherHandOverToOneThatStays(t *testing.T) {
	t.Parallel()
	for staying := range 2 {
		nodetest.OnLAN(t, 6, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
			var all sync.WaitGroup
			for i, n := range nodes[staying:] {
				fill(t, n.Map(fmt.Sprint(i)), 50, 1000)
				assert.Must(t, n.Broadcast(nil))
				all.Go(func() { assert.WantError(t, "Leave", errors.Join(n.Leave(t.Context()), n.Close()), nil) })
			}
			if all.Wait(); staying > 0 {
				assert.Equal(t, "entries", nodes[0].Stats().MapEntries, 250)
			}
		})
	}
}

func TestSyncBringsWritesFromBeforeThereWasAPeer(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		cutWhere(network, everyPath)
		set(t, nodes[0].Map("m"), "early", "1")
		time.Sleep(2 * time.Minute)
		cutWhere(network, nil)
		for nodetest.Count(nodes[0], selkie.Alive) < 2 {
			time.Sleep(time.Millisecond)
		}
		set(t, nodes[0].Map("m"), "late", "2")
		assert.Must(t, nodes[0].Sync(t.Context()))
		wantEntries(t, nodes[1], "m", "early=1 late=2")
	})
}

// Each newcomer has the one before as its seed, which is still copying itself.
func TestReadyIncludesTheMaps(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		fill(t, nodes[0].Map("m"), 500, 1000)
		time.Sleep(time.Minute)
		for i := range 3 {
			nodes = append(nodes, nodetest.Start(t, network, parttest.Addr(i+1), nodetest.Seeds(parttest.Addr(i)), withoutStreams))
		}
		assert.AtMost(t, "until all are ready", timeUntil(nodes, 0, func(n *selkie.Node) bool {
			isReady := n.Ready() == nil
			if got := n.Stats().MapEntries; isReady && got != 500 {
				t.Errorf("%v is ready with %d entries", n.Self(), got)
			}
			return isReady
		}), 10*time.Second)
	})
}

// The first member of a cluster often has no seeds. After a restart it is ready, alone and empty.
func TestReadyDoesNotTrustASeedThatRestartedAlone(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		fill(t, nodes[1].Map("m"), 500, 2000)
		time.Sleep(time.Second)
		assert.Must(t, nodes[0].Close())
		assert.Must(t, nodetest.Start(t, network, parttest.Addr(0)).Ready())
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
		assert.Equal(t, "entries", entriesWhenReady(t, n), 500)
	})
}

func TestMemberThatComesBackIsReadyWithTheMaps(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		assert.Must(t, nodes[0].Leave(t.Context()))
		fill(t, nodes[1].Map("m"), 500, 2000)
		time.Sleep(time.Minute)
		joined := make(chan error)
		go func() { joined <- nodes[0].Join(t.Context(), parttest.Addr(1)) }()
		assert.Equal(t, "entries", entriesWhenReady(t, nodes[0]), 500)
		assert.Must(t, <-joined)
	})
}

func entriesWhenReady(t *testing.T, n *selkie.Node) int {
	t.Helper()
	for began := time.Now(); n.Ready() != nil; time.Sleep(time.Millisecond / 4) {
		if time.Since(began) > 5*time.Second {
			t.Fatal(n.Ready())
		}
	}
	return n.Stats().MapEntries
}

// The agent calls Leave in this way.
func TestLeaveTimeoutIsEnoughBesideASilentMember(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		cutWhere(network, func(from, to netip.AddrPort) bool {
			return from.String() == parttest.Addr(2) || to.String() == parttest.Addr(2)
		})
		set(t, nodes[0].Map("m"), "k", "v")
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second+time.Second/4)
		defer cancel()
		assert.Must(t, nodes[0].Leave(ctx))
		wantEntries(t, nodes[1], "m", "k=v")
		assert.Equal(t, "members that have left", nodetest.Count(nodes[1], selkie.Left), 1)
	}, func(c *selkie.Config) { c.Protocol.LeaveTimeout = 2 * time.Second })
}

func TestNewMembersDoNotMakeEachOtherReadyWhileASeedMayAnswer(t *testing.T) {
	t.Parallel()
	for _, outage := range []time.Duration{5 * time.Millisecond, 3 * time.Second} {
		nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			set(t, nodes[0].Map("m"), "k", "v")
			end := time.Now().Add(outage)
			cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() == parttest.Addr(0) && time.Now().Before(end) })
			all := nodetest.Seeds(parttest.Addr(0), parttest.Addr(1), parttest.Addr(2))
			fresh := []*selkie.Node{nodetest.Start(t, network, parttest.Addr(1), all), nodetest.Start(t, network, parttest.Addr(2), all)}
			for fresh[0].Ready() != nil && fresh[1].Ready() != nil {
				time.Sleep(time.Millisecond)
			}
			assert.Equal(t, "one that is ready has entries", slices.ContainsFunc(fresh, hasEntries(1)), true)
		})
	}
}

func TestNewClusterIsReadySoonIfItsOtherSeedsDoNotRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network, all := mem.NewNetwork(), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1), parttest.Addr(2))
		network.Latency = time.Millisecond
		fresh := []*selkie.Node{nodetest.Start(t, network, parttest.Addr(1), all), nodetest.Start(t, network, parttest.Addr(2), all)}
		assert.AtMost(t, "until both are ready", timeUntil(fresh, 0, isReady), 2*time.Second) // the copy may wait for the first probe
	})
}

func TestJoinerThatIsCutOffBeforeItHasTheMapsIsNotReady(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		set(t, nodes[0].Map("m"), "k", "v")
		time.Sleep(5 * time.Second)
		network.Change(func(n *mem.Network) { n.Latency = 20 * time.Millisecond })
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)))
		for nodetest.Count(n, selkie.Alive) < 2 {
			time.Sleep(time.Millisecond)
		}
		cutWhere(network, func(from, to netip.AddrPort) bool {
			return from.String() == parttest.Addr(3) || to.String() == parttest.Addr(3)
		})
		set(t, n.Map("m"), "own", "v")
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		assert.WantError(t, "Sync", n.Sync(ctx), selkie.ErrUnconfirmed)
		assert.Equal(t, "ready", n.Ready() == nil, false)
		cutWhere(network, nil)
		nodetest.Settle(t, []*selkie.Node{n}, func(n *selkie.Node) bool { return n.Ready() == nil })
		assert.Equal(t, "entries", n.Stats().MapEntries, 2)
	})
}

// The joiner waits two round trips for a stream before it tries datagrams.
func TestMapsAreCopiedWithoutStreamsHoweverLongARoundTripMayBe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network, slow := mem.NewNetwork(), func(c *selkie.Config) { c.Protocol = swim.Config{Period: 2 * time.Minute} }
		network.CutStream = everyPath
		fill(t, nodetest.Start(t, network, parttest.Addr(0), slow).Map("m"), 10, 1000)
		time.Sleep(10 * time.Minute)
		n := nodetest.Start(t, network, parttest.Addr(1), slow, nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(10 * time.Minute)
		assert.Must(t, n.Ready())
		assert.Equal(t, "entries", n.Stats().MapEntries, 10)
	})
}

func TestCloseEndsAWaitForTheClusterWithItsReason(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]func(*selkie.Node, context.Context) error{"Sync": (*selkie.Node).Sync, "Leave": (*selkie.Node).Leave} {
		t.Run(name, func(t *testing.T) {
			nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
				set(t, n.Map("m"), "k", "v")
				time.AfterFunc(100*time.Millisecond, func() { n.Close() })
				err := wait(n, t.Context())
				assert.WantError(t, name, err, selkie.ErrClosed)
				assert.WantError(t, name, err, selkie.ErrUnconfirmed)
				if !strings.Contains(fmt.Sprint(err), "no seed has answered") {
					t.Errorf("the error lacks the reason: %v", err)
				}
			}, sources(silent))
		})
	}
}

func TestErrClosedAsTheCauseOfAContextIsNotTakenForOurOwn(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]func(*selkie.Node, context.Context) error{"Sync": (*selkie.Node).Sync, "WaitReady": (*selkie.Node).WaitReady} {
		t.Run(name, func(t *testing.T) {
			nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
				set(t, n.Map("m"), "k", "v")
				ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, fmt.Errorf("another node: %w", selkie.ErrClosed))
				defer cancel()
				if err := wait(n, ctx); !strings.Contains(fmt.Sprint(err), "no seed has answered") {
					t.Errorf("the error lacks the reason: %v", err)
				}
			}, sources(silent))
		})
	}
}

func TestSyncTakesOneRoundTripOnALongPath(t *testing.T) {
	t.Parallel()
	const roundTrip = 300 * time.Millisecond
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		fill(t, nodes[0].Map("load"), 500, 10)
		keepWriting(t, nodes[0], 50*time.Millisecond)
		network.Change(func(n *mem.Network) { n.Latency = roundTrip / 2 })
		for i := range 8 {
			time.Sleep(time.Second)
			set(t, nodes[2].Map([]string{"plain", "m"}[i%2]), "k", fmt.Sprint(i))
			began := time.Now()
			assert.Must(t, nodes[2].Sync(t.Context()))
			if i >= 2 { // at first the members are asked what they can do
				assert.AtMost(t, "Sync", time.Since(began), roundTrip*5/4)
			}
		}
	}, mergingWords)
}
