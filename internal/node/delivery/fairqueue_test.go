package delivery_test

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A fairQueue delays the streams of a caller as a full fair queue does at its worst. Datagrams
// pass at once. So does a single segment to a relay, while one to the callee misses its turn.
type fairQueue struct {
	selkie.StreamTransport

	callee netip.AddrPort
	isFull atomic.Bool
	// dropsDial makes the next dial time out, and the queue is full from then on.
	dropsDial atomic.Bool
	// isNarrow makes the link carry 48 kbit/s while the queue is not full.
	isNarrow atomic.Bool
}

func (q *fairQueue) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if q.dropsDial.CompareAndSwap(true, false) {
		<-ctx.Done()
		q.isFull.Store(true)
		return nil, context.Cause(ctx)
	}
	conn, err := q.StreamTransport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return queuedConn{Conn: conn, queue: q, to: to}, nil
}

type queuedConn struct {
	net.Conn

	queue *fairQueue
	to    netip.AddrPort
}

func (c queuedConn) Write(b []byte) (int, error) {
	const twoSegments = 2 * 1448
	switch {
	case c.queue.isNarrow.Load():
		time.Sleep(time.Duration(len(b)) * time.Second / 6000)
	case !c.queue.isFull.Load():
	case len(b) > twoSegments:
		time.Sleep(8 * time.Second)
	case c.to == c.queue.callee:
		time.Sleep(1500 * time.Millisecond)
	}
	return c.Conn.Write(b)
}

// behindAFairQueue runs a test in a world of three members, and passes it the caller's queue.
func behindAFairQueue(t *testing.T, test func(*world, *fairQueue)) {
	t.Helper()
	var queues []*fairQueue
	addQueue := func(cfg *selkie.Config) {
		transport, _ := cfg.Transport.(selkie.StreamTransport)
		queue := &fairQueue{StreamTransport: transport}
		queues = append(queues, queue)
		cfg.Transport = queue
	}
	inWorld(t, 3, func(w *world) {
		queues[1].callee = w.nodes[2].Self().Addr()
		test(w, queues[1])
		time.Sleep(10 * time.Second) // The delayed writes end.
	}, addQueue)
}

// Rule Q7.
func TestAFullFairQueueMovesNoOpenStreamToADetour(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*fairQueue){
		"the first stream opens":    func(q *fairQueue) { q.isFull.Store(true) },
		"the first dial is dropped": func(q *fairQueue) { q.dropsDial.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			behindAFairQueue(t, func(w *world, q *fairQueue) {
				const size = 20_000
				begin(q)
				r := w.runWhole(load{rate: 1, size: size, lasts: time.Second, timeout: 25 * time.Second})
				assert.AtMost(w.t, "bytes of the relay", r.ofOthers.Payload, size/2)
			})
		})
	}
}

// A comparison is slow on such a link, although nothing else uses it.
func TestACallLeavesItsOpenStreamIfTCPIsCutOnANarrowLink(t *testing.T) {
	t.Parallel()
	behindAFairQueue(t, func(w *world, q *fairQueue) {
		w.runWhole(load{
			rate: 1000, size: 5000, handler: 40 * time.Millisecond,
			lasts: time.Second / 50, timeout: time.Second,
		})
		w.cut(simnet.TCP, between)
		q.isNarrow.Store(true)
		w.runWhole(load{rate: 1, size: 5000, lasts: time.Second, timeout: 9 * time.Second})
	})
}
