package nodes

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// These tests cut the links between some members, and leave a path through one other member.

// A linkCut reports whether the link between two members is cut.
type linkCut func(a, b int) bool

// oneBridge separates the even members from the odd ones, except that member 0 reaches everybody.
func oneBridge(a, b int) bool { return min(a, b) > 0 && a%2 != b%2 }

// twoOfThreeZones separates zone 0 from zone 1. Member i is in zone i % 3.
func twoOfThreeZones(a, b int) bool { return a%3+b%3 == 1 }

// oneLinkLeft lets member 0 reach only member 1.
func oneLinkLeft(a, b int) bool { return min(a, b) == 0 && max(a, b) > 1 }

// noLinkLeft lets member 0 reach nobody.
func noLinkLeft(a, b int) bool { return min(a, b) == 0 }

// A cutCluster is a cluster whose links a test can cut. Its members are in a random order, so that
// the seed has no fixed role.
type cutCluster struct {
	network *simnet.Network
	nodes   []*selkie.Node
}

// withCutCluster runs a test with members that have all probed each other.
func withCutCluster(t *testing.T, size int, test func(*testing.T, cutCluster), configure ...func(*selkie.Config)) {
	nodetest.OnSimulatedLAN(t, size, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		rand.Shuffle(size, func(i, k int) { nodes[i], nodes[k] = nodes[k], nodes[i] })
		time.Sleep(time.Duration(2*size) * time.Second)
		test(t, cutCluster{network, nodes})
	}, configure...)
}

// cut replaces the cuts of the network.
func (c cutCluster) cut(cuts ...linkCut) {
	numbers := make(map[netip.AddrPort]int)
	for i, n := range c.nodes {
		numbers[n.Self().Addr()] = i
	}
	nodetest.Cut(c.network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
		return slices.ContainsFunc(cuts, func(isCut linkCut) bool { return isCut(numbers[from], numbers[to]) })
	})
}

func (c cutCluster) bytesDuring(d time.Duration) int {
	before := c.network.Sent()
	time.Sleep(d)
	return c.network.Sent().Since(before).Bytes()
}

// countEvents counts the events of a kind that some nodes have about some others, from now on.
func countEvents(t *testing.T, kind selkie.EventKind, at, about []*selkie.Node) (count func() int) {
	var sum atomic.Int64
	for _, n := range at {
		go func() {
			for e := range n.Watch(t.Context()) {
				isSubject := func(other *selkie.Node) bool { return other.Self().Addr() == e.Member.Addr() }
				if e.Kind == kind && slices.ContainsFunc(about, isSubject) {
					sum.Add(1)
				}
			}
		}()
	}
	return func() int { return int(sum.Load()) }
}

// awaitActive returns how long it takes until each node counts as many active members as there are
// nodes, in whole seconds.
func awaitActive(t *testing.T, nodes []*selkie.Node) time.Duration {
	t.Helper()
	began := time.Now()
	nodetest.Settle(t, nodes, func(n *selkie.Node) bool {
		return nodetest.Count(n, selkie.Alive)+nodetest.Count(n, selkie.Suspect) == len(nodes)
	})
	return time.Since(began)
}

// medianOfClusters measures something in five clusters, so that no unlucky one decides a test.
func medianOfClusters[T int | time.Duration](t *testing.T, size int, measure func(*testing.T, cutCluster) T) T {
	results := make([]T, 5)
	for i := range results {
		withCutCluster(t, size, func(t *testing.T, c cutCluster) { results[i] = measure(t, c) })
	}
	slices.Sort(results)
	t.Log("the results are", results)
	return results[len(results)/2]
}

// Rules 3.14 and 4.17.
func TestCutThatOneMemberBridgesCausesNoVerdict(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, isCut := range map[string]linkCut{"between halves": oneBridge, "around a member": oneLinkLeft} {
		t.Run(name, func(t *testing.T) {
			verdicts := medianOfClusters(t, 16, func(t *testing.T, c cutCluster) int {
				count := countEvents(t, selkie.EventDown, c.nodes, c.nodes)
				c.cut(isCut)
				time.Sleep(90 * time.Second)
				return count()
			})
			assert.Equal(t, "verdicts", verdicts, 0)
		})
	}
}

// Rule 3.14.
func TestCutBetweenZonesBecomesCalm(t *testing.T) {
	t.Parallel()
	long.Only(t)
	withCutCluster(t, 9, func(t *testing.T, c cutCluster) {
		idle := c.bytesDuring(time.Minute)
		c.cut(twoOfThreeZones)
		time.Sleep(time.Minute)
		suspicions := countEvents(t, selkie.EventSuspect, c.nodes, c.nodes)
		sent := c.bytesDuring(time.Minute)
		t.Logf("%d suspicions, and %d %% of the idle traffic", suspicions(), 100*sent/idle)
		assert.AtMost(t, "bytes in the second minute", sent, 5*idle)
		assert.AtMost(t, "suspicions in the second minute", suspicions(), 3*len(c.nodes))
	})
}

// Rules 4.9 and 4.17.
func TestMemberThatReturnsDuringACutListsEverybody(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, isCut := range map[string]linkCut{"between zones": twoOfThreeZones, "around the member": oneLinkLeft} {
		t.Run(name, func(t *testing.T) {
			withCutCluster(t, 10, func(t *testing.T, c cutCluster) {
				c.cut(isCut, noLinkLeft)
				time.Sleep(50 * time.Second)
				c.cut(isCut)
				time.Sleep(30 * time.Second)
				t.Log("the lists are complete after a further", awaitActive(t, c.nodes))
			})
		})
	}
}

func TestDeadMachineIsFoundDuringACutBetweenZones(t *testing.T) {
	t.Parallel()
	long.Only(t)
	took := medianOfClusters(t, 10, func(t *testing.T, c cutCluster) time.Duration {
		c.cut(twoOfThreeZones)
		time.Sleep(20 * time.Second)
		c.network.Host(c.nodes[0].Self().Addr()).PowerOff()
		return awaitActive(t, c.nodes[1:])
	})
	assert.AtMost(t, "the time until all know", took, 9*time.Second)
}

func TestFirstBroadcastAndWriteSoonCrossOneBridge(t *testing.T) {
	t.Parallel()
	long.Only(t)
	took := medianOfClusters(t, 10, func(t *testing.T, c cutCluster) time.Duration {
		sender := c.nodes[1]
		assert.Must(t, sender.Map("m").Set("before", nil)) // The sender learns everybody's features.
		time.Sleep(time.Second)
		c.cut(oneBridge)
		time.Sleep(30 * time.Second)
		began := time.Now()
		assert.Must(t, sender.Broadcast([]byte("news")))
		assert.Must(t, sender.Map("m").Set("during", nil))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, n := range c.nodes[2:] {
			for range n.Receive(ctx) {
				break
			}
			for n.Stats().MapEntries < 2 && ctx.Err() == nil {
				time.Sleep(100 * time.Millisecond)
			}
		}
		return time.Since(began)
	})
	assert.AtMost(t, "the time until all have both", took, 3*time.Second)
}

func TestMemberWithOneLinkDoesNotBlameLatency(t *testing.T) {
	t.Parallel()
	long.Only(t)
	withCutCluster(t, 10, func(t *testing.T, c cutCluster) {
		c.cut(oneLinkLeft)
		time.Sleep(2 * time.Minute)
		assert.Equal(t, "the problem", nodetest.ProblemOf(c.nodes[0], selkie.ProblemLatency), "")
	})
}

func TestPartitionHealsWithoutVerdictsWithinASide(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for apart, lasts := range map[int]time.Duration{3: 12 * time.Second, 5: time.Minute} {
		t.Run(fmt.Sprint(apart, " of 10 for ", lasts), func(t *testing.T) {
			took := medianOfClusters(t, 10, func(t *testing.T, c cutCluster) time.Duration {
				left, right := c.nodes[:apart], c.nodes[apart:]
				withinLeft := countEvents(t, selkie.EventDown, left, left)
				withinRight := countEvents(t, selkie.EventDown, right, right)
				across := countEvents(t, selkie.EventDown, right, left)
				c.cut(func(a, b int) bool { return (a < apart) != (b < apart) })
				time.Sleep(lasts)
				c.cut()
				healed := time.Now()
				nodetest.Settle(t, c.nodes, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == len(c.nodes) })
				assert.Equal(t, "there was something to heal", across() > 0, true)
				assert.Equal(t, "verdicts within a side", withinLeft()+withinRight(), 0)
				return time.Since(healed)
			})
			assert.AtMost(t, "the time until all are alive", took, 45*time.Second)
		})
	}
}
