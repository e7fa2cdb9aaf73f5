package nodes

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/internal/simnet"
)

func wantRemoved(t *testing.T, gone selkie.Member, nodes ...*selkie.Node) {
	t.Helper()
	for _, n := range nodes {
		nodetest.WantState(t, n, gone.Addr().String(), selkie.Left)
	}
}

func TestRemovalReachesMembersThatRunOrAreCutOff(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 6, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		gone, away := nodes[5].Self(), nodes[4]
		if nodes[0].Remove(gone.ID) == nil {
			t.Error("a living member was removed")
		}
		assert.Must(t, nodes[5].Close())
		time.Sleep(2 * time.Minute)
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(away.Self().Addr().String()))
		time.Sleep(20 * time.Second)
		events := nodetest.Record(t, nodes[1])
		assert.Must(t, nodes[0].Remove(gone.ID))
		time.Sleep(time.Second)
		wantRemoved(t, gone, nodes[:4]...)
		assert.Equal(t, "the events", events.Kinds(gone.Addr().String()), "updated")

		time.Sleep(time.Minute)
		nodetest.Cut(network, 0, nodetest.Around(""))
		for nodetest.Count(away, selkie.Alive) < 5 {
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		wantRemoved(t, gone, nodes[:5]...)
	})
}

func TestSidesThatHaveRemovedEachOtherMeetWithoutASeed(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		sideOf := func(at netip.AddrPort) int {
			return slices.IndexFunc(nodes, func(n *selkie.Node) bool { return n.Self().Addr() == at }) / 2
		}
		for _, n := range nodes {
			assert.Must(t, n.SetSeeds(nil))
		}
		nodetest.Cut(network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool { return sideOf(from) != sideOf(to) })
		time.Sleep(time.Minute)
		for i, n := range nodes {
			assert.Must(t, nodes[(i+2)%4].Remove(n.Self().ID))
		}
		time.Sleep(5 * time.Minute)
		nodetest.Cut(network, 0, nodetest.Around(""))
		time.Sleep(70 * time.Second)
		for _, n := range nodes {
			nodetest.WantStates(t, n, selkie.Alive, 4)
		}
	})
}

func TestRemovalEndsTheWaitForAnAgentThatLeftForARestart(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, _ *simnet.Network, nodes []*selkie.Node) {
		assert.Must(t, nodes[2].SetTag(servicetag.Restarting, time.Now().Format(time.RFC3339)))
		time.Sleep(time.Second)
		gone := nodes[2].Self()
		assert.Must(t, nodes[2].Leave(t.Context()))
		time.Sleep(time.Minute)
		assert.Must(t, nodes[0].Remove(gone.ID))
		time.Sleep(time.Second)
		for _, n := range nodes[:2] {
			_, isRestarting := nodetest.WantState(t, n, gone.Addr().String(), selkie.Left).Tag(servicetag.Restarting)
			assert.Equal(t, "it is still expected back", isRestarting, false)
		}
	})
}

func TestRemovalIsSavedAtOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		a := nodetest.Start(t, network, "10.0.0.1:1", func(c *selkie.Config) { c.DataDir = dir })
		b := nodetest.Start(t, network, "10.0.0.2:1", nodetest.Seeds("10.0.0.1:1"))
		time.Sleep(time.Minute)
		gone := b.Self()
		assert.Must(t, b.Close())
		for nodetest.Count(a, selkie.Down) == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		assert.Must(t, a.Remove(gone.ID))
		time.Sleep(10 * time.Millisecond)
		copied := filepath.Join(dir, "..", "copy")
		assert.Must(t, os.CopyFS(copied, os.DirFS(dir))) // This is what a crash would leave.
		assert.Must(t, a.Close())
		wantRemoved(t, gone, nodetest.Start(t, network, "10.0.0.1:1", func(c *selkie.Config) { c.DataDir = copied }))
	})
}

// A cloud soon gives the address of a removed machine to somebody else.
func TestAnotherClusterMayTakeTheAddressOfARemovedMember(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		gone := nodes[2].Self()
		assert.Must(t, nodes[2].Close())
		time.Sleep(time.Minute)
		assert.Must(t, nodes[0].Remove(gone.ID))
		stranger := nodetest.Start(t, network, gone.Addr().String())
		time.Sleep(5 * time.Minute)
		wantRemoved(t, gone, nodes[:2]...)
		nodetest.WantStates(t, stranger, selkie.Alive, 1)
	})
}

func loggingInto(text *strings.Builder) func(*selkie.Config) {
	return func(c *selkie.Config) { c.Log = slog.New(slog.NewTextHandler(text, nil)) }
}

func TestEachMemberLogsARemovalOnceWithTheName(t *testing.T) {
	t.Parallel()
	for name, tags := range map[string]map[string]string{
		"after a crash":               nil,
		"after an unfinished restart": {servicetag.Restarting: "2000-01-01T00:00:00Z"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				network, seeds := nodetest.NewSimulatedLAN(), nodetest.Seeds("10.0.0.1:1")
				var own, other strings.Builder
				remover := nodetest.Start(t, network, "10.0.0.1:1", loggingInto(&own))
				nodetest.Start(t, network, "10.0.0.2:1", seeds, loggingInto(&other))
				gone := nodetest.Start(t, network, "10.0.0.3:1", seeds, named("web-3"))
				assert.Must(t, gone.SetTags(tags))
				time.Sleep(time.Minute)
				id := gone.Self().ID
				assert.Must(t, gone.Close())
				time.Sleep(2 * time.Minute)

				assert.Must(t, remover.Remove(id))
				synctest.Sleep(3 * time.Minute)
				const removed = "msg=removed member=10.0.0.3:1 name=web-3"
				const left = `msg=left member=10.0.0.3:1 name=web-3 cause="it was removed`
				assert.Equal(t, "removals in the remover's log", strings.Count(own.String(), removed), 1)
				assert.Equal(t, "departures in the remover's log", strings.Count(own.String(), left), 1)
				assert.Equal(t, "departures in the other log", strings.Count(other.String(), left), 1)
			})
		})
	}
}
