package e2e

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A firewall can drop the segments of open streams, which a mem.Network leaves alone.
type firewall struct {
	selkie.StreamTransport
	isRaised atomic.Bool
}

func (f *firewall) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return f.filter(f.StreamTransport.Dial(ctx, to))
}

func (f *firewall) Accept() (net.Conn, error) { return f.filter(f.StreamTransport.Accept()) }

func (f *firewall) filter(conn net.Conn, err error) (net.Conn, error) {
	closed := make(chan struct{})
	return filteredConn{conn, f, closed, sync.OnceFunc(func() { close(closed) })}, err
}

type filteredConn struct {
	net.Conn
	firewall  *firewall
	closed    <-chan struct{}
	noteClose func()
}

func (c filteredConn) Write(b []byte) (int, error) {
	if c.firewall.isRaised.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c filteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.firewall.isRaised.Load() {
		<-c.closed
		return 0, net.ErrClosed
	}
	return n, err
}

func (c filteredConn) Close() error {
	c.noteClose()
	return c.Conn.Close()
}

// A fullLink describes a member that writes more than its upload carries.
type fullLink struct {
	members, kilobits, valueSize int
	roundTrip                    time.Duration
}

func (l fullLink) String() string {
	return fmt.Sprintf("%d members, %d kbit, values of %d bytes, %v", l.members, l.kilobits, l.valueSize, l.roundTrip)
}

// run runs a test while the member writes. The test may block its TCP.
func (l fullLink) run(t *testing.T, test func(t *testing.T, writer *selkie.Node, block func())) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for what is still in a queue
		network := mem.NewNetwork()
		network.Latency = l.roundTrip / 2
		seeds, at := nodetest.Seeds(parttest.Addr(0)), parttest.Addr(l.members-1)
		for i := range l.members - 1 {
			nodetest.Start(t, network, parttest.Addr(i), seeds)
			time.Sleep(37 * time.Millisecond)
		}
		wall := &firewall{}
		link := &meteredLink{StreamTransport: wall, segment: make(chan struct{}, 1)}
		writer := nodetest.Start(t, network, at, seeds, func(c *selkie.Config) {
			wall.StreamTransport, c.Transport = c.Transport.(selkie.StreamTransport), link
		})
		time.Sleep(20 * time.Second)

		link.limit(l.kilobits * kilobit)
		ctx, stop := context.WithCancel(t.Context())
		var writing sync.WaitGroup
		defer writing.Wait()
		defer stop()
		writing.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				assert.Must(t, writer.Map("m").Set(strconv.Itoa(i), make([]byte, l.valueSize)))
				time.Sleep(time.Duration(l.valueSize) * time.Second / 30_000)
			}
		})
		test(t, writer, func() {
			network.Change(func(n *mem.Network) {
				n.CutStream = func(from, to netip.AddrPort) bool { return from.String() == at || to.String() == at }
			})
			wall.isRaised.Store(true)
		})
	})
}

// timeToNameFirewall blocks the writer's TCP after it has written for a while, and returns how soon it reports that.
func (l fullLink) timeToNameFirewall(t *testing.T, after time.Duration) (took time.Duration) {
	l.run(t, func(t *testing.T, writer *selkie.Node, block func()) {
		stayWell(t, after, writer)
		block()
		began := time.Now()
		for ; nodetest.ProblemOf(writer, selkie.ProblemStreams) == "" && took < 3*noticeTime; took = time.Since(began) {
			time.Sleep(100 * time.Millisecond)
		}
	})
	return took
}

// busyRoundTrip is so long that a member counts as busy, and so short that its probes succeed.
const busyRoundTrip = 450 * time.Millisecond

func TestFirewallRaisedOnAFullLinkIsNamedInTime(t *testing.T) {
	for l, most := range map[fullLink]time.Duration{
		{4, 256, 60_000, 20 * time.Millisecond}:  noticeTime,
		{4, 256, 60_000, 300 * time.Millisecond}: noticeTime,
		{4, 512, 60_000, busyRoundTrip}:          2 * noticeTime, // a busy member may otherwise wait for a minute
	} {
		t.Run(l.String(), func(t *testing.T) {
			assert.AtMost(t, "time until the problem", l.timeToNameFirewall(t, 8*time.Second), most)
		})
	}
}

func TestFullLinkIsNotTakenForAFirewall(t *testing.T) {
	for _, l := range []fullLink{{4, 256, 60_000, 20 * time.Millisecond}, {4, 256, 60_000, busyRoundTrip}, {8, 256, 1000, busyRoundTrip}} {
		t.Run(l.String(), func(t *testing.T) {
			l.run(t, func(t *testing.T, writer *selkie.Node, _ func()) { stayWell(t, 90*time.Second, writer) })
		})
	}
}
