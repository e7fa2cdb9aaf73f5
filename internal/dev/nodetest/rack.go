package nodetest

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A Rack is a cluster on a simulated network, whose machines refuse datagrams for a process that is
// gone.
type Rack struct {
	T       *testing.T
	Network *simnet.Network
	options []func(*selkie.Config)
	Nodes   []*selkie.Node
	Seen    []*Recorder
}

func (r *Rack) Start(i int) {
	options := []func(*selkie.Config){WithKeys(parttest.KeyA)}
	if i > 0 {
		options = append(options, Seeds(parttest.Addr(0)))
	}
	r.Nodes[i] = Start(r.T, r.Network, parttest.Addr(i), append(options, r.options...)...)
}

// Reject makes the firewall of a member answer all traffic with an error, for a time. All open
// streams break.
func (r *Rack) Reject(i int, err error, d time.Duration) {
	isRejected := Around(parttest.Addr(i))
	r.Network.Change(func(c *simnet.Conditions) {
		c.Reject = func(from, to netip.AddrPort) error {
			if isRejected(from, to) {
				return err
			}
			return nil
		}
	})
	r.Network.ResetConnections()
	time.Sleep(d)
	r.Network.Change(func(c *simnet.Conditions) { c.Reject = nil })
}

// Until returns how long it takes until the first members all say something of some others.
func (r *Rack) Until(observers int, about []int, holds func(selkie.Member) bool) time.Duration {
	began := time.Now()
	doubts := func(n *selkie.Node) bool {
		return slices.ContainsFunc(about, func(i int) bool {
			m, _ := n.Member(netip.MustParseAddrPort(parttest.Addr(i)))
			return !holds(m)
		})
	}
	for slices.ContainsFunc(r.Nodes[:observers], doubts) && time.Since(began) < time.Minute {
		time.Sleep(time.Millisecond)
	}
	return time.Since(began)
}

// WantSeen checks what all others have seen of a member, without suspicions.
func (r *Rack) WantSeen(about int, want string) {
	r.T.Helper()
	for i, seen := range r.Seen {
		if i != about {
			assert.Equal(r.T, fmt.Sprintf("what %d has seen of %d", i, about), seen.Kinds(parttest.Addr(about)), want)
		}
	}
}

// InRack runs a test with a settled cluster that has a key.
func InRack(t *testing.T, size int, test func(*testing.T, *Rack), options ...func(*selkie.Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &Rack{T: t, Network: NewSimulatedLAN(), options: options, Nodes: make([]*selkie.Node, size), Seen: make([]*Recorder, size)}
		for i := range size {
			r.Start(i)
		}
		Settle(t, r.Nodes, func(n *selkie.Node) bool { return Count(n, selkie.Alive) == size })
		time.Sleep(5 * time.Second)
		for i, n := range r.Nodes {
			r.Seen[i] = Record(t, n)
		}
		test(t, r)
	})
}
