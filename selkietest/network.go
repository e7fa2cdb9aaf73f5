package selkietest

import (
	"cmp"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/simnet"
)

// This file has the network of a cluster, and the faults of its paths.

const (
	maxMembers = 250
	// lanLatency is the time from one machine to another, until the test sets its own.
	lanLatency = 500 * time.Microsecond
)

var clientAddr = netip.MustParseAddr("10.0.1.1")

func memberAddr(number int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(number)}) }

// A network connects machines, each of which has one IP address.
type network struct {
	engine *simnet.Network
	faults faults   // The engine's mutex guards them.
	names  sync.Map // It has the address of each member by its name.
}

func init() {
	simnet.Of = func(cluster any) *simnet.Network { return cluster.(interface{ engine() *simnet.Network }).engine() }
}

func (c *Cluster[P]) engine() *simnet.Network { return c.network.engine }

// A link leads from one machine to another.
type link struct{ from, to netip.Addr }

// faults are the reasons why packets vanish between machines.
type faults struct {
	isOff    map[netip.Addr]bool
	sides    map[netip.Addr]int // The members that no partition has named are on the side 0.
	lastSide int
	cuts     map[link]bool
	lacksUDP map[netip.Addr]bool
}

func newNetwork() *network {
	n := &network{faults: faults{
		isOff:    make(map[netip.Addr]bool),
		sides:    make(map[netip.Addr]int),
		cuts:     make(map[link]bool),
		lacksUDP: make(map[netip.Addr]bool),
	}}
	n.engine = simnet.New(0, simnet.Conditions{Latency: lanLatency, ZoneLatency: lanLatency, Cut: n.faults.cut})
	return n
}

// cut returns the protocols whose packets vanish on a path.
func (f *faults) cut(source, destination netip.AddrPort) simnet.Protocols {
	from, to := source.Addr(), destination.Addr()
	switch {
	case from == to:
		return 0
	case f.isOff[from], f.isOff[to], f.cuts[link{from, to}], !f.areOnOneSide(from, to):
		return simnet.UDP | simnet.TCP
	case f.lacksUDP[from], f.lacksUDP[to]:
		return simnet.UDP
	}
	return 0
}

func (f *faults) areOnOneSide(a, b netip.Addr) bool {
	return f.sides[a] == f.sides[b] || a == clientAddr || b == clientAddr
}

func (n *network) change(change func(*faults)) {
	n.engine.Change(func(*simnet.Conditions) { change(&n.faults) })
}

func (n *network) areOnOneSide(a, b netip.Addr) (are bool) {
	n.change(func(f *faults) { are = f.areOnOneSide(a, b) })
	return are
}

func (n *network) isPartitioned() (is bool) {
	n.change(func(f *faults) { is = len(f.sides) > 0 })
	return is
}

// boot powers a machine on, for a new process.
func (n *network) boot(ip netip.Addr, zone string) *Machine {
	n.change(func(f *faults) { delete(f.isOff, ip) })
	m := &Machine{network: n, ip: ip, zone: zone}
	m.dialler = m.open(dialPort)
	return m
}

func (n *network) setName(name string, ip netip.Addr) { n.names.Store(name, ip) }

// resolve returns the address that HOST:PORT stands for.
func (n *network) resolve(address string) (netip.AddrPort, error) {
	host, port, _ := strings.Cut(address, ":")
	if ip, isMember := n.names.Load(host); isMember {
		address = net.JoinHostPort(ip.(netip.Addr).String(), port)
	}
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return at, &net.AddrError{Err: "selkietest knows only IP addresses and the names of members, with a port", Addr: address}
	}
	return at, nil
}

// Partition separates some members from all others, until [Cluster.Heal]. Packets vanish without an
// error, also those of open connections. Each call makes a further side.
func (c *Cluster[P]) Partition(side ...*Member[P]) {
	c.Logf("a partition separates %s", namesOf(side))
	c.network.change(func(f *faults) {
		f.lastSide++
		for _, m := range side {
			f.sides[m.ip] = f.lastSide
		}
	})
}

// Cut lets the packets between two members vanish, until [Cluster.Heal]. Both still reach all
// others.
func (c *Cluster[P]) Cut(a, b *Member[P]) {
	c.Logf("the link between %s and %s is cut", a.name, b.name)
	c.network.change(func(f *faults) {
		f.cuts[link{a.ip, b.ip}] = true
		f.cuts[link{b.ip, a.ip}] = true
	})
}

// CutOneWay is like Cut for the packets from one member to another. Datagrams still travel the
// other way, but TCP needs both.
func (c *Cluster[P]) CutOneWay(from, to *Member[P]) {
	c.Logf("the link from %s to %s is cut", from.name, to.name)
	c.network.change(func(f *faults) { f.cuts[link{from.ip, to.ip}] = true })
}

// BlockUDP lets all datagrams from and to some members vanish, until [Cluster.Heal].
func (c *Cluster[P]) BlockUDP(members ...*Member[P]) {
	c.Logf("UDP is blocked for %s", namesOf(members))
	c.network.change(func(f *faults) {
		for _, m := range members {
			f.lacksUDP[m.ip] = true
		}
	})
}

// SetLoss lets all paths lose a share of their packets, from 0 to 1, until [Cluster.Heal].
func (c *Cluster[P]) SetLoss(share float64) {
	c.t.Helper()
	if !(share >= 0 && share <= 1) {
		c.t.Fatalf("selkietest: a loss is a share from 0 to 1, not %v", share)
	}
	c.Logf("the network loses %.3g%% of the packets", 100*share)
	c.network.setLoss(share)
}

func (n *network) setLoss(share float64) {
	n.engine.Change(func(c *simnet.Conditions) {
		c.DatagramLoss = share
		c.SegmentLoss = share
	})
}

// SetLatency sets the time that a packet takes within a zone, and from one zone to another. Each is
// half of a round trip, and 0.5 ms at first. Heal does not change them.
func (c *Cluster[P]) SetLatency(inZone, betweenZones time.Duration) {
	c.t.Helper()
	if inZone <= 0 || betweenZones <= 0 {
		c.t.Fatal("selkietest: a latency must be positive, or a busy program would stop the virtual clock")
	}
	c.Logf("the latency is %v in a zone, and %v between zones", inZone, betweenZones)
	c.network.engine.Change(func(c *simnet.Conditions) {
		c.Latency = inZone
		c.ZoneLatency = betweenZones
	})
}

func (n *network) latencies() (inZone, betweenZones time.Duration) {
	n.engine.Change(func(c *simnet.Conditions) { inZone, betweenZones = c.Latency, c.ZoneLatency })
	return inZone, betweenZones
}

// Heal ends all partitions, cuts, blocks and loss. It starts no member.
func (c *Cluster[P]) Heal() {
	c.Logf("the network heals")
	c.network.setLoss(0)
	c.network.change(func(f *faults) {
		clear(f.sides)
		clear(f.cuts)
		clear(f.lacksUDP)
	})
}

func namesOf[P any](members []*Member[P]) string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = m.name
	}
	return cmp.Or(strings.Join(names, ", "), "nobody")
}
