package probe

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/tcp"
)

// A cluster has members with default settings. Member i is in zone i % zones, and has a tag that
// says so.
type cluster struct {
	network
	t        *testing.T
	random   *rand.Rand
	paths    *simnet.Network
	members  []*selkie.Node
	arrivals *arrivals
	figures  []figure
	key      selkie.Key
	ca       *certtest.Cert
}

func addrOf(member int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(member / 250), byte(1 + member%250)}), 7946)
}

// startCluster returns members that have known each other for a while.
func startCluster(t *testing.T, n network, size int) *cluster {
	c := &cluster{network: n, t: t, random: rand.New(rand.NewPCG(1, 0)), arrivals: &arrivals{size: size, zones: n.zones}}
	c.paths = simnet.New(1, simnet.Conditions{Latency: n.localRoundTrip() / 2, ZoneLatency: n.roundTrip / 2})
	c.key = selkie.NewKey()
	c.ca = certtest.NewCA("ca")
	for i := range size {
		c.start(i, c.key, c.ca)
		sleep(20*ms + time.Duration(c.random.Int64N(int64(10*ms))))
	}
	for began := time.Now(); slices.ContainsFunc(c.members, c.isJoining); sleep(time.Second) {
		if time.Since(began) > 2*time.Minute {
			t.Fatal("the members have not joined in two minutes")
		}
	}
	sleep(15 * time.Second)
	c.paths.Change(func(all *simnet.Conditions) {
		all.DatagramLoss, all.SegmentLoss = float64(n.loss)/100, float64(n.loss)/100
	})
	return c
}

// start starts a member, which notes what reaches it and answers each request with 100 bytes, or an
// empty one with 4 kB.
func (c *cluster) start(i int, key selkie.Key, ca *certtest.Cert) {
	host, zone := c.paths.Host(addrOf(i)), fmt.Sprint("zone-", i%c.zones)
	host.SetZone(zone)
	socket := host.Listen()
	cfg := selkie.Config{
		Transport: socket, Keys: []selkie.Key{key}, Tags: map[string]string{"zone": zone},
		Seeds: []string{addrOf(0).String(), addrOf(1).String(), addrOf(2).String()},
	}
	if c.isTLS {
		own := ca.Issue(certtest.Member()).Config(ca)
		own.CurvePreferences = []tls.CurveID{tls.CurveP256} // It is the cheapest in real time.
		transport, err := tcp.New(socket, tcp.Config{TLS: func() *tls.Config { return own }})
		assert.Must(c.t, err)
		cfg.Transport, cfg.Keys = transport, nil
	}
	node, err := selkie.Start(c.t.Context(), cfg)
	assert.Must(c.t, err)
	c.t.Cleanup(func() { node.Close() })
	c.members = append(c.members, node)
	go func() {
		for e := range node.Map(mapName).Watch(c.t.Context()) {
			c.arrivals.note(i, e.Value)
		}
	}()
	go func() {
		for m := range node.Receive(c.t.Context()) {
			if m.Kind == selkie.KindBroadcast {
				c.arrivals.note(i, m.Payload)
			} else if len(m.Payload) == 0 {
				_ = m.Respond(make([]byte, largeAnswer))
			} else {
				m.Respond(make([]byte, smallSize))
			}
		}
	}()
}

func (c *cluster) isJoining(n *selkie.Node) bool {
	alive := 0
	for m := range n.Members() {
		if m.State == selkie.Alive {
			alive++
		}
	}
	return n.Ready() != nil || alive < len(c.members)
}
