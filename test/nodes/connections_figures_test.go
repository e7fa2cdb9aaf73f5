package nodes

import (
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/tcp"
)

var tlsMembers = flag.Int("tls-members", 80, "size of the cluster in TestFigureOfHandshakes, such as 1000")

// A tlsCrowd is a cluster on one machine, which completes a thousand handshakes in a second.
type tlsCrowd struct {
	nodes              []*selkie.Node
	handshakes, deaths atomic.Int64

	mu        sync.Mutex
	busyUntil time.Time
}

// awaitTurn counts a handshake, and lets it wait for the earlier ones.
func (c *tlsCrowd) awaitTurn() {
	c.handshakes.Add(1)
	c.mu.Lock()
	wait := max(time.Until(c.busyUntil), 0) + time.Millisecond
	c.busyUntil = time.Now().Add(wait)
	c.mu.Unlock()
	time.Sleep(wait)
}

// A crowdedPort lets the handshakes of its callers wait.
type crowdedPort struct {
	selkie.StreamTransport
	crowd *tlsCrowd
}

func (p crowdedPort) Accept() (net.Conn, error) {
	conn, err := p.StreamTransport.Accept()
	return &crowdedConn{Conn: conn, crowd: p.crowd}, err
}

type crowdedConn struct {
	net.Conn
	crowd    *tlsCrowd
	hasBegun bool
}

func (c *crowdedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && !c.hasBegun { // a test of the port sends nothing
		c.hasBegun = true
		c.crowd.awaitTurn()
	}
	return n, err
}

// joinCrowd starts all members at once, and waits until they know each other.
func joinCrowd[N nodetest.Network](t *testing.T, network N, size int) *tlsCrowd {
	c := &tlsCrowd{}
	ca := certtest.NewCA("ca")
	for i := range size {
		own := ca.Issue(certtest.Member()).Config(ca)
		own.CurvePreferences = []tls.CurveID{tls.CurveP256} // the cheapest in real time
		n := nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), func(cfg *selkie.Config) {
			cfg.Name, cfg.Transport = fmt.Sprint("node-", i), crowdedPort{cfg.Transport.(selkie.StreamTransport), c}
		}, nodetest.OverTCP(t, tcp.Config{TLS: func() *tls.Config { return own }}))
		go func() {
			for e := range n.Watch(t.Context()) {
				if e.Kind == selkie.EventDown {
					c.deaths.Add(1)
				}
			}
		}()
		c.nodes = append(c.nodes, nodetest.Receive(n, nodetest.Echo))
	}
	nodetest.Settle(t, c.nodes, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == size && n.Ready() == nil })
	return c
}

// write lets each member write 100 bytes every five seconds, and checks that the last writes arrive
// everywhere.
func (c *tlsCrowd) write(t *testing.T, rounds int) {
	var value string
	for round := range rounds {
		value = fmt.Sprintf("%100d", round)
		for i, n := range c.nodes {
			assert.Must(t, n.Map("ring").Set(parttest.Addr(i), []byte(value)))
			time.Sleep(5 * time.Second / time.Duration(len(c.nodes)))
		}
	}
	time.Sleep(3 * time.Second)
	for _, n := range c.nodes {
		for i := range c.nodes {
			if got, _ := n.Map("ring").Get(parttest.Addr(i)); string(got) != value {
				t.Fatalf("%v lacks the last write of member %d", n.Self(), i)
			}
		}
	}
}

// report logs the figures so far, and returns two of them.
func (c *tlsCrowd) report(t *testing.T, when string) (handshakes float64, mostConns int) {
	var conns, refuted int
	for _, n := range c.nodes {
		own := n.Stats().Connections
		conns, mostConns, refuted = conns+own, max(mostConns, own), refuted+int(n.Self().Incarnation)
	}
	handshakes = float64(c.handshakes.Load()) / float64(len(c.nodes))
	t.Logf("%s: %.1f handshakes and %d connections per member, at most %d connections, %d refutations, %d false deaths",
		when, handshakes, conns/len(c.nodes), mostConns, refuted, c.deaths.Load())
	return handshakes, mostConns
}

// Rules 12.1, 12.2 and 12.4.
func TestFigureOfHandshakes(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c := joinCrowd(t, mem.NewNetwork(), *tlsMembers)
		c.report(t, fmt.Sprint("joined after ", time.Since(began)))
		c.write(t, 3)
		if handshakes, _ := c.report(t, "after the writes"); handshakes > 30 {
			t.Errorf("%.1f handshakes per member, want at most 30", handshakes)
		}
		asker := c.nodes[len(c.nodes)-1]
		for r := range asker.RequestAll(t.Context(), nil, asker.Members()) {
			if r.Err != nil {
				t.Errorf("request to %v: %v", r.Member, r.Err)
			}
		}
		time.Sleep(70 * time.Second)
		// The transport keeps 48 connections, and a few may have opened since it last closed the
		// idle ones.
		if _, most := c.report(t, "70 s after a request to all"); most > 55 || c.deaths.Load() > 0 {
			t.Errorf("a member has %d connections, and there were %d false deaths", most, c.deaths.Load())
		}
		for _, n := range c.nodes {
			nodetest.WantStates(t, n, selkie.Alive, len(c.nodes))
		}
	})
}

// The survivors of an outage look for each other, which must not connect each of them to all the
// others. Rules 3.13 and 12.3.
func TestLossOfAZoneTakesFewHandshakes(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const size, survivors = 100, 50
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		c := joinCrowd(t, network, size)
		time.Sleep(30 * time.Second)

		before := c.handshakes.Load()
		began := time.Now()
		for _, n := range c.nodes[survivors:] {
			network.Host(n.Self().Addr()).PowerOff()
		}
		for _, n := range c.nodes[survivors:] {
			assert.Must(t, n.Close())
		}
		nodetest.Settle(t, c.nodes[:survivors], func(n *selkie.Node) bool {
			return nodetest.Count(n, selkie.Down) == size-survivors
		})
		took := time.Since(began)
		time.Sleep(time.Minute - took)

		handshakes := float64(c.handshakes.Load()-before) / survivors
		t.Logf("all know after %v, with %.1f handshakes per survivor in the first minute", took, handshakes)
		if handshakes > 15 {
			t.Errorf("%.1f handshakes per survivor, want at most 15", handshakes)
		}
		assert.Equal(t, "verdicts", c.deaths.Load(), survivors*(size-survivors))
	})
}

func TestSurveyOfALargeClusterTakesFewHandshakes(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const size = 45
	synctest.Test(t, func(t *testing.T) {
		c := joinCrowd(t, mem.NewNetwork(), size)
		time.Sleep(10 * time.Second)
		before, tested := c.handshakes.Load(), make(map[string]int)
		for r := range c.nodes[0].RequestAll(t.Context(), []byte(inspect.SurveyQuestion), c.nodes[0].Members()) {
			survey, ok := inspect.ParseSurvey(r.Payload)
			if !ok {
				t.Fatalf("survey of %v: %v", r.Member, r.Err)
			}
			for at, rtt := range survey.RTTs {
				if paths, isTried := survey.Paths[at]; rtt >= 0 && isTried && paths == (inspect.Paths{}) {
					tested[at]++
				}
			}
		}
		assert.AtMost(t, "handshakes per member", int(c.handshakes.Load()-before)/size, 8)
		for i := range size {
			assert.Equal(t, "working paths to "+parttest.Addr(i), tested[parttest.Addr(i)], 3)
		}
	})
}
