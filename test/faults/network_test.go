package faults

import (
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/simnet"
)

const (
	udp = simnet.UDP
	tcp = simnet.TCP
)

type path struct{ from, to netip.AddrPort }

// A network is a simulated one whose faults add up until they are healed.
type network struct {
	*simnet.Network
	latency time.Duration
	cuts    map[path]simnet.Protocols // may be used only within Change
}

func newNetwork(latency time.Duration, seed uint64) *network {
	n := &network{latency: latency, cuts: map[path]simnet.Protocols{}}
	n.Network = simnet.New(seed, simnet.Conditions{
		Latency: latency,
		Cut:     func(from, to netip.AddrPort) simnet.Protocols { return n.cuts[path{from, to}] },
	})
	n.StartTrace()
	return n
}

func (n *network) cut(from, to netip.AddrPort, p simnet.Protocols) {
	n.Change(func(*simnet.Conditions) { n.cuts[path{from, to}] |= p })
}

// heal ends all cuts and all loss.
func (n *network) heal() {
	n.Change(func(c *simnet.Conditions) {
		c.DatagramLoss, c.SegmentLoss = 0, 0
		c.LargestDatagram = 0
		clear(n.cuts)
	})
}

// limit replaces the resources of a machine.
func (c *cluster) limit(h *host, r simnet.Resources) {
	h.resources = r
	c.network.Host(h.addr).Limit(r)
}

// limitUploads gives a rate to all machines, except those whose uploads are narrower already.
func (c *cluster) limitUploads(rate int) {
	for _, h := range c.hosts {
		if r := h.resources; r.Rate == 0 || r.Rate > rate {
			r.Rate = rate
			c.limit(h, r)
		}
	}
}
