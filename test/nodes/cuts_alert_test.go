package nodes

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// looksCut applies the condition of the supplied alert SelkiePartialPartition to a node's counters.
func looksCut(n *selkie.Node) bool {
	s := n.Stats()
	share := relayedPercent(s)
	hasTCP := s.StreamProbes > 0 || s.Connections > 0
	return share > 30 || (share > 4 && hasTCP && s.Protocol.ProbesRelayed > 2*s.StreamAcks)
}

func relayedPercent(s selkie.Stats) float64 {
	return 100 * float64(s.Protocol.ProbesRelayed) / float64(s.Protocol.Probes)
}

// alertFires waits, and reports whether some member then meets the condition of the alert.
func (c cutCluster) alertFires(t *testing.T, after time.Duration) bool {
	time.Sleep(after)
	var most float64
	for _, n := range c.nodes {
		most = max(most, relayedPercent(n.Stats()))
	}
	t.Logf("up to %.1f %% of a member's probes were relayed", most)
	return slices.ContainsFunc(c.nodes, looksCut)
}

func withUDPAndTCP(*selkie.Config) {}

func withOnlyUDP(c *selkie.Config) { c.Transport = struct{ selkie.Transport }{c.Transport} }

func withOnlyTLS(t *testing.T) func(*selkie.Config) {
	ca := sync.OnceValue(func() *certtest.Cert { return certtest.NewCA("ca") }) // It must be made in virtual time.
	return func(c *selkie.Config) { nodetest.OverTLS(t, ca().Issue(certtest.Member()), ca())(c) }
}

func TestRelayedProbesShowACutThatCausesNoProblem(t *testing.T) {
	t.Parallel()
	long.Only(t)
	oneBrokenLink := func(a, b int) bool { return a+b == 1 }
	for name, test := range map[string]struct {
		isCut     linkCut
		transport func(*selkie.Config)
	}{
		"zones":                    {twoOfThreeZones, withUDPAndTCP},
		"one bridge":               {oneBridge, withUDPAndTCP},
		"one link left":            {oneLinkLeft, withUDPAndTCP},
		"one broken link":          {oneBrokenLink, withUDPAndTCP},
		"zones over TLS":           {twoOfThreeZones, withOnlyTLS(t)},
		"one broken link over TLS": {oneBrokenLink, withOnlyTLS(t)},
		"one link left over UDP":   {oneLinkLeft, withOnlyUDP},
	} {
		t.Run(name, func(t *testing.T) {
			withCutCluster(t, 10, func(t *testing.T, c cutCluster) {
				c.cut(test.isCut)
				assert.Equal(t, "the alert fires", c.alertFires(t, 4*time.Minute), true)
				for _, n := range c.nodes {
					assert.Equal(t, "the problems", n.Problems(), nil)
				}
			}, test.transport)
		})
	}
}

func TestRelayedProbesDoNotMakeLossLookLikeACut(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, transport := range map[string]func(*selkie.Config){"both": withUDPAndTCP, "TLS": withOnlyTLS(t), "UDP": withOnlyUDP} {
		t.Run(name, func(t *testing.T) {
			withCutCluster(t, 10, func(t *testing.T, c cutCluster) {
				c.network.Change(func(c *simnet.Conditions) {
					c.DatagramLoss = 0.1
					c.SegmentLoss = 0.1
				})
				assert.Equal(t, "the alert fires", c.alertFires(t, 6*time.Minute), false)
			}, transport)
		})
	}
}
