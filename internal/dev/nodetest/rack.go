package nodetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A Rack is a network whose machines refuse datagrams for a process that is gone, and that has firewalls.
type Rack struct {
	T       *testing.T
	Network *mem.Network
	options []func(*selkie.Config)
	Nodes   []*selkie.Node
	Seen    []*Recorder

	mu       sync.Mutex
	conns    []net.Conn
	rejected map[netip.AddrPort]error
}

func (r *Rack) Start(i int) {
	r.Nodes[i] = Start(r.T, r.Network, parttest.Addr(i), append([]func(*selkie.Config){WithKeys(parttest.KeyA), func(c *selkie.Config) {
		if c.Transport = (racked{c.Transport.(selkie.StreamTransport), r}); i > 0 {
			c.Seeds = []string{parttest.Addr(0)}
		}
	}}, r.options...)...)
}

// ResetAll closes all streams, as a proxy does that is reloaded.
func (r *Rack) ResetAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		_ = conn.Close() // it may be closed
	}
	r.conns = nil
}

// Reject makes the firewall of a member answer all traffic with an error, for a time.
func (r *Rack) Reject(i int, err error, d time.Duration) {
	set := func(rejected map[netip.AddrPort]error, lost Rule) {
		r.Network.Change(func(n *mem.Network) { n.Lost = lost })
		r.mu.Lock()
		defer r.mu.Unlock()
		r.rejected = rejected
	}
	set(map[netip.AddrPort]error{netip.MustParseAddrPort(parttest.Addr(i)): err}, func(from, to netip.AddrPort) bool {
		return Into(parttest.Addr(i))(from, to) || OutOf(parttest.Addr(i))(from, to)
	})
	r.ResetAll()
	time.Sleep(d)
	set(nil, nil)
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

type racked struct {
	selkie.StreamTransport
	*Rack
}

func (r racked) rejection(to netip.AddrPort) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(r.rejected[to], r.rejected[r.LocalAddr()])
}

func (r racked) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if err := r.rejection(to); err != nil {
		return nil, err
	}
	conn, err := r.StreamTransport.Dial(ctx, to)
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.conns = append(r.conns, conn)
	}
	return conn, err
}

func (r racked) Refused(ctx context.Context, b []byte, to netip.AddrPort) bool {
	_ = r.WriteTo(b, to) // it may get lost
	conn, err := r.Dial(ctx, to)
	if err == nil {
		err = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// InRack runs a test with a settled cluster that has a key.
func InRack(t *testing.T, size int, test func(*testing.T, *Rack), options ...func(*selkie.Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &Rack{T: t, Network: mem.NewNetwork(), options: options, Nodes: make([]*selkie.Node, size), Seen: make([]*Recorder, size)}
		r.Network.Latency = time.Millisecond
		for i := range size {
			r.Start(i)
		}
		Settle(r.Nodes, func(n *selkie.Node) bool { return Count(n, selkie.Alive) == size })
		time.Sleep(5 * time.Second)
		for i, n := range r.Nodes {
			r.Seen[i] = Record(t, n)
		}
		test(t, r)
	})
}
