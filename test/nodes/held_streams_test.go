package nodes

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
	tcp "github.com/selkie-go/selkie/transport/stream"
)

// Rule 11.3.
func TestKilledProcessIsDownAtOnceWithoutAGrace(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 6, func(t *testing.T, r *nodetest.Rack) {
		assert.Must(t, r.Nodes[5].Close())
		assert.AtMost(t, "until it is down", r.Until(5, []int{5}, nodetest.IsDownMember), 50*time.Millisecond)
	}, nodetest.WithoutGrace)
}

// Rule 11.5.
func TestHalfOfTheMembersAreKilledTogether(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 24, func(t *testing.T, r *nodetest.Rack) {
		var victims []int
		for i := 12; i < 24; i++ {
			victims = append(victims, i)
			assert.Must(t, r.Nodes[i].Close())
		}
		assert.AtMost(t, "until all are down", r.Until(12, victims, nodetest.IsDownMember), 2*time.Second)
	})
}

// Rules 11.4 and 11.8.
func TestQuickRestartIsNoDeath(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 6, func(t *testing.T, r *nodetest.Rack) {
		for round := range 12 {
			i := round % 3 // the first has no seed
			assert.Must(t, r.Nodes[i].Close())
			time.Sleep(time.Duration(round) * 45 * time.Millisecond)
			r.Start(i)
			time.Sleep(5 * time.Second)
			r.WantSeen(i, "restarted")
			r.Seen[i] = nodetest.Record(t, r.Nodes[i])
		}
	})
}

// Rule 11.8. Very rarely, a member has reported down and up instead of the restart in the last
// round. The cause is unknown, so the test needs a runtime that can replay a failure.
func TestOnlySeedRestartsTogetherWithAnotherMember(t *testing.T) {
	if os.Getenv(replay.SeedVariable) == "" {
		t.Skip("'.ci/sim orders' runs this test with seeds that can be replayed")
	}
	t.Parallel()
	nodetest.InRack(t, 6, func(t *testing.T, r *nodetest.Rack) {
		for round := range 25 {
			pair := []int{0, 1 + round%5}
			for _, i := range pair {
				assert.Must(t, r.Nodes[i].Close())
			}
			time.Sleep(time.Duration(round) * 20 * time.Millisecond)
			if round%2 == 1 {
				slices.Reverse(pair)
			}
			for _, i := range pair {
				r.Start(i)
				time.Sleep(5 * time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			for i, n := range r.Nodes {
				if about := pair[1-round%2]; !slices.Contains(pair, i) {
					assert.Equal(t, fmt.Sprintf("round %d: what %d has seen of %d", round, i, about), r.Seen[i].Kinds(parttest.Addr(about)), "restarted")
				}
				r.Seen[i] = nodetest.Record(t, n)
			}
		}
	})
}

// Rule 11.8.
func TestFirstMemberRestartsWithinAnyGrace(t *testing.T) {
	t.Parallel()
	for away, option := range map[time.Duration]func(*selkie.Config){
		300 * time.Millisecond:  func(*selkie.Config) {},
		500 * time.Millisecond:  func(c *selkie.Config) { c.Protocol = swim.WAN(8) },
		2700 * time.Millisecond: func(c *selkie.Config) { c.Protocol.RestartGrace = 3 * time.Second },
	} {
		nodetest.InRack(t, 8, func(t *testing.T, r *nodetest.Rack) {
			for _, n := range r.Nodes[2:] { // only one other has it as a seed
				assert.Must(t, n.SetSeeds([]string{parttest.Addr(1)}))
			}
			time.Sleep(time.Minute)
			assert.Must(t, r.Nodes[0].Close())
			time.Sleep(away)
			r.Start(0)
			time.Sleep(10 * time.Second)
			assert.Equal(t, fmt.Sprint("after ", away), r.Seen[1].Kinds(parttest.Addr(0)), "restarted")
		}, option)
	}
}

// Rule 11.1.
func TestLeaveIsNoDeathEvenWithoutAGrace(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 6, func(t *testing.T, r *nodetest.Rack) {
		for round := range 10 {
			i := 1 + round%5
			assert.Must(t, r.Nodes[i].Leave(t.Context()))
			assert.Must(t, r.Nodes[i].Close())
			time.Sleep(time.Second)
			r.Start(i)
			time.Sleep(time.Duration(round+1) * 300 * time.Millisecond)
			r.WantSeen(i, "left up")
			r.Seen[i] = nodetest.Record(t, r.Nodes[i])
		}
	}, nodetest.WithoutGrace)
}

// Rule 3.7.
func TestFirewallThatRejectsForAWhileKillsNobody(t *testing.T) {
	t.Parallel()
	byICMP := fmt.Errorf("%w: %w", tcp.ErrRejected, syscall.ECONNREFUSED)
	for _, err := range []error{byICMP, syscall.ECONNREFUSED} {
		overBothTransports(t, 4, func(t *testing.T, r *nodetest.Rack) {
			r.Reject(3, err, 4*time.Second)
			time.Sleep(10 * time.Second)
			for i := range r.Nodes {
				r.WantSeen(i, "")
			}
			assert.Must(t, r.Nodes[3].Close())
			assert.AtMost(t, "until a real kill is known", r.Until(3, []int{3}, nodetest.IsDownMember), time.Second)
		})
	}
}

// Rule 11.2. A system resets the streams that a killed process has left with unread data.
func TestKilledProcessWhoseStreamsAreAllResetIsFoundAsADeadMachine(t *testing.T) {
	t.Parallel()
	overBothTransports(t, 4, func(t *testing.T, r *nodetest.Rack) {
		r.Network.ResetConnections()
		assert.Must(t, r.Nodes[3].Close())
		assert.AtMost(t, "until it is down", r.Until(3, []int{3}, nodetest.IsDownMember), 7*time.Second)
	})
}

// overBothTransports runs a test in a rack with UDP and TCP, and in one with only TLS.
func overBothTransports(t *testing.T, size int, test func(*testing.T, *nodetest.Rack)) {
	t.Helper()
	nodetest.InRack(t, size, test)
	nodetest.InRack(t, size, test, withOnlyTLS(t))
}

func TestTCPThatIsClosedOnAnIdleClusterIsAProblem(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 4, func(t *testing.T, r *nodetest.Rack) {
		nodetest.Cut(r.Network, simnet.TCP, nodetest.Into(parttest.Addr(3)))
		r.Network.ResetConnections()
		stayWell(t, 2*noticeTime, r.Nodes[:3]...)
		wantPaths(t, r.Nodes[3], "streams: *incoming TCP")
	})
}
