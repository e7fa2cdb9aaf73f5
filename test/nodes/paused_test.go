package nodes

import (
	"context"
	"fmt"
	"strings"
	"sync"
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

func TestPauseIsAProblemBeyondTheLimitOfTheProfile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		protocol  swim.Config
		pause     time.Duration
		isProblem bool
	}{
		{swim.Local(), 2 * time.Second, false},
		{swim.Local(), 2500 * time.Millisecond, true},
		{swim.LAN(3), 2 * time.Second, false},
		{swim.LAN(3), 3500 * time.Millisecond, true},
		{swim.WAN(3), 10 * time.Second, false},
		{swim.WAN(3), 16 * time.Second, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), func(cfg *selkie.Config) { cfg.Protocol = c.protocol })
			time.Sleep(10 * time.Second)
			nodetest.Stall(n, c.pause)
			synctest.Wait()
			what := fmt.Sprintf("%v is a problem at a period of %v", c.pause, c.protocol.Period)
			assert.Equal(t, what, nodetest.ProblemOf(n, "paused") != "", c.isProblem)
			assert.Must(t, n.Ready())
			time.Sleep(incidentShown + time.Second)
			assert.Equal(t, "the problems later", n.Problems(), nil)
		})
	}
}

func TestCPUQuotaIsNoPause(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		for range 300 {
			nodetest.Stall(nodes[0], 95*time.Millisecond)
			time.Sleep(5 * time.Millisecond)
		}
		nodetest.WantCalm(t, nodes)
	})
}

func TestPauseDuringAWriteIsNotBlamedOnTheDisk(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(*testing.T, *mem.Network, *selkie.Node){
		"state": func(t *testing.T, network *mem.Network, _ *selkie.Node) {
			nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		},
		"maps": func(t *testing.T, _ *mem.Network, n *selkie.Node) {
			assert.Must(t, n.Map("m").Set("key", []byte("value")))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			disk, hang, results := hangingDisk()
			defer close(results)
			network := mem.NewNetwork()
			n := nodetest.StartOn(t, disk, network, 0, keeping(t.TempDir()))
			time.Sleep(30 * time.Second)
			hang()
			write(t, network, n)
			time.Sleep(time.Second)
			nodetest.Stall(n, 25*time.Second)
			time.Sleep(time.Second)
			assert.Equal(t, name+" after the pause", nodetest.ProblemOf(n, selkie.ProblemStorage), "")
			time.Sleep(20 * time.Second)
			assert.Equal(t, name+" on a disk that still hangs", strings.Contains(nodetest.ProblemOf(n, selkie.ProblemStorage), "does not answer"), true)
		})
	}
}

func TestExpiredRequestIsLostOnlyIfItsReaderWasSlow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		timeout, pause time.Duration
		lost           uint64
	}{
		"a slow reader":                  {time.Second, 0, 1},
		"a paused reader":                {time.Second, 3 * time.Second, 0},
		"a caller that has no time left": {time.Microsecond, 0, 0},
	} {
		nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
			caller, reader := nodes[0], nodes[1]
			nodetest.Receive(reader, func(m selkie.Message) {
				m.Respond(nil)
				time.Sleep(3 * time.Second)
			})
			_, err := caller.Request(t.Context(), reader.Self().ID, nil)
			assert.Must(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			go caller.Request(ctx, reader.Self().ID, nil)
			time.Sleep(100 * time.Millisecond)
			nodetest.Stall(reader, c.pause)
			time.Sleep(10 * time.Second)
			assert.Equal(t, "the losses with "+name, reader.Stats().MessagesLost, c.lost)
			assert.Equal(t, "the problem with "+name, nodetest.ProblemOf(reader, selkie.ProblemLost) != "", c.lost > 0)
		})
	}
}

// Half of the members share a host that swaps, so they stop again and again while their ports
// accept connections. The others must slow down, and not take them for a dead zone. Rule 3.10.
func TestHalfOfAClusterThatKeepsPausingDoesNotFlap(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const half, pauses, length = 3, 10, 6 * time.Second
	verdicts := medianOfClusters(t, 2*half, func(t *testing.T, c cutCluster) int {
		healthy, paused := c.nodes[:half], c.nodes[half:]
		aboutHealthy := countEvents(t, selkie.EventDown, c.nodes, healthy)
		aboutPaused := countEvents(t, selkie.EventDown, c.nodes, paused)
		var pausing sync.WaitGroup
		for _, n := range paused {
			pausing.Go(func() {
				for range pauses {
					c.network.Host(n.Self().Addr()).Pause(length)
					nodetest.Stall(n, length)
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		pausing.Wait()
		time.Sleep(10 * time.Second)
		assert.Equal(t, "verdicts about healthy members", aboutHealthy(), 0)
		return aboutPaused()
	})
	assert.AtMost(t, "verdicts about paused members", verdicts, pauses*half*half/8)
}
