package nodes

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
)

// These tests check that a member which knows its cluster has all members and their tags.

const bothProtocols = simnet.UDP | simnet.TCP

// joinThrough starts the member with a number, whose seed is another one.
func joinThrough(t *testing.T, network *simnet.Network, number, seed int, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	return nodetest.Start(t, network, parttest.Addr(number), append(configure, nodetest.Seeds(parttest.Addr(seed)))...)
}

// wantReadyWithin returns as soon as a member is ready.
func wantReadyWithin(t *testing.T, n *selkie.Node, most time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), most)
	defer cancel()
	assert.Must(t, n.WaitReady(ctx))
}

// wantTruthful fails if a member says that it knows its cluster, but lacks a member or its tags.
func wantTruthful(t *testing.T, n *selkie.Node, cluster []*selkie.Node) {
	t.Helper()
	if n.KnowsCluster() != nil {
		return
	}
	for _, other := range cluster {
		want := other.Self()
		got, _ := n.Member(want.Addr())
		if got.ID != want.ID || !maps.Equal(maps.Collect(got.Tags()), maps.Collect(want.Tags())) {
			t.Fatalf("the member knows its cluster, but has %v for %v", got, want)
		}
	}
}

// The member is cut off at each moment of its start, for longer than any timeout.
func TestMemberThatIsCutOffWhileItJoinsDeniesNoMember(t *testing.T) {
	t.Parallel()
	for step := range long.Pick(3, 24) {
		nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
			n := joinThrough(t, network, 4, 0)
			time.Sleep(time.Duration(step) * long.Pick(3*time.Millisecond, time.Millisecond/2))
			nodetest.Cut(network, bothProtocols, nodetest.Around(parttest.Addr(4)))
			for range 60 {
				wantTruthful(t, n, nodes)
				time.Sleep(time.Second)
			}
			network.Change(func(c *simnet.Conditions) { c.Cut = nil })
			time.Sleep(2 * time.Minute)
			assert.Must(t, n.KnowsCluster())
			wantTruthful(t, n, nodes)
		}, nodetest.WithPadding(2000))
	}
}

func TestMemberDoesNotRelyOnASeedThatIsJoiningItself(t *testing.T) {
	t.Parallel()
	for name, seedReturns := range map[string]bool{"the seed joins": true, "the seed is lost": false} {
		t.Run(name, func(t *testing.T) {
			nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				nodetest.Cut(network, bothProtocols, func(from, to netip.AddrPort) bool {
					return from.String() == parttest.Addr(4) && to.String() != parttest.Addr(5)
				})
				seed := joinThrough(t, network, 4, 0)
				n := joinThrough(t, network, 5, 4)
				time.Sleep(time.Second)
				nodetest.Cut(network, bothProtocols, nodetest.Around(parttest.Addr(5)))
				if seedReturns {
					wantReadyWithin(t, seed, 5*time.Second)
					network.Change(func(c *simnet.Conditions) { c.Cut = nil })
				}
				for range 600 {
					wantTruthful(t, n, nodes)
					time.Sleep(50 * time.Millisecond)
				}
				assert.Equal(t, "it knows its cluster", n.KnowsCluster() == nil, seedReturns)
			})
		})
	}
}

func TestLargeTagsReachANewMemberWithoutTCP(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		nodetest.Cut(network, simnet.TCP, nodetest.Around(parttest.Addr(4)))
		n := joinThrough(t, network, 4, 0)
		wantReadyWithin(t, n, 15*time.Second)
		wantTruthful(t, n, nodes)
	}, nodetest.WithPadding(3000))
}

func TestTagsThatNoMemberCanGetDelayAStartOnlyForAWhile(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		nodetest.Cut(network, simnet.TCP, nodetest.Around(parttest.Addr(3)))
		joinThrough(t, network, 3, 0, nodetest.WithPadding(3000))
		time.Sleep(20 * time.Second)
		n := joinThrough(t, network, 4, 0)
		wantReadyWithin(t, n, 12*time.Second)
		wantTruthful(t, n, nodes)
	})
}

func TestTagsThatTakeLongOnANarrowLinkAreCopiedOnce(t *testing.T) {
	t.Parallel()
	const size, padding = 4, 50_000
	nodetest.OnSimulatedLAN(t, size, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		seed := network.Host(nodes[0].Self().Addr())
		seed.Limit(kilobits(128))
		before := seed.Sent()
		n := joinThrough(t, network, size, 0)
		wantReadyWithin(t, n, time.Minute)
		wantTruthful(t, n, nodes)
		time.Sleep(30 * time.Second)
		assert.AtMost(t, "bytes", seed.Sent().Since(before).Payload, size*padding*11/10)
	}, nodetest.WithPadding(padding))
}

// A shufflingSocket delays each datagram by up to 5 ms.
type shufflingSocket struct {
	*simnet.Socket
	mu     sync.Mutex
	random *rand.Rand
}

func (s *shufflingSocket) WriteTo(b []byte, to netip.AddrPort) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	b = slices.Clone(b)
	time.AfterFunc(time.Duration(s.random.IntN(5000))*time.Microsecond, func() {
		_ = s.Socket.WriteTo(b, to) // The socket may have been closed.
	})
	return nil
}

func TestStartDoesNotWaitForAPeriodIfDatagramsAreReordered(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	slowAndShuffled := func(c *selkie.Config) {
		c.Protocol = swim.Config{Period: 30 * time.Second}
		socket, _ := c.Transport.(*simnet.Socket)
		c.Transport = &shufflingSocket{Socket: socket, random: rand.New(rand.NewPCG(random.Uint64(), 0))}
	}
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		nodes := []*selkie.Node{nodetest.Start(t, network, parttest.Addr(0), slowAndShuffled)}
		for i := 1; i <= 12; i++ {
			n := joinThrough(t, network, i, 0, slowAndShuffled)
			wantReadyWithin(t, n, 300*time.Millisecond)
			wantTruthful(t, n, nodes)
			nodes = append(nodes, n)
			time.Sleep(time.Second)
		}
	})
}

func TestSilentSeedsCostALoneMemberLittleMemory(t *testing.T) {
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var seeds []string
		for i := range 512 {
			seeds = append(seeds, fmt.Sprintf("10.9.%d.%d:7946", i/250, 1+i%250))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		nodetest.Start(t, nodetest.NewSimulatedLAN(), parttest.Addr(0), nodetest.Seeds(seeds...))
		time.Sleep(10 * time.Second)
		runtime.ReadMemStats(&after)
		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; allocated > 200 {
			t.Errorf("%d MiB were allocated in ten seconds", allocated)
		}
	})
}

// With -v, this prints the time.
func TestHundredsOfMembersThatStartAtOnceSoonKnowEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		began := time.Now()
		var nodes []*selkie.Node
		for i := range long.Pick(20, 200) {
			nodes = append(nodes, joinThrough(t, network, i, 0))
		}
		for _, n := range nodes {
			wantReadyWithin(t, n, time.Second)
		}
		t.Logf("all are ready after %v", time.Since(began))

		lacksMembers := func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) < len(nodes) }
		for slices.ContainsFunc(nodes, lacksMembers) && time.Since(began) < time.Minute {
			time.Sleep(10 * time.Millisecond)
		}
		t.Logf("all know each other after %v", time.Since(began))
		assert.AtMost(t, "the time until all know each other", time.Since(began), 2*time.Second)
	})
}
