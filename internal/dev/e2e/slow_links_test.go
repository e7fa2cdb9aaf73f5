package e2e

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// narrow is a transport whose streams share an upload of some bytes a second.
type narrow struct {
	selkie.StreamTransport
	rate int

	mu   sync.Mutex
	free time.Time // when all that was written so far is sent
}

type narrowConn struct {
	net.Conn
	link *narrow
}

func upload(rate int) func(*selkie.Config) {
	return func(c *selkie.Config) {
		c.Transport = &narrow{StreamTransport: c.Transport.(selkie.StreamTransport), rate: rate}
	}
}

func (n *narrow) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := n.StreamTransport.Dial(ctx, to)
	return narrowConn{conn, n}, err
}

func (n *narrow) Accept() (net.Conn, error) {
	conn, err := n.StreamTransport.Accept()
	return narrowConn{conn, n}, err
}

func (n *narrow) reserve(size int) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.free = time.Now().Add(max(time.Until(n.free), 0) + time.Duration(size)*time.Second/time.Duration(n.rate))
	return n.free
}

func (c narrowConn) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		size := min(len(b)-written, 8<<10)
		time.Sleep(time.Until(c.link.reserve(size)))
		size, err = c.Conn.Write(b[written : written+size])
		written += size
	}
	return written, err
}

func TestLeaveWaitsForAnswersThatAreBeingDownloaded(t *testing.T) {
	for callers, rate := range map[int]int{1: 700 << 10, 20: 12 << 20} {
		nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
			left, answered := make(chan error, 1), 0
			nodetest.Receive(nodes[1], func(m selkie.Message) {
				assert.Must(t, m.Respond(make([]byte, 1<<20)))
				if answered++; answered == callers {
					left <- errors.Join(nodes[1].Leave(t.Context()), nodes[1].Close())
				}
			})
			assert.Must(t, atOnce(callers, func() error { return nodetest.AskWithin(time.Minute, nodes[0], nodes[1], nil) }))
			assert.Must(t, <-left)
		}, upload(rate))
	}
}

func TestAnswersAreKeptWhileTheyAreDownloaded(t *testing.T) {
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		answer := make([]byte, 1<<20)
		nodetest.Receive(nodes[1], func(m selkie.Message) { assert.Must(t, m.Respond(answer)) })
		assert.Must(t, atOnce(30, func() error { return nodetest.AskWithin(time.Minute, nodes[0], nodes[1], nil) }))
	}, upload(1<<20))
}

func TestLeaveUnderRequestsLosesNoAcceptedAnswer(t *testing.T) {
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		var accepted, arrived atomic.Int64
		nodetest.Receive(nodes[1], func(m selkie.Message) {
			if time.Sleep(time.Millisecond); m.Respond(make([]byte, 5000)) == nil {
				accepted.Add(1)
			}
		})
		left := make(chan error, 1)
		time.AfterFunc(time.Second/4, func() { left <- nodes[1].Leave(t.Context()) })
		assert.WantError(t, "the last requests", atOnce(16, func() (err error) {
			for err == nil {
				if err = nodetest.AskWithin(time.Minute, nodes[0], nodes[1], nil); err == nil {
					arrived.Add(1)
				}
			}
			return err
		}), selkie.ErrNotMember)
		assert.Must(t, <-left)
		time.Sleep(time.Second)
		assert.Equal(t, "answers", arrived.Load(), accepted.Load())
	})
}

func TestRespondFailsAfterLeave(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		responded := make(chan error, 1)
		nodetest.Receive(b, func(m selkie.Message) { responded <- errors.Join(b.Leave(t.Context()), m.Respond(nil)) })
		_ = nodetest.AskWithin(time.Minute, a, b, nil)
		assert.WantError(t, "Respond", <-responded, swim.ErrLeft)
	})
}

func TestDeadlineAllowsForTheUploadOfTheQuestion(t *testing.T) {
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		want := time.Now().Add(3 * time.Second)
		nodetest.Receive(nodes[1], func(m selkie.Message) {
			got, _ := m.Deadline()
			assert.AtMost(t, "the error of the deadline", got.Sub(want).Abs(), 50*time.Millisecond)
			assert.Must(t, m.Respond(nil))
		})
		assert.Must(t, nodetest.AskWithin(time.Until(want), nodes[0], nodes[1], make([]byte, 1<<20)))
	}, upload(512<<10))
}

func TestSlowStreamsCarryEverythingWithoutDatagrams(t *testing.T) {
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		got := countMessages(nodes[1])
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return true } })
		fill(t, nodes[0].Map("m"), 500, 1000)
		for range 500 {
			assert.Must(t, nodes[0].Broadcast(make([]byte, 1000)))
		}
		time.Sleep(20 * time.Second)
		assert.Equal(t, "entries and broadcasts", []int{nodes[1].Stats().MapEntries, int(got.Load())}, []int{500, 500})
	}, upload(100<<10))
}

func TestMapsAreCopiedAtTheSpeedOfALongPath(t *testing.T) {
	for _, hasStreams := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			network.Latency = 50 * time.Millisecond
			network.CutStream = func(_, _ netip.AddrPort) bool { return !hasStreams }
			fill(t, nodetest.Start(t, network, parttest.Addr(0), upload(128<<10)).Map("m"), 2000, 1000)
			time.Sleep(10 * time.Second)
			n, began := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), time.Now()
			for n.Stats().MapEntries < 2000 && time.Since(began) < time.Minute {
				time.Sleep(time.Second / 10)
			}
			assert.AtMost(t, "copying 2 MB", time.Since(began), map[bool]time.Duration{true: 20, false: 12}[hasStreams]*time.Second)
			time.Sleep(time.Second)
		})
	}
}

func TestPayloadThatWasRefusedForCertainDoesNotArrive(t *testing.T) {
	for wait := receiveGrace - 300*time.Millisecond; wait < receiveGrace+300*time.Millisecond; wait += 100 * time.Millisecond {
		nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			network.Change(func(n *mem.Network) { n.Latency = 150 * time.Millisecond })
			var got atomic.Int64
			time.AfterFunc(wait, func() { nodetest.Receive(nodes[1], func(selkie.Message) { got.Add(1) }) })
			err := nodes[0].Send(t.Context(), nodes[1].Self().ID, nil)
			if time.Sleep(5 * time.Second); (err == nil) != (got.Load() == 1) || errors.Is(err, selkie.ErrUnconfirmed) {
				t.Errorf("Receive begins after %v and gets %d messages; Send returns %v", wait, got.Load(), err)
			}
		})
	}
}

func TestLargeSendEndsWhenItsMemberIsDown(t *testing.T) {
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		countMessages(nodes[1])
		time.AfterFunc(time.Second, func() { cutWhere(network, everyPath) }) // the open stream goes on
		began := time.Now()
		assert.WantError(t, "Send", nodes[0].Send(t.Context(), nodes[1].Self().ID, make([]byte, 1<<20)), selkie.ErrNotMember)
		assert.AtMost(t, "its time", time.Since(began), 40*time.Second)
		time.Sleep(time.Second)
	}, upload(16<<10))
}
