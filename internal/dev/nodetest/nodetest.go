package nodetest

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// A Network is a plain one in memory, or a simulated one whose streams have delays and limits too.
type Network interface {
	*mem.Network | *simnet.Network
}

// Start returns a node at an address, closed at the end of the test.
func Start[N Network](t *testing.T, network N, at string, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	n, err := StartWith(t, testhook.Hooks{}, configAt(t, network, at, configure))
	assert.Must(t, err)
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func configAt[N Network](t testing.TB, network N, at string, configure []func(*selkie.Config)) selkie.Config {
	t.Helper()
	var cfg selkie.Config
	switch network := any(network).(type) {
	case *mem.Network:
		conn, err := network.Listen(netip.MustParseAddrPort(at))
		assert.Must(t, err)
		cfg.Transport = conn
	case *simnet.Network:
		cfg.Transport = network.Host(netip.MustParseAddrPort(at)).Listen()
	}
	for _, c := range configure {
		c(&cfg)
	}
	return cfg
}

// StartOn starts the i-th node of a test with a clock and a disk of its own.
func StartOn(t testing.TB, m testhook.Hooks, network *mem.Network, i int, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	n, err := StartWith(t, m, configAt(t, network, parttest.Addr(i), configure))
	assert.Must(t, err)
	return n
}

// Cluster returns size nodes that know each other.
func Cluster(t *testing.T, network *mem.Network, size int) []*selkie.Node {
	t.Helper()
	nodes := make([]*selkie.Node, size)
	for i := range nodes {
		nodes[i] = Start(t, network, parttest.Addr(i), Seeds(parttest.Addr(0)))
	}
	Settle(t, nodes, func(n *selkie.Node) bool { return Count(n, selkie.Alive) == size })
	for _, n := range nodes {
		WantStates(t, n, selkie.Alive, size)
	}
	if t.Failed() {
		t.FailNow()
	}
	return nodes
}

// Settle fails the test unless something holds for all nodes within two minutes. Gossip may miss a
// node, and what it missed is found when members compare their lists.
func Settle(t testing.TB, nodes []*selkie.Node, holds func(*selkie.Node) bool) {
	t.Helper()
	for range 120 {
		time.Sleep(time.Second)
		if !slices.ContainsFunc(nodes, func(n *selkie.Node) bool { return !holds(n) }) {
			return
		}
	}
	t.Fatal("the nodes have not settled within two minutes")
}

func AskWithin(most time.Duration, from, to *selkie.Node, question []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), most)
	defer cancel()
	_, err := from.Request(ctx, to.Self().ID, question)
	return err
}

// ClusterOver returns nodes that know each other, each with its own option.
func ClusterOver(t *testing.T, network *mem.Network, size int, option func(i int) func(*selkie.Config)) []*selkie.Node {
	t.Helper()
	nodes := make([]*selkie.Node, size)
	for i := range nodes {
		nodes[i] = Start(t, network, parttest.Addr(i), Seeds(parttest.Addr(0)), option(i))
	}
	Settle(t, nodes, func(n *selkie.Node) bool { return Count(n, selkie.Alive) == size && n.Ready() == nil })
	for _, n := range nodes {
		WantStates(t, n, selkie.Alive, size)
		assert.Must(t, n.Ready())
	}
	return nodes
}

// Count returns how many members a node holds to be in a state.
func Count(n *selkie.Node, s selkie.State) int {
	count := 0
	for m := range n.Members() {
		if m.State == s {
			count++
		}
	}
	return count
}

// Echo answers requests with what they ask.
func Echo(m selkie.Message) { _ = m.Respond(m.Payload) }

func IsDownMember(m selkie.Member) bool { return m.State == selkie.Down }

// IsRefusal reports whether an error says that a member has refused a message.
func IsRefusal(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "selkie: refused by ")
}

// OnLAN runs a test with a cluster whose paths take a millisecond. Its cuts leave open streams
// alone.
func OnLAN(t *testing.T, size int, test func(*testing.T, *mem.Network, []*selkie.Node), configure ...func(*selkie.Config)) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		delayStreams := func(c *selkie.Config) { c.Transport = distant{c.Transport.(selkie.StreamTransport)} }
		test(t, network, startInTurn(t, network, size, append([]func(*selkie.Config){delayStreams}, configure...)))
	})
}

// OnSimulatedLAN is OnLAN for tests that limit or count traffic, or that depend on how TCP behaves.
func OnSimulatedLAN(t *testing.T, size int, test func(*testing.T, *simnet.Network, []*selkie.Node), configure ...func(*selkie.Config)) {
	synctest.Test(t, func(t *testing.T) {
		network := NewSimulatedLAN()
		test(t, network, startInTurn(t, network, size, configure))
	})
}

// NewSimulatedLAN returns a network whose paths take a millisecond.
func NewSimulatedLAN() *simnet.Network {
	return simnet.New(1, simnet.Conditions{Latency: time.Millisecond})
}

// startInTurn starts nodes whose timers are out of step, and waits until they have settled.
func startInTurn[N Network](t *testing.T, network N, size int, configure []func(*selkie.Config)) []*selkie.Node {
	all := append([]func(*selkie.Config){Seeds(parttest.Addr(0))}, configure...)
	nodes := make([]*selkie.Node, size)
	for i := range nodes {
		nodes[i] = Start(t, network, parttest.Addr(i), all...)
		time.Sleep(37 * time.Millisecond)
	}
	Settle(t, nodes, func(n *selkie.Node) bool { return Count(n, selkie.Alive) == size })
	time.Sleep(10 * time.Second)
	return nodes
}

// Pair returns two nodes that know each other.
func Pair(t *testing.T, network *mem.Network, configure ...func(*selkie.Config)) (a, b *selkie.Node) {
	t.Helper()
	a = Start(t, network, parttest.Addr(0), configure...)
	b = Start(t, network, parttest.Addr(1), append([]func(*selkie.Config){Seeds(parttest.Addr(0))}, configure...)...)
	time.Sleep(3 * time.Second)
	WantStates(t, a, selkie.Alive, 2)
	return a, b
}

func ProblemOf(n *selkie.Node, kind selkie.ProblemKind) string {
	for _, p := range n.Problems() {
		if p.Kind == kind {
			return p.Text
		}
	}
	return ""
}

// Receive hands the messages of a node to f until the node is closed.
func Receive(n *selkie.Node, f func(selkie.Message)) *selkie.Node {
	go func() {
		for m := range n.Receive(context.Background()) {
			f(m)
		}
	}()
	return n
}

// SealedCluster returns nodes with a key that know and describe each other.
func SealedCluster(t *testing.T, network *mem.Network, size int, configure ...func(*selkie.Config)) []*selkie.Node {
	t.Helper()
	var nodes []*selkie.Node
	for i := range size {
		named := func(c *selkie.Config) { c.Name, c.Keys = fmt.Sprintf("node-%d", i), []selkie.Key{parttest.KeyA} }
		nodes = append(nodes, Start(t, network, parttest.Addr(i), append([]func(*selkie.Config){named, Seeds(parttest.Addr(0))}, configure...)...))
	}
	time.Sleep(4 * time.Second) // so that most have answered each other
	Settle(t, nodes, func(n *selkie.Node) bool {
		known := 0
		for m := range n.Members() {
			if m.State == selkie.Alive && m.Name() != "" {
				known++
			}
		}
		return known == size
	})
	for _, n := range nodes {
		WantStates(t, n, selkie.Alive, size)
		for i := range size {
			if m, _ := n.Member(netip.MustParseAddrPort(parttest.Addr(i))); m.Name() != fmt.Sprintf("node-%d", i) {
				t.Errorf("%v knows %v as %q", n.Self(), m, m.Name())
			}
		}
	}
	return nodes
}

func Seeds(at ...string) func(*selkie.Config) { return func(c *selkie.Config) { c.Seeds = at } }

// AtNewAddress lets a node without seeds know its cluster at once, as one with a random port does.
func AtNewAddress(c *selkie.Config) { c.Bind = ":0" }

// A Stuck handler takes a line, and does not return until it is let go.
type Stuck struct {
	slog.Handler
	Release chan struct{}
}

func (s Stuck) Enabled(context.Context, slog.Level) bool { return true }

func (s Stuck) Handle(context.Context, slog.Record) error {
	<-s.Release
	return nil
}

// WantCalm checks that no node has a problem or has suspected another.
func WantCalm(t *testing.T, nodes []*selkie.Node) {
	t.Helper()
	for _, n := range nodes {
		if WantStates(t, n, selkie.Alive, len(nodes)); len(n.Problems()) > 0 || n.Self().Incarnation > 0 {
			t.Errorf("%v has incarnation %d, and the problems %v", n.Self(), n.Self().Incarnation, n.Problems())
		}
	}
}

// WantInformed waits until a node is ready, and checks that it lists some members with their tags
// at that moment.
func WantInformed(t *testing.T, n *selkie.Node, members []*selkie.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	assert.Must(t, n.WaitReady(ctx))
	unknown := 0
	for _, other := range members {
		if m, _ := n.Member(other.Self().Addr()); m.Name() == "" {
			unknown++
		}
	}
	if unknown > 0 {
		t.Errorf("%v is ready, and lacks %d of %d members or their tags", n.Self(), unknown, len(members))
	}
}

// WantOf returns the item that asks for the metadata of a node.
func WantOf(n *selkie.Node) []byte {
	var m replica.Metadata
	m.Expect(string(link.AppendID(nil, n.Self().ID)), 1)
	return m.Want(time.Now(), 100)
}

// WantState checks what a node thinks of the member at an address.
func WantState(t *testing.T, n *selkie.Node, at string, want selkie.State) selkie.Member {
	t.Helper()
	m, ok := n.Member(netip.MustParseAddrPort(at))
	if !ok || m.State != want {
		t.Errorf("%v thinks of %s: %v (known: %v), want %v", n.Self(), at, m.State, ok, want)
	}
	return m
}

// WantStates checks how many members a node holds to be in a state.
func WantStates(t *testing.T, n *selkie.Node, s selkie.State, want int) {
	t.Helper()
	if got := Count(n, s); got != want {
		t.Errorf("%v knows %d %v members, want %d: %v", n.Self(), got, s, want, slices.Collect(n.Members()))
	}
}

// Web is a service at the address of its member.
var Web = selkie.Service{Name: "web", Addr: netip.AddrPortFrom(netip.Addr{}, 8080)}

func WithKeys(keys ...selkie.Key) func(*selkie.Config) {
	return func(c *selkie.Config) { c.Keys = keys }
}

// WithNode runs a test with a node that is alone.
func WithNode(t *testing.T, test func(*testing.T, *selkie.Node), configure ...func(*selkie.Config)) {
	t.Helper()
	configure = append([]func(*selkie.Config){AtNewAddress}, configure...)
	synctest.Test(t, func(t *testing.T) { test(t, Start(t, mem.NewNetwork(), parttest.Addr(0), configure...)) })
}

// WithPadding gives a member a name, and a tag of some size.
func WithPadding(size int) func(*selkie.Config) {
	return func(c *selkie.Config) {
		c.Name, c.Tags = "old", map[string]string{"padding": strings.Repeat("x", size)}
	}
}

func WithPair(t *testing.T, test func(t *testing.T, a, b *selkie.Node)) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		a, b := Pair(t, network)
		test(t, a, b)
	})
}

func WithoutGrace(c *selkie.Config) { c.Protocol.RestartGrace = swim.Off }
