package nodes

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
	"github.com/selkie-go/selkie/transport/tcp"
)

// sizeChecker fails a test if a node sends a datagram that is larger than it may.
type sizeChecker struct {
	*mem.Conn
	t *testing.T
}

func (c sizeChecker) WriteTo(b []byte, to netip.AddrPort) error {
	assert.AtMost(c.t, "size of a datagram", len(b), swim.Config{}.WithDefaults().MaxPacket)
	return c.Conn.WriteTo(b, to)
}

func TestRunningClusterGetsItsFirstKeyAndGivesItUp(t *testing.T) {
	t.Parallel()
	for name, transport := range map[string]func(*testing.T) func(*selkie.Config){
		"udp": func(t *testing.T) func(*selkie.Config) {
			return func(c *selkie.Config) { c.Transport = sizeChecker{c.Transport.(*mem.Conn), t} }
		},
		"tcp": func(t *testing.T) func(*selkie.Config) { return nodetest.OverTCP(t, tcp.Config{}) },
		"tls": func(t *testing.T) func(*selkie.Config) {
			ca := certtest.NewCA("ca")
			return nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca)
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "udp" {
				long.Only(t)
			}
			synctest.Test(t, func(t *testing.T) {
				option := transport(t)
				nodes := nodetest.ClusterOver(t, mem.NewNetwork(), 3, func(int) func(*selkie.Config) { return option })
				for _, n := range nodes {
					nodetest.Receive(n, nodetest.Echo)
				}
				none, key := selkie.NoKey(), parttest.KeyA
				for _, keys := range [][]selkie.Key{{none, key}, {key, none}, {key}, {key, none}, {none, key}, {none}} {
					for _, n := range nodes {
						assert.Must(t, n.ReloadKeys(keys...))
						assert.Equal(t, "has the problem", nodetest.ProblemOf(n, selkie.ProblemKeyless) != "", slices.Contains(keys, none))
						exchangeAllSizes(t, nodes)
					}
				}
				for _, n := range nodes {
					nodetest.WantStates(t, n, selkie.Alive, len(nodes))
					assert.Equal(t, "refutations", n.Self().Incarnation, 0)
					assert.Equal(t, "refusals", nodetest.ProblemOf(n, selkie.ProblemRefused), "")
				}
			})
		})
	}
}

// exchangeAllSizes sends requests and writes around a ring, in sizes near the limit of a datagram
// and beyond it.
func exchangeAllSizes(t *testing.T, nodes []*selkie.Node) {
	t.Helper()
	for i, n := range nodes {
		next := nodes[(i+1)%len(nodes)]
		for _, size := range []int{1, 1200, 1240, 1280, 1320, 1360, 20_000} {
			value, key := make([]byte, size), time.Now().String()
			assert.Must(t, errors.Join(nodetest.AskWithin(time.Second, n, next, value), n.Map("m").Set(key, value)))
			time.Sleep(time.Second)
			got, _ := next.Map("m").Get(key)
			assert.Equal(t, "bytes that have arrived", len(got), size)
		}
	}
}

func TestMemberWithoutAKeyIsLockedOutWhenNoKeyIsRetired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 2)
		n, stranger, large := nodetest.Receive(nodes[0], nodetest.Echo), nodes[1], make([]byte, 5000)
		assert.Must(t, n.ReloadKeys(selkie.NoKey(), parttest.KeyA))
		time.Sleep(5 * time.Second)
		for _, s := range n.Keys() {
			isNone := s.ID.String() == "none"
			assert.Equal(t, "status of "+s.ID.String(), []bool{s.Primary, !s.Heard.IsZero(), len(s.Using) == 1, len(s.Missing) == 0}, slices.Repeat([]bool{isNone}, 4))
		}
		assert.Must(t, nodetest.AskWithin(time.Second, stranger, n, large)) // its stream stays open

		assert.Must(t, errors.Join(n.ReloadKeys(parttest.KeyA), stranger.Map("m").Set("k", large)))
		assert.Must(t, stranger.ReloadKeys(selkie.NoKey())) // what it announces does not count
		for _, question := range [][]byte{large, large[:1]} {
			assert.Equal(t, "is answered", nodetest.AskWithin(time.Second, stranger, n, question) == nil, false)
		}
		time.Sleep(5 * time.Minute)
		_, isWritten := n.Map("m").Get("k")
		assert.Equal(t, "the stranger's write has arrived", isWritten, false)
		nodetest.WantState(t, n, parttest.Addr(1), selkie.Down)
	})
}

func TestUnusableFirstKeysChangeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		none, key, network := selkie.NoKey(), parttest.KeyA, mem.NewNetwork()
		n := nodetest.Start(t, network, parttest.Addr(0))
		for _, keys := range [][]selkie.Key{nil, {key}, {{}}, {none, {}}, {none, none, key}, {none, key, key}} {
			assert.WantError(t, fmt.Sprint(keys), n.ReloadKeys(keys...), sealed.ErrKey)
		}
		narrow := nodetest.Start(t, network, parttest.Addr(1), func(c *selkie.Config) { c.Protocol.MaxPacket = 350 })
		assert.WantError(t, "packets without space", narrow.ReloadKeys(none, key), sealed.ErrKey)
		assert.Equal(t, "keys", len(n.Keys())+len(narrow.Keys()), 0)
		join(t, narrow, parttest.Addr(0))

		_, err := sealed.New(0, sealed.Config[int]{Keys: []sealed.Key{none}})
		assert.WantError(t, "encrypting with the public entry", err, sealed.ErrKey)
	})
}

func TestSavedMembersSurviveRestartsWhileAKeyIsAdded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		none, key, network := selkie.NoKey(), parttest.KeyA, mem.NewNetwork()
		other := nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(none, key))
		for i, keys := range [][]selkie.Key{nil, {none, key}, nil, {key, none}, {key}, {key, none}} {
			if i == 4 {
				assert.Must(t, other.ReloadKeys(key, none))
			}
			n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(keys...), func(c *selkie.Config) { c.DataDir = dir })
			if i == 0 {
				join(t, n, parttest.Addr(0))
			}
			time.Sleep(5 * time.Second)
			nodetest.WantStates(t, n, selkie.Alive, 2)
			assert.Must(t, errors.Join(n.Leave(t.Context()), n.Close()))
		}
	})
}
