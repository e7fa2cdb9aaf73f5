package nodes

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// A crash is known as soon as the machine says so, and otherwise when it was silent for
// longer than machines may be.
func TestHowSoonACrashIsKnown(t *testing.T) {
	t.Parallel()
	pause := swim.LAN(1).LongestPause
	for _, test := range []struct {
		name        string
		proof       swim.Proof
		least, most time.Duration // until all know
		fail        func(*testing.T, *mem.Network, *selkie.Node)
	}{
		{"process gone", swim.ProofRefused, 0, 4 * time.Second, func(_ *testing.T, _ *mem.Network, n *selkie.Node) {
			n.Close()
		}},
		{"machine gone", swim.ProofWitnessed, pause, pause + 4*time.Second, func(_ *testing.T, network *mem.Network, n *selkie.Node) {
			at := n.Self().Addr()
			lost := func(from, to netip.AddrPort) bool { return from == at || to == at }
			network.Change(func(network *mem.Network) { network.Lost, network.CutStream = lost, lost })
		}},
		{"process stopped", swim.ProofSilent, pause, 30 * time.Second, func(t *testing.T, network *mem.Network, n *selkie.Node) {
			n.Close()
			conn, err := network.Listen(n.Self().Addr()) // accepts, and never answers
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			go func() { // The backlog of this network is far shorter than a kernel's, and a full one looks like a dead machine.
				for err == nil {
					_, err = conn.Accept()
				}
			}()
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				network.Latency = time.Millisecond
				nodes := nodetest.Cluster(t, network, 5)
				time.Sleep(10 * time.Second) // each has dialled each
				seen := make([]*nodetest.Recorder, 4)
				for i := range seen {
					seen[i] = nodetest.Record(t, nodes[i])
				}
				began := time.Now()
				test.fail(t, network, nodes[4])
				time.Sleep(test.most)
				for i, r := range seen {
					nodetest.WantState(t, nodes[i], parttest.Addr(4), selkie.Down)
					for _, e := range r.About(parttest.Addr(4)) {
						if took := e.Time.Sub(began); e.Kind == selkie.EventDown && (e.Member.Cause.Proof != test.proof || took < test.least) {
							t.Errorf("%v reports it after %v: %v", nodes[i].Self(), took, e.Member.Cause)
						}
					}
				}
			})
		})
	}
}
