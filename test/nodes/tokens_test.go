package nodes

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/internal/simnet"
)

func webWithToken(token uint64) selkie.Service {
	return selkie.Service{Name: "web", Addr: nodetest.Web.Addr, Token: token}
}

func wantResolved(t *testing.T, n *selkie.Node, want string) {
	t.Helper()
	time.Sleep(time.Second)
	set, err := n.Resolve(t.Context(), "web")
	assert.Must(t, err)
	var got []string
	for _, e := range set.All() {
		got = append(got, e.Addr.Addr().String())
	}
	assert.Equal(t, "the endpoints", strings.Join(got, " "), want)
}

func TestOnlyTheOfferWithTheHighestTokenIsAnEndpoint(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 4, func(t *testing.T, r *nodetest.Rack) {
		caller, old, next, plain := r.Nodes[0], r.Nodes[1], r.Nodes[2], r.Nodes[3]
		assert.Must(t, old.Offer(webWithToken(7)))
		wantResolved(t, caller, "10.0.0.2")
		assert.Must(t, next.Offer(webWithToken(8)))
		wantResolved(t, caller, "10.0.0.3")
		assert.Must(t, next.Drain(""))
		wantResolved(t, caller, "")
		assert.Must(t, next.Withdraw("web"))
		time.Sleep(5 * time.Minute)
		wantResolved(t, caller, "")
		assert.Must(t, plain.Offer(nodetest.Web))
		wantResolved(t, caller, "10.0.0.4")
		wantEndpoints(t, r.Nodes, "10.0.0.4:8080")

		// Once no offer has a token, a new group may begin with lower ones.
		assert.Must(t, old.Withdraw("web"))
		wantTags(t, old, "")
		time.Sleep(2 * time.Minute)
		assert.Must(t, old.Offer(webWithToken(1)))
		wantResolved(t, caller, "10.0.0.2")
	})
}

// Nobody resolves the service while the later holder offers it.
func TestAnEarlierHolderIsNotKeptAsAStaleEndpoint(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 3, func(t *testing.T, r *nodetest.Rack) {
		caller, old, next := r.Nodes[0], r.Nodes[1], r.Nodes[2]
		assert.Must(t, old.Offer(webWithToken(7)))
		assert.Must(t, old.SetTag(servicetag.Restarting, time.Now().Format(time.RFC3339)))
		time.Sleep(time.Second)
		assert.Must(t, old.Leave(t.Context()))
		wantResolved(t, caller, "10.0.0.2")
		assert.Must(t, next.Offer(webWithToken(8)))
		time.Sleep(time.Second)
		assert.Must(t, next.Withdraw("web"))
		wantResolved(t, caller, "")
	})
}

func TestAStandbyIsHiddenWhileTheHolderOffersTheService(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 5, func(t *testing.T, r *nodetest.Rack) {
		caller, holder, standby := r.Nodes[0], r.Nodes[1], r.Nodes[2]
		assert.Must(t, standby.Offer(nodetest.Web))
		wantResolved(t, caller, "10.0.0.3")
		assert.Must(t, holder.Offer(webWithToken(7)))
		wantResolved(t, caller, "10.0.0.2")
		wantResolved(t, standby, "10.0.0.2")
		wantEndpoints(t, r.Nodes, "10.0.0.2:8080")

		failing := webWithToken(7)
		failing.Failure = "timeout"
		assert.Must(t, holder.Offer(failing))
		wantResolved(t, caller, "")
		assert.Must(t, holder.Offer(webWithToken(7)))
		assert.Must(t, holder.Drain(""))
		wantResolved(t, caller, "")
		assert.Must(t, holder.Resume())

		assert.Must(t, holder.SetTag(servicetag.Restarting, time.Now().Format(time.RFC3339)))
		time.Sleep(time.Second)
		assert.Must(t, holder.Leave(t.Context()))
		wantResolved(t, caller, "10.0.0.2")
		time.Sleep(servicetag.RestartTime)
		wantResolved(t, caller, "10.0.0.3")
	})
}

func TestADeadHolderHidesNoStandby(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 5} {
		nodetest.InRack(t, size, func(t *testing.T, r *nodetest.Rack) {
			standby, holder := r.Nodes[0], r.Nodes[1]
			assert.Must(t, standby.Offer(nodetest.Web))
			assert.Must(t, holder.Offer(webWithToken(7)))
			wantResolved(t, standby, "10.0.0.2")
			assert.Must(t, holder.Close())
			time.Sleep(time.Minute)
			wantResolved(t, standby, "10.0.0.1")
		})
	}
}

func TestACallerThatIsCutOffKeepsOnlyTheHolder(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 3, func(t *testing.T, r *nodetest.Rack) {
		caller, holder, standby := r.Nodes[0], r.Nodes[1], r.Nodes[2]
		assert.Must(t, standby.Offer(nodetest.Web))
		assert.Must(t, holder.Offer(webWithToken(7)))
		wantResolved(t, caller, "10.0.0.2")
		nodetest.Cut(r.Network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
			return from == hostAt(0) || to == hostAt(0)
		})
		for range 60 {
			wantResolved(t, caller, "10.0.0.2")
		}
	})
}

func TestALeaseHidesOnlyTheOffersThatCompeteWithIt(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 5, func(t *testing.T, r *nodetest.Rack) {
		for i, offer := range []struct {
			labels string
			token  uint64
		}{{"rw,v2", 7}, {"rw", 0}, {"ro,v2", 0}, {"ro", 6}} {
			s := webWithToken(offer.token)
			s.Labels = offer.labels
			assert.Must(t, r.Nodes[i+1].Offer(s))
		}
		assert.Must(t, r.Nodes[3].SetTag("zone", "east"))
		time.Sleep(5 * time.Second)
		for name, want := range map[string]string{
			"web": "10.0.0.2", "rw.web": "10.0.0.2", "v2.web": "10.0.0.2", "ro.web": "10.0.0.4", "east.web": "",
		} {
			set, err := r.Nodes[0].Resolve(t.Context(), name)
			assert.Must(t, err)
			var got []string
			for _, e := range set.All() {
				got = append(got, e.Addr.Addr().String())
			}
			assert.Equal(t, "the endpoints of "+name, strings.Join(got, " "), want)
		}
	})
}
