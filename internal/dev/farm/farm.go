// Package farm runs a caller and some servers on a simulated network in virtual time, for the tests
// of the HTTP and gRPC clients. The tests bring the servers and the client, and the farm has the
// nodes and the faults.
//
// The command everyday also builds this package in the tree of the latest release, with its
// own packages nodetest and testhook.
package farm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/simnet"
)

const gossipPort, webPort = 7946, 8080

// A Farm has one caller, and servers that offer the service web.
type Farm struct {
	Network *simnet.Network
	Caller  *Machine
	Servers []*Machine
}

// A Machine has a node, and a second port for a server or a client.
type Machine struct {
	Node   *selkie.Node
	Gossip *simnet.Socket
	Web    *simnet.Socket
	// Calls counts the calls of [Machine.Work].
	Calls atomic.Int32
	// Hangs makes [Machine.Work] wait for the end of the test.
	Hangs atomic.Bool
	// Delay makes [Machine.Work] take this many nanoseconds longer.
	Delay atomic.Int64
	// Fails asks the server to answer each call with an error at once.
	Fails atomic.Bool

	name string
	over <-chan struct{}
}

// Run runs a test with a settled farm whose round trips take a millisecond.
func Run(t *testing.T, servers int, seed uint64, test func(*testing.T, *Farm)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(30 * time.Minute) }) // The connections to dead machines time out meanwhile.
		f := &Farm{Network: simnet.New(seed, simnet.Conditions{Latency: time.Millisecond / 2})}
		random := rand.New(rand.NewPCG(seed, 0))
		f.Caller = f.start(t, 0)
		for i := range servers {
			time.Sleep(time.Duration(20+random.IntN(60)) * time.Millisecond)
			m := f.start(t, 1+i)
			m.offer(t)
			f.Servers = append(f.Servers, m)
		}
		// Faults hit the first servers, which must not always be the oldest.
		random.Shuffle(servers, func(i, j int) { f.Servers[i], f.Servers[j] = f.Servers[j], f.Servers[i] })
		time.Sleep(20*time.Second + time.Duration(random.IntN(2000))*time.Millisecond)
		endpoints, err := f.Caller.Node.Resolve(t.Context(), "web")
		assert.Must(t, err)
		assert.Equal(t, "endpoints at the start", len(endpoints.All()), servers)
		test(t, f)
	})
}

func (f *Farm) start(t *testing.T, i int) *Machine {
	t.Helper()
	ip := netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + i)})
	m := &Machine{name: fmt.Sprint("m", i), over: t.Context().Done()}
	m.boot(t, f.Network, ip)
	return m
}

// boot opens the ports of the machine, and starts its node.
func (m *Machine) boot(t *testing.T, network *simnet.Network, ip netip.Addr) {
	t.Helper()
	m.Gossip = network.Host(netip.AddrPortFrom(ip, gossipPort)).Listen()
	m.Web = network.Host(netip.AddrPortFrom(ip, webPort)).Listen()
	t.Cleanup(m.Web.Kill)
	var err error
	m.Node, err = nodetest.StartWith(t, testhook.Hooks{}, selkie.Config{Name: m.name, Transport: m.Gossip, Seeds: []string{"10.0.0.1"}})
	assert.Must(t, err)
}

func (m *Machine) offer(t *testing.T) {
	t.Helper()
	assert.Must(t, m.Node.Offer(selkie.Service{Name: "web", Addr: m.Web.LocalAddr()}))
}

// Restart ends the process of a server, and starts another one with the same name and addresses
// after a pause. The test then has to serve the new [Machine.Listener].
func (f *Farm) Restart(t *testing.T, m *Machine, pause time.Duration) {
	t.Helper()
	assert.Must(t, m.Node.Close())
	m.Web.Kill()
	time.Sleep(pause)
	m.boot(t, f.Network, m.Web.LocalAddr().Addr())
	m.offer(t)
}

type listener struct{ *simnet.Socket }

// Addr implements [net.Listener].
func (l listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.LocalAddr()) }

// Listener returns the port of the machine's server.
func (m *Machine) Listener() net.Listener { return listener{m.Web} }

// Dial connects from the machine to a server. It gives up after two seconds, as the default of
// package selkiehttp does.
func (m *Machine) Dial(ctx context.Context, to string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return m.Web.Dial(ctx, netip.MustParseAddrPort(to))
}

// Work is what a server does for a call. It takes some time, and reports whether the call succeeds.
func (m *Machine) Work(d time.Duration) bool {
	m.Calls.Add(1)
	if m.Fails.Load() {
		return false
	}
	if m.Hangs.Load() {
		<-m.over
	}
	time.Sleep(d + time.Duration(m.Delay.Load()))
	return true
}

// PowerOff lets all packets from and to the machine vanish.
func (m *Machine) PowerOff() {
	m.Gossip.Host().PowerOff()
	m.Web.Host().PowerOff()
}

// Freeze stops the processes of the machine for some time. Its system still accepts connections.
func (m *Machine) Freeze(d time.Duration) {
	m.Gossip.Host().Pause(d)
	m.Web.Host().Pause(d)
	go nodetest.Stall(m.Node, d)
}

// Cut replaces the cuts of the network by one of all traffic between two groups of machines.
func (f *Farm) Cut(ours, theirs []*Machine) {
	f.cut(ours, theirs, func(_, _ netip.AddrPort) bool { return true })
}

// CutGossip is like [Farm.Cut], but calls still pass.
func (f *Farm) CutGossip(ours, theirs []*Machine) {
	f.cut(ours, theirs, func(from, to netip.AddrPort) bool { return from.Port() == gossipPort || to.Port() == gossipPort })
}

func (f *Farm) cut(ours, theirs []*Machine, applies func(from, to netip.AddrPort) bool) {
	has := func(group []*Machine, at netip.AddrPort) bool {
		return slices.ContainsFunc(group, func(m *Machine) bool { return m.Web.LocalAddr().Addr() == at.Addr() })
	}
	isCut := func(from, to netip.AddrPort) bool {
		crosses := (has(ours, from) && has(theirs, to)) || (has(ours, to) && has(theirs, from))
		return crosses && applies(from, to)
	}
	// The nodetest of a release may know another network, so its Cut cannot be used.
	f.Network.Change(func(c *simnet.Conditions) { c.Cut = simnet.Cutting(simnet.UDP|simnet.TCP, isCut) })
}

// A Call makes one call. The key is different each time, and the function may ignore it.
type Call func(ctx context.Context, key string) error

// Load begins 100 calls a second, each with a deadline, and returns how many have failed.
func Load(count int, deadline time.Duration, call Call) int {
	var calls sync.WaitGroup
	var failed atomic.Int32
	for i := range count {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), deadline)
			defer cancel()
			err := call(ctx, fmt.Sprint(i))
			if err != nil {
				failed.Add(1)
			}
		})
		time.Sleep(10 * time.Millisecond)
	}
	calls.Wait()
	return int(failed.Load())
}
