package forgetting

import (
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
)

func forgetSoon(cfg *selkie.Config) { cfg.Protocol.ForgetAfter = forgetAfter }

// reject lets a firewall answer with an error on some paths.
func reject(network *simnet.Network, isBlocked nodetest.Rule, err error) {
	network.Change(func(c *simnet.Conditions) {
		c.Reject = func(from, to netip.AddrPort) error {
			if isBlocked(from, to) {
				return err
			}
			return nil
		}
	})
	network.ResetConnections()
}

func TestMemberStaysUnreadyForAsLongAsItsCutLasts(t *testing.T) {
	long.Only(t)
	at := parttest.Addr(3)
	cuts := map[string]func(*simnet.Network){
		"packets are dropped": func(n *simnet.Network) { nodetest.Cut(n, simnet.UDP|simnet.TCP, nodetest.Around(at)) },
		"a firewall resets":   func(n *simnet.Network) { reject(n, nodetest.Around(at), syscall.ECONNREFUSED) },
		"nothing is let in":   func(n *simnet.Network) { reject(n, nodetest.Into(at), syscall.EHOSTUNREACH) },
	}
	for name, cut := range cuts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				cut(network)
				for began := time.Now(); time.Since(began) < 4*forgetAfter; {
					time.Sleep(time.Minute)
					if nodes[3].Ready() == nil {
						t.Fatalf("the member is ready %v after the cut", time.Since(began))
					}
				}
				network.Change(func(c *simnet.Conditions) { *c = simnet.Conditions{Latency: c.Latency} })
				time.Sleep(2 * time.Minute)
				assert.Must(t, nodes[3].Ready())
			}, forgetSoon)
		})
	}
}

func TestOnlyTheLastRemovalEndsAnIsolation(t *testing.T) {
	endings := []struct {
		name    string
		act     func(*selkie.Node, selkie.ID) error
		isReady bool
	}{
		{"removal", (*selkie.Node).Remove, true},
		{"forget", (*selkie.Node).Forget, false},
		{"expiry", func(*selkie.Node, selkie.ID) error { return nil }, false},
	}
	for _, ending := range endings {
		t.Run(ending.name, func(t *testing.T) {
			t.Parallel()
			nodetest.OnSimulatedLAN(t, 5, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				survivor := nodes[0]
				for _, n := range nodes[1:] {
					network.Host(n.Self().Addr()).PowerOff()
					n.Close()
				}
				time.Sleep(3 * time.Minute)
				for _, n := range nodes[2:] {
					assert.Must(t, survivor.Remove(n.Self().ID))
				}
				time.Sleep(5 * time.Second)
				advice := nodetest.ProblemOf(survivor, selkie.ProblemIsolated)
				if !strings.Contains(advice, "selkie remove") || !strings.Contains(advice, "restart") {
					t.Fatalf("one member is still down, and the problem is %q", advice)
				}

				assert.Must(t, ending.act(survivor, nodes[1].Self().ID))
				assert.Equal(t, "ready at once", survivor.Ready() == nil, ending.isReady)
				time.Sleep(3 * forgetAfter)
				assert.Equal(t, "ready later", survivor.Ready() == nil, ending.isReady)
				assert.Equal(t, "the health score is cleared", survivor.Stats().Protocol.Health == 0, ending.isReady)
			}, forgetSoon)
		})
	}
}

func TestAMemberThatIsNoLongerListedNeedNotBeRemoved(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		survivor := nodes[0]
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(parttest.Addr(0)))
		time.Sleep(3 * time.Minute)
		assert.Must(t, survivor.Forget(nodes[1].Self().ID))
		assert.Must(t, survivor.Remove(nodes[2].Self().ID))
		assert.Equal(t, "ready before the last removal", survivor.Ready() == nil, false)
		assert.Must(t, survivor.Remove(nodes[3].Self().ID))
		assert.Must(t, survivor.Ready())
	})
}
