package selkie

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

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	tcp "github.com/selkie-go/selkie/transport/stream"
)

// A rack is a network whose machines refuse datagrams for a process that is gone, and that has firewalls.
type rack struct {
	t       *testing.T
	network *mem.Network
	options []func(*Config)
	nodes   []*Node
	seen    []*recorder

	mu       sync.Mutex
	conns    []net.Conn
	rejected map[netip.AddrPort]error
}

type racked struct {
	StreamTransport
	*rack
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

// inRack runs a test with a settled cluster that has a key.
func inRack(t *testing.T, size int, test func(*testing.T, *rack), options ...func(*Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rack{t: t, network: mem.NewNetwork(), options: options, nodes: make([]*Node, size), seen: make([]*recorder, size)}
		r.network.Latency = time.Millisecond
		for i := range size {
			r.start(i)
		}
		settle(r.nodes, func(n *Node) bool { return count(n, Alive) == size })
		time.Sleep(5 * time.Second)
		for i, n := range r.nodes {
			r.seen[i] = record(t, n)
		}
		test(t, r)
	})
}

func (r *rack) start(i int) {
	r.nodes[i] = start(r.t, r.network, parttest.Addr(i), append([]func(*Config){withKeys(parttest.KeyA), func(c *Config) {
		if c.Transport = (racked{c.Transport.(StreamTransport), r}); i > 0 {
			c.Seeds = []string{parttest.Addr(0)}
		}
	}}, r.options...)...)
}

// resetAll closes all streams, as a proxy does that is reloaded.
func (r *rack) resetAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		_ = conn.Close() // it may be closed
	}
	r.conns = nil
}

// reject makes the firewall of a member answer all traffic with an error, for a time.
func (r *rack) reject(i int, err error, d time.Duration) {
	set := func(rejected map[netip.AddrPort]error, lost rule) {
		r.network.Change(func(n *mem.Network) { n.Lost = lost })
		r.mu.Lock()
		defer r.mu.Unlock()
		r.rejected = rejected
	}
	set(map[netip.AddrPort]error{netip.MustParseAddrPort(parttest.Addr(i)): err}, func(from, to netip.AddrPort) bool {
		return into(parttest.Addr(i))(from, to) || outOf(parttest.Addr(i))(from, to)
	})
	r.resetAll()
	time.Sleep(d)
	set(nil, nil)
}

// until returns how long it takes until the first members all say something of some others.
func (r *rack) until(observers int, about []int, holds func(Member) bool) time.Duration {
	began := time.Now()
	doubts := func(n *Node) bool {
		return slices.ContainsFunc(about, func(i int) bool {
			m, _ := n.Member(netip.MustParseAddrPort(parttest.Addr(i)))
			return !holds(m)
		})
	}
	for slices.ContainsFunc(r.nodes[:observers], doubts) && time.Since(began) < time.Minute {
		time.Sleep(time.Millisecond)
	}
	return time.Since(began)
}

// wantSeen checks what all others have seen of a member, without suspicions.
func (r *rack) wantSeen(about int, want string) {
	r.t.Helper()
	for i, seen := range r.seen {
		if i != about {
			assert.Equal(r.t, fmt.Sprintf("what %d has seen of %d", i, about), seen.kinds(parttest.Addr(about)), want)
		}
	}
}

func isDownMember(m Member) bool { return m.State == Down }

func withoutGrace(c *Config) { c.Protocol.RestartGrace = swim.Off }

// Rule 11.3.
func TestKilledProcessIsDownAtOnceWithoutAGrace(t *testing.T) {
	inRack(t, 6, func(t *testing.T, r *rack) {
		assert.Must(t, r.nodes[5].Close())
		assert.AtMost(t, "until it is down", r.until(5, []int{5}, isDownMember), 50*time.Millisecond)
	}, withoutGrace)
}

// Rule 11.5.
func TestHalfOfTheMembersAreKilledTogether(t *testing.T) {
	inRack(t, 24, func(t *testing.T, r *rack) {
		var victims []int
		for i := 12; i < 24; i++ {
			victims = append(victims, i)
			assert.Must(t, r.nodes[i].Close())
		}
		assert.AtMost(t, "until all are down", r.until(12, victims, isDownMember), 2*time.Second)
	})
}

// Rules 11.4 and 11.8.
func TestQuickRestartIsNoDeath(t *testing.T) {
	inRack(t, 6, func(t *testing.T, r *rack) {
		for round := range 12 {
			i := round % 3 // the first has no seed
			assert.Must(t, r.nodes[i].Close())
			time.Sleep(time.Duration(round) * 45 * time.Millisecond)
			r.start(i)
			time.Sleep(5 * time.Second)
			r.wantSeen(i, "restarted")
			r.seen[i] = record(t, r.nodes[i])
		}
	})
}

// Rule 11.8.
func TestOnlySeedRestartsTogetherWithAnotherMember(t *testing.T) {
	inRack(t, 6, func(t *testing.T, r *rack) {
		for round := range 25 {
			pair := []int{0, 1 + round%5}
			for _, i := range pair {
				assert.Must(t, r.nodes[i].Close())
			}
			time.Sleep(time.Duration(round) * 20 * time.Millisecond)
			if round%2 == 1 {
				slices.Reverse(pair)
			}
			for _, i := range pair {
				r.start(i)
				time.Sleep(5 * time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			for i, n := range r.nodes {
				if about := pair[1-round%2]; !slices.Contains(pair, i) {
					assert.Equal(t, fmt.Sprintf("round %d: what %d has seen of %d", round, i, about), r.seen[i].kinds(parttest.Addr(about)), "restarted")
				}
				r.seen[i] = record(t, n)
			}
		}
	})
}

// Rule 11.8.
func TestFirstMemberRestartsWithinAnyGrace(t *testing.T) {
	for away, option := range map[time.Duration]func(*Config){
		300 * time.Millisecond:  func(*Config) {},
		500 * time.Millisecond:  func(c *Config) { c.Protocol = swim.WAN(8) },
		2700 * time.Millisecond: func(c *Config) { c.Protocol.RestartGrace = 3 * time.Second },
	} {
		inRack(t, 8, func(t *testing.T, r *rack) {
			for _, n := range r.nodes[2:] { // only one other has it as a seed
				assert.Must(t, n.SetSeeds([]string{parttest.Addr(1)}))
			}
			time.Sleep(time.Minute)
			assert.Must(t, r.nodes[0].Close())
			time.Sleep(away)
			r.start(0)
			time.Sleep(10 * time.Second)
			assert.Equal(t, fmt.Sprint("after ", away), r.seen[1].kinds(parttest.Addr(0)), "restarted")
		}, option)
	}
}

// Rule 11.1.
func TestLeaveIsNoDeathEvenWithoutAGrace(t *testing.T) {
	inRack(t, 6, func(t *testing.T, r *rack) {
		for round := range 10 {
			i := 1 + round%5
			assert.Must(t, r.nodes[i].Leave(t.Context()))
			assert.Must(t, r.nodes[i].Close())
			time.Sleep(time.Second)
			r.start(i)
			time.Sleep(time.Duration(round+1) * 300 * time.Millisecond)
			r.wantSeen(i, "left up")
			r.seen[i] = record(t, r.nodes[i])
		}
	}, withoutGrace)
}

// Rule 3.7.
func TestFirewallThatRejectsForAWhileKillsNobody(t *testing.T) {
	byICMP := fmt.Errorf("%w: %w", tcp.ErrRejected, syscall.ECONNREFUSED)
	for _, c := range []struct {
		err       error
		isIgnored bool
		isDeath   bool
	}{{byICMP, false, false}, {syscall.ECONNREFUSED, true, false}, {syscall.ECONNREFUSED, false, true}} {
		inRack(t, 4, func(t *testing.T, r *rack) {
			r.reject(3, c.err, 4*time.Second)
			time.Sleep(10 * time.Second)
			assert.Equal(t, fmt.Sprintf("with %+v it was down", c), r.seen[0].kinds(parttest.Addr(3)) != "", c.isDeath)
		}, func(config *Config) { config.Protocol.IgnoreRefusals = c.isIgnored })
	}
}

// Rule 11.6.
func TestAllWaitWithASuspicionWhileAnOlderMemberIsActive(t *testing.T) {
	inRack(t, 8, func(t *testing.T, r *rack) {
		older := start(t, r.network, parttest.Addr(8), withKeys(parttest.KeyA))
		in(t, older, func() {
			cfg := part[*loop.Loop](older).Core().Config()
			cfg.HoldStreams = false
			part[*peer.Features](older).SetOurs(feature.Ours &^ feature.HeldStreams)
			assert.Must(t, part[*loop.Loop](older).Core().Configure(cfg, part[*loop.Loop](older).Outbox()))
		})
		assert.Must(t, older.Join(t.Context(), parttest.Addr(0)))
		time.Sleep(5 * time.Second)
		seen := record(t, older)
		for i := 1; i < 8; i++ {
			assert.Must(t, r.nodes[i].Close())
			time.Sleep(time.Second / 2)
			r.start(i)
			time.Sleep(5 * time.Second)
			assert.Equal(t, "the older member has seen", seen.kinds(parttest.Addr(i)), "restarted")
		}
		assert.Equal(t, "streams that it has refused", older.Stats().StreamsRefused, 0)

		assert.Must(t, older.Leave(t.Context()))
		time.Sleep(time.Second)
		assert.Must(t, r.nodes[7].Close())
		assert.AtMost(t, "until one is gone", r.until(7, []int{7}, Member.Gone), 100*time.Millisecond)
	})
}

func TestTCPThatIsClosedOnAnIdleClusterIsAProblem(t *testing.T) {
	inRack(t, 4, func(t *testing.T, r *rack) {
		r.network.Change(func(n *mem.Network) { n.CutStream = into(parttest.Addr(3)) })
		r.resetAll()
		stayWell(t, 2*noticeTime, r.nodes[:3]...)
		wantPaths(t, r.nodes[3], "streams: *incoming TCP")
	})
}
