package selkie

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// withPadding gives a member a name, and a tag of some size.
func withPadding(size int) func(*Config) {
	return func(c *Config) { c.Name, c.Tags = "old", map[string]string{"padding": strings.Repeat("x", size)} }
}

// wantInformed waits until a node is ready, and checks that it lists some members with their tags at that moment.
func wantInformed(t *testing.T, n *Node, members []*Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	assert.Must(t, n.WaitReady(ctx))
	unknown := 0
	for _, other := range members {
		if m, _ := n.Member(other.Self().Addr()); m.Name() == "" {
			unknown++
		}
	}
	if unknown > 0 {
		t.Errorf("%v is ready, and lacks %d of %d members or their tags", n.Self(), unknown, len(members))
	}
}

func TestReadyNodeKnowsTheOwners(t *testing.T) {
	for name, c := range map[string]struct{ members, padding, rate int }{
		"tags arrive a little after the maps":     {5, 2000, 128 << 10},
		"tags take longer than a member is held":  {5, 30_000, 32 << 10},
		"tags take longer than the node waits":    {12, 60_000, 32 << 10},
		"the list of members takes several pages": {130, 10, 1 << 30},
	} {
		t.Run(name, func(t *testing.T) {
			onLAN(t, c.members, func(t *testing.T, network *mem.Network, nodes []*Node) {
				set(t, nodes[0].Map("m"), "k", "v")
				settle(nodes, func(n *Node) bool { return numNamed(n) == c.members })
				n := start(t, network, parttest.Addr(c.members), seeds(parttest.Addr(0)))
				wantInformed(t, n, nodes)
				assert.Equal(t, "owners", len(n.Owners("job", c.members+1)), c.members+1)
			}, withPadding(c.padding), upload(c.rate))
		})
	}
}

// The node has asked nobody for a list. It knows only the member that has found it.
func TestNodeThatAMemberFindsIsNotReadyBeforeItKnowsTheOthers(t *testing.T) {
	onLAN(t, 40, func(t *testing.T, network *mem.Network, nodes []*Node) {
		for i := range 5 {
			n := start(t, network, parttest.Addr(40+i), sources(silent))
			time.Sleep(time.Duration(i) * 170 * time.Millisecond)
			assert.Must(t, nodes[7].SetSeeds([]string{parttest.Addr(40 + i)}))
			wantInformed(t, n, nodes)
			time.Sleep(10 * time.Second)
		}
	}, withPadding(10))
}

func TestNodeDoesNotRelyOnTheListOfASeedThatIsJoiningItself(t *testing.T) {
	onLAN(t, 40, func(t *testing.T, network *mem.Network, nodes []*Node) {
		for i := range 5 {
			at := 40 + 2*i
			cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() == parttest.Addr(0) })
			start(t, network, parttest.Addr(at), seeds(parttest.Addr(0)))
			n := start(t, network, parttest.Addr(at+1), seeds(parttest.Addr(at)))
			time.Sleep(300*time.Millisecond + time.Duration(i)*130*time.Millisecond)
			cutWhere(network, nil)
			wantInformed(t, n, nodes)
			time.Sleep(10 * time.Second)
		}
	}, withPadding(10))
}

func TestReadyNodeKnowsTheMembersInSpiteOfLoss(t *testing.T) {
	onLAN(t, 30, func(t *testing.T, network *mem.Network, nodes []*Node) {
		draw := rand.New(rand.NewPCG(1, 2))
		for i := range 15 {
			joiner := parttest.Addr(30 + i)
			network.Change(func(n *mem.Network) {
				n.Lost = func(from, to netip.AddrPort) bool {
					return (from.String() == joiner || to.String() == joiner) && draw.IntN(4) == 0
				}
			})
			wantInformed(t, start(t, network, joiner, seeds(parttest.Addr(0))), nodes)
		}
	}, withPadding(10))
}

func TestNodeThatCallsJoinIsReadyWithTheMembers(t *testing.T) {
	onLAN(t, 5, func(t *testing.T, network *mem.Network, nodes []*Node) {
		settle(nodes, func(n *Node) bool { return numNamed(n) == 5 })
		n := start(t, network, parttest.Addr(5))
		synctest.Wait()
		assert.Must(t, n.Ready())
		assert.Must(t, n.Join(t.Context(), parttest.Addr(0))) // it returns before all tags have arrived
		wantInformed(t, n, nodes)
	}, withPadding(60_000), upload(32<<10))
}

func TestNodeWithoutIncomingDatagramsLearnsTheTags(t *testing.T) {
	onLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*Node) {
		network.Change(func(n *mem.Network) { n.Lost = into(parttest.Addr(3)) })
		wantInformed(t, start(t, network, parttest.Addr(3), seeds(parttest.Addr(0))), nodes)
	}, withPadding(10))
}

func TestNodeBecomesReadyWithoutTagsThatCannotArrive(t *testing.T) {
	onLAN(t, 3, func(t *testing.T, network *mem.Network, _ []*Node) {
		network.Change(func(n *mem.Network) { n.CutStream = everyPath })
		began := time.Now()
		n := start(t, network, parttest.Addr(3), seeds(parttest.Addr(0)))
		time.Sleep(readyTimeout / 2)
		if err := n.Ready(); err == nil || !strings.Contains(err.Error(), "name and tags") {
			t.Errorf("while the tags may still arrive: %v", err)
		}
		assert.Must(t, n.WaitReady(t.Context()))
		assert.AtMost(t, "the wait", time.Since(began), readyTimeout+3*time.Second)
		wantStates(t, n, Alive, 4)
	}, withPadding(5000))
}

func TestLaterMembersDoNotDelayReadiness(t *testing.T) {
	onLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*Node) {
		n := start(t, network, parttest.Addr(3), seeds(parttest.Addr(0)))
		wantInformed(t, n, nodes)
		network.Change(func(n *mem.Network) { n.CutStream = everyPath })
		start(t, network, parttest.Addr(4), seeds(parttest.Addr(0)), withPadding(5000))
		for range 100 {
			time.Sleep(50 * time.Millisecond)
			assert.Must(t, n.Ready())
		}
	}, withPadding(10))
}

// Programs call Join, and then serve. The list that the seed sends must count even if the node has only just
// concluded that it is alone.
func TestNodeIsReadyWhenJoinReturns(t *testing.T) {
	for _, size := range []int{1, 5, 130} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			onLAN(t, size, func(t *testing.T, network *mem.Network, _ []*Node) {
				for i := range 20 {
					n := start(t, network, parttest.Addr(size+i), withPadding(10))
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
			}, withPadding(10))
		})
	}
}
