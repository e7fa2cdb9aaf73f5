package tcp

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/transport/mem"
)

// A pingingEnd is an end whose peer takes all data at once, as a proxy does.
type pingingEnd struct {
	*end
	pings atomic.Int32
}

// newPingingEnd connects to a peer that answers the opening with a byte, and each ping after a
// delay. The connection behaves as on Linux, where the system watches the acknowledgements.
func newPingingEnd(t *testing.T, answer byte, delay time.Duration) *pingingEnd {
	network := mem.NewNetwork()
	e := &pingingEnd{end: inMemory(t, network, 1, Config{})}
	listener := must(network.Listen(addr(2)))
	must(0, e.WriteTo([]byte{1}, addr(2)))
	peer := must(listener.Accept())
	opening := appendAddr([]byte(tcplink.Packets), addr(1))
	must(io.ReadFull(peer, opening))
	elapse(2 * maxAge) // The first datagram expires, so it brings no ping.
	must(peer.Write([]byte{answer}))
	synctest.Wait()
	p := e.peers.all()[0]
	p.change(func() { p.needsPings = false })

	go func() {
		frames := &frameReader{from: peer}
		for {
			_, s, err := frames.next()
			if err != nil {
				return
			}
			if s == ping {
				e.pings.Add(1)
				time.AfterFunc(delay, func() { peer.Write(appendSignal(nil, pong)) })
			}
		}
	}()
	return e
}

// sendFor sends a datagram every second.
func (e *pingingEnd) sendFor(d time.Duration) {
	for range d / time.Second {
		must(0, e.WriteTo([]byte{1}, addr(2)))
		elapse(time.Second)
	}
}

func TestAStallBeyondAProxyEndsTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newPingingEnd(t, welcome, time.Hour)
		e.sendFor(9 * time.Second)
		assert.Equal(t, "broken connections", len(e.broken), 0) // A timeout is no sign of a death.
		assert.Equal(t, "open connections", e.Status().Conns, 0)
	})
}

// A firewall resets a connection or lets it time out, and the system tells only one call of that.
func TestOnlyAPlainEndCountsAsClosedByThePeer(t *testing.T) {
	for _, test := range []struct {
		readErr, writeErr error
		want              bool
	}{
		{io.EOF, net.ErrClosed, true},
		{io.ErrUnexpectedEOF, syscall.EPIPE, true},
		{syscall.ECONNRESET, net.ErrClosed, false},
		{io.EOF, syscall.ECONNRESET, false},
		{io.EOF, syscall.ETIMEDOUT, false},
		{nil, nil, false},
	} {
		p := &packets{isDone: make(chan struct{}), writeErr: test.writeErr}
		close(p.isDone)
		assert.Equal(t, fmt.Sprint(test.readErr, " and ", test.writeErr), p.wasClosedByPeer(t.Context(), test.readErr), test.want)
	}
}

func TestPingsAreRareAndKeepAConnectionThatWorks(t *testing.T) {
	for _, test := range []struct {
		name   string
		answer byte
		delay  time.Duration
		pings  int32
	}{
		{"mutual connection", welcomeMutual, 0, 0},
		{"prompt peer", welcome, 0, 9},
		{"pausing peer", welcome, 5500 * time.Millisecond, 5},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newPingingEnd(t, test.answer, test.delay)
				e.sendFor(30 * time.Second)
				elapse(time.Minute) // An unused connection gets no pings.
				assert.Equal(t, "pings", e.pings.Load(), test.pings)
				assert.Equal(t, "broken connections", len(e.broken), 0)
			})
		})
	}
}
