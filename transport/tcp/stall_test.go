package tcp

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A stallingEnd is an end whose test plays the system: it says which connections have stalled, and
// what becomes of dials. The connections in fact go on delivering.
type stallingEnd struct {
	*end
	stalled                    sync.Map // Its keys are *packets.
	dials                      atomic.Int32
	isCut, isSlow, isRejecting atomic.Bool
}

type stallingNetwork struct {
	Network
	owner *stallingEnd
}

func (n stallingNetwork) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	n.owner.dials.Add(1)
	if n.owner.isRejecting.Load() {
		return nil, syscall.ECONNREFUSED
	}
	if n.owner.isCut.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if n.owner.isSlow.Load() {
		select {
		case <-time.After(2 * stallInterval):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return n.Network.Dial(ctx, to)
}

func newStallingEnd(t *testing.T, network *mem.Network, n int, ca *certtest.Cert) *stallingEnd {
	e := &stallingEnd{}
	transport := must(New(stallingNetwork{readingAhead{must(network.Listen(addr(n)))}, e}, member(ca)))
	transport.peers.isStalled = func(p *packets) bool {
		_, isStalled := e.stalled.Load(p)
		return isStalled
	}
	e.end = endOf(t, transport)
	return e
}

// stallAndSend stalls the connection to a peer, sends a datagram, and returns the connection.
func (e *stallingEnd) stallAndSend(to *stallingEnd) *packets {
	p := e.routeTo(to)
	e.stalled.Store(p, true)
	must(0, e.WriteTo([]byte{1}, to.LocalAddr()))
	return p
}

func (e *stallingEnd) routeTo(to *stallingEnd) *packets {
	e.peers.mu.Lock()
	defer e.peers.mu.Unlock()
	return e.peers.routes[to.LocalAddr()]
}

// withOldConnection runs a test with two ends whose connection is old enough to be replaced.
func withOldConnection(t *testing.T, test func(t *testing.T, a, b *stallingEnd)) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		network.Latency = 5 * time.Millisecond
		a := newStallingEnd(t, network, 1, ca)
		b := newStallingEnd(t, network, 2, ca)
		a.reaches(t, b.end, []byte{1})
		b.reaches(t, a.end, []byte{1})
		elapse(minReplacedAge)
		a.dials.Store(0)
		b.dials.Store(0)
		test(t, a, b)
		assert.Equal(t, "dropped datagrams", a.dropped.Load()+b.dropped.Load(), 0)
		assert.Equal(t, "refused callers", a.refused.Load()+b.refused.Load(), 0)
	})
}

// elapse lets virtual time pass, and waits for everything that is due by then.
func elapse(d time.Duration) {
	synctest.Sleep(d)
}

func TestAConnectionThatWorksCausesNoDial(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		a.reaches(t, b.end, []byte{1})
		assert.Equal(t, "dials", a.dials.Load(), 0)
	})
}

func TestAStalledConnectionIsReplacedOnceInTenSeconds(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		old := b.stallAndSend(a) // The higher address would lose a tie.
		elapse(time.Second)
		assert.Equal(t, "replaced", b.routeTo(a) != old, true)
		assert.Equal(t, "datagrams on both connections", len(a.got), 2)
		for range 9 {
			b.stallAndSend(a)
			elapse(time.Second)
		}
		assert.Equal(t, "dials", b.dials.Load(), 1)
		assert.Equal(t, "broken connections", len(a.broken)+len(b.broken), 0)
	})
}

func TestANodeWithAKeySendsNoDatagramTwice(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		node := *a.node.Load()
		node.HasKey = func() bool { return true }
		a.Attach(node)
		old := a.stallAndSend(b)
		elapse(time.Second)
		assert.Equal(t, "replaced", a.routeTo(b) != old, true)
		assert.Equal(t, "datagrams", len(b.got), 1)
	})
}

func TestNoFurtherConnectionRemainsIfBothSidesReplace(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		before := len(a.open.all())
		oldOfA := a.stallAndSend(b)
		oldOfB := b.stallAndSend(a)
		elapse(time.Second)
		assert.Equal(t, "replaced", a.routeTo(b) != oldOfA && b.routeTo(a) != oldOfB, true)
		assert.Equal(t, "connections", []int{len(a.open.all()), len(b.open.all())}, []int{before, before})
		assert.Equal(t, "broken connections", len(a.broken)+len(b.broken), 0)
	})
}

func TestAConnectionThatRecoversDuringTheDialStays(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		before := len(a.open.all())
		old := a.stallAndSend(b)
		elapse(time.Millisecond)
		a.stalled.Clear()
		elapse(time.Minute)
		assert.Equal(t, "dials", a.dials.Load(), 1)
		assert.Equal(t, "kept", a.routeTo(b) == old, true)
		assert.Equal(t, "connections", len(a.open.all()), before)
		assert.Equal(t, "datagrams", len(b.got), 1)
	})
}

func TestAReplacementOpensSoonAfterAnOutage(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		a.isCut.Store(true)
		old := a.stallAndSend(b)
		elapse(2 * time.Second)
		a.isCut.Store(false)
		elapse(stallInterval)
		assert.Equal(t, "replaced", a.routeTo(b) != old, true)
	})
}

func TestASlowDialReplacesOnlyAConnectionThatHasEnded(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		a.isSlow.Store(true)
		old := a.stallAndSend(b)
		elapse(patience)
		assert.Equal(t, "kept", a.routeTo(b) == old, true)
		old.close()
		elapse(dialTime)
		assert.Equal(t, "broken connections", len(a.broken), 0) // It was not the peer that closed it.
		assert.Equal(t, "connected", a.routeTo(b) != nil, true)
	})
}

func TestARejectionEndsAReplacement(t *testing.T) {
	withOldConnection(t, func(t *testing.T, a, b *stallingEnd) {
		a.isRejecting.Store(true)
		for range 100 {
			a.stallAndSend(b)
			elapse(time.Millisecond)
		}
		elapse(time.Minute)
		assert.Equal(t, "dials", a.dials.Load(), 1)
	})
}

func TestDialsToDeadMachinesAreBounded(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		a := newStallingEnd(t, network, 1, ca)
		var others []*stallingEnd
		for i := range 2 * maxReplacements {
			others = append(others, newStallingEnd(t, network, 2+i, ca))
			a.reaches(t, others[i].end, []byte{1})
		}
		elapse(minReplacedAge)
		a.dials.Store(0)
		a.isCut.Store(true)
		for _, other := range others {
			a.stallAndSend(other)
		}
		elapse(patience)
		for _, other := range others[:maxReplacements] {
			a.routeTo(other).close() // The system gives up.
		}
		elapse(time.Minute)
		assert.AtMost(t, "dials", int(a.dials.Load()), maxReplacements*int(patience/stallInterval+2))

		a.isCut.Store(false)
		waiting := others[maxReplacements]
		old := a.stallAndSend(waiting)
		elapse(time.Second)
		assert.Equal(t, "replaced afterwards", a.routeTo(waiting) != old, true)
	})
}
