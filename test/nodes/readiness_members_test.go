package nodes

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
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
	"github.com/selkie-go/selkie/transport/mem"
)

func TestReadyNodeKnowsTheOwners(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, c := range map[string]struct{ members, padding, rate int }{
		"tags arrive a little after the maps":     {5, 2000, 128 << 10},
		"tags take longer than a member is held":  {5, 30_000, 32 << 10},
		"tags take longer than the node waits":    {12, 60_000, 32 << 10},
		"the list of members takes several pages": {130, 10, 1 << 30},
	} {
		t.Run(name, func(t *testing.T) {
			if c.members > 100 {
				long.Only(t)
			}
			nodetest.OnSimulatedLAN(t, c.members, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				set(t, nodes[0].Map("m"), "k", "v")
				// The members have joined at once, so the seed's link may have to carry the tags of
				// every pair.
				pairs := c.members * (c.members - 1) / 2
				time.Sleep(time.Duration(pairs*c.padding/c.rate) * time.Second)
				nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return numNamed(n) == c.members })
				n := nodetest.Start(t, network, parttest.Addr(c.members), nodetest.Seeds(parttest.Addr(0)))
				nodetest.WantInformed(t, n, nodes)
				assert.Equal(t, "owners", len(n.Owners("job", c.members+1)), c.members+1)
			}, nodetest.WithPadding(c.padding), nodetest.WithUpload(c.rate))
		})
	}
}

// The node has asked nobody for a list. It knows only the member that has found it.
func TestNodeThatAMemberFindsIsNotReadyBeforeItKnowsTheOthers(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 40, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		for i := range 5 {
			n := nodetest.Start(t, network, parttest.Addr(40+i), sources(silent))
			time.Sleep(time.Duration(i) * 170 * time.Millisecond)
			assert.Must(t, nodes[7].SetSeeds([]string{parttest.Addr(40 + i)}))
			nodetest.WantInformed(t, n, nodes)
			time.Sleep(10 * time.Second)
		}
	}, nodetest.WithPadding(10))
}

func TestNodeDoesNotRelyOnTheListOfASeedThatIsJoiningItself(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 40, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		for i := range 5 {
			at := 40 + 2*i
			cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() == parttest.Addr(0) })
			nodetest.Start(t, network, parttest.Addr(at), nodetest.Seeds(parttest.Addr(0)))
			n := nodetest.Start(t, network, parttest.Addr(at+1), nodetest.Seeds(parttest.Addr(at)))
			time.Sleep(300*time.Millisecond + time.Duration(i)*130*time.Millisecond)
			cutWhere(network, nil)
			nodetest.WantInformed(t, n, nodes)
			time.Sleep(10 * time.Second)
		}
	}, nodetest.WithPadding(10))
}

// The node copies the maps of a member that is not its seed, and then introduces itself there. The
// answer counts against that member's rate limit, so a request for the list must not come too soon.
func TestIntroductionDoesNotCostTheFirstRequestForTheList(t *testing.T) {
	t.Parallel()
	for name, period := range map[string]time.Duration{
		"the period of the cluster": time.Second,
		"a much longer period":      30 * time.Second,
	} {
		t.Run(name, func(t *testing.T) {
			withPeriod := func(c *selkie.Config) {
				c.Protocol = swim.Config{Period: period, RoundTrip: 500 * time.Millisecond}
			}
			for i := range 10 {
				nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
					time.Sleep(time.Duration(i) * 37 * time.Millisecond)
					seed := startSeedWithoutMaps(t, network, parttest.Addr(3), parttest.Addr(4))
					began := time.Now()
					n := nodetest.Start(t, network, parttest.Addr(4), seed, withPeriod)
					nodetest.WantInformed(t, n, nodes)
					assert.AtMost(t, "the wait", time.Since(began), time.Second)
				}, nodetest.WithPadding(10))
			}
		})
	}
}

// startSeedWithoutMaps starts a node that reads the member list, and then reaches only the joiner.
// It returns the option that makes it a seed.
func startSeedWithoutMaps(t *testing.T, network *mem.Network, seed, joiner string) func(*selkie.Config) {
	t.Helper()
	nodetest.Start(t, network, seed, nodetest.Seeds(parttest.Addr(0)))
	time.Sleep(2500 * time.Microsecond) // The list takes one round trip, and the maps take three.
	cutWhere(network, func(from, to netip.AddrPort) bool {
		return from.String() == seed && to.String() != joiner
	})
	return nodetest.Seeds(seed)
}

func TestReadyNodeKnowsTheMembersInSpiteOfLoss(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 30, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		draw := rand.New(rand.NewPCG(1, 2))
		for i := range 15 {
			joiner := parttest.Addr(30 + i)
			network.Change(func(n *mem.Network) {
				n.Lost = func(from, to netip.AddrPort) bool {
					return (from.String() == joiner || to.String() == joiner) && draw.IntN(4) == 0
				}
			})
			nodetest.WantInformed(t, nodetest.Start(t, network, joiner, nodetest.Seeds(parttest.Addr(0))), nodes)
		}
	}, nodetest.WithPadding(10))
}

func TestNodeThatCallsJoinIsReadyWithTheMembers(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 5, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return numNamed(n) == 5 })
		n := nodetest.Start(t, network, parttest.Addr(5))
		synctest.Wait()
		assert.Must(t, n.Ready())
		assert.Must(t, n.Join(t.Context(), parttest.Addr(0))) // it returns before all tags have arrived
		nodetest.WantInformed(t, n, nodes)
	}, nodetest.WithPadding(60_000), nodetest.WithUpload(32<<10))
}

func TestNodeWithoutIncomingDatagramsLearnsTheTags(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		network.Change(func(n *mem.Network) { n.Lost = nodetest.Into(parttest.Addr(3)) })
		nodetest.WantInformed(t, nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0))), nodes)
	}, nodetest.WithPadding(10))
}

func TestNodeBecomesReadyWithoutTagsThatCannotArrive(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, _ []*selkie.Node) {
		network.Change(func(n *mem.Network) { n.CutStream = everyPath })
		began := time.Now()
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(readyTimeout / 2)
		if err := n.Ready(); err == nil || !strings.Contains(err.Error(), "name and tags") {
			t.Errorf("while the tags may still arrive: %v", err)
		}
		assert.Must(t, n.WaitReady(t.Context()))
		assert.AtMost(t, "the wait", time.Since(began), readyTimeout+3*time.Second)
		nodetest.WantStates(t, n, selkie.Alive, 4)
	}, nodetest.WithPadding(5000))
}

func TestLaterMembersDoNotDelayReadiness(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)))
		nodetest.WantInformed(t, n, nodes)
		network.Change(func(n *mem.Network) { n.CutStream = everyPath })
		nodetest.Start(t, network, parttest.Addr(4), nodetest.Seeds(parttest.Addr(0)), nodetest.WithPadding(5000))
		for range 100 {
			time.Sleep(50 * time.Millisecond)
			assert.Must(t, n.Ready())
		}
	}, nodetest.WithPadding(10))
}

// Programs call Join, and then serve. The list that the seed sends must count even if the node has
// only just concluded that it is alone.
func TestNodeIsReadyWhenJoinReturns(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 5, 130} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			if size > 100 {
				long.Only(t)
			}
			nodetest.OnLAN(t, size, func(t *testing.T, network *mem.Network, _ []*selkie.Node) {
				for i := range 20 {
					n := nodetest.Start(t, network, parttest.Addr(size+i), nodetest.WithPadding(10))
					join(t, n, parttest.Addr(0))
					if err := n.Ready(); err != nil {
						t.Errorf("after the start: %v", err)
					}
					assert.Must(t, n.Leave(t.Context()))
					join(t, n, parttest.Addr(0))
					if err := n.Ready(); err != nil {
						t.Errorf("after a leave: %v", err)
					}
				}
			}, nodetest.WithPadding(10))
		})
	}
}

// Lost answers count against the seed's rate limit, the tags may be copied before the list has
// arrived, and a seed that does not answer pings is asked for a random sample of its list.
func TestNodeWithoutIncomingDatagramsIsReadySoon(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 5, 130} {
		for _, latency := range []time.Duration{time.Millisecond, 40 * time.Millisecond} {
			t.Run(fmt.Sprint(size, " members, ", latency), func(t *testing.T) {
				if size > 100 {
					long.Only(t)
				}
				nodetest.OnLAN(t, size, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
					nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return numNamed(n) == size })
					network.Change(func(n *mem.Network) { n.Lost, n.Latency = nodetest.Into(parttest.Addr(size)), latency })
					began := time.Now()
					n := nodetest.Start(t, network, parttest.Addr(size), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
					nodetest.WantInformed(t, n, nodes)
					assert.AtMost(t, "the wait", time.Since(began), readyTimeout-time.Second)
				}, nodetest.WithPadding(10))
			})
		}
	}
}

func TestNodeWithoutIncomingDatagramsLearnsChangedTags(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		network.Change(func(n *mem.Network) { n.Lost = nodetest.Into(parttest.Addr(3)) })
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)))
		nodetest.WantInformed(t, n, nodes)
		assert.Must(t, nodes[2].SetTag("role", "new"))
		time.Sleep(15 * time.Second)
		role, _ := nodetest.WantState(t, n, parttest.Addr(2), selkie.Alive).Tag("role")
		assert.Equal(t, "role", role, "new")
	}, nodetest.WithPadding(10))
}
