package simnet

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Protocols is a set of UDP and TCP.
type Protocols uint8

// The protocols that a cut can affect.
const (
	UDP Protocols = 1 << iota
	TCP
)

// Conditions describe all paths of a network. The zero value has no delay and no faults.
//
// The functions are never called concurrently, and must not call the network.
type Conditions struct {
	// Latency is the time from one host to another of the same zone, which is half of their round
	// trip.
	Latency time.Duration
	// ZoneLatency takes its place between hosts of different zones.
	ZoneLatency time.Duration
	// DatagramLoss and SegmentLoss are the shares of UDP and TCP packets that are lost at random,
	// from 0 to 1.
	DatagramLoss, SegmentLoss float64
	// LargestDatagram is how many bytes a datagram may carry, or 0 for any number. Larger ones
	// vanish, as in a tunnel that passes no fragments. Connections are not affected.
	LargestDatagram int
	// Cut returns the protocols whose packets vanish on a path. A connection needs both directions.
	// It may be nil.
	Cut func(from, to netip.AddrPort) Protocols
	// Reject returns the error with which a firewall answers new connections on a path, or nil.
	// Such a firewall also drops datagrams, and answers even if the path is cut. It may be nil.
	Reject func(from, to netip.AddrPort) error
	// Rules adds faults that are decided for each packet. It may be nil.
	Rules Rules
}

// Rules decide the fate of single packets. Like the functions of [Conditions], their methods are
// never called concurrently, and must not call the network.
type Rules interface {
	// LosesDatagram is called once for each datagram.
	LosesDatagram(from, to netip.AddrPort) bool
	// CutsConnection is called for each packet of a connection, in either direction.
	CutsConnection(dialler, listener netip.AddrPort) bool
	// Delay returns what is added to the latency of every path.
	Delay() time.Duration
}

// Fates counts what has become of the datagrams that have left their hosts.
type Fates struct {
	Sent      uint64
	Delivered uint64
	Lost      uint64 // A path has lost them.
	Dropped   uint64 // The queue of their socket was full.
	Nowhere   uint64 // No process was listening.
}

// Cutting returns a function for [Conditions.Cut] that cuts some protocols on the paths that a rule
// selects.
func Cutting(p Protocols, isCut func(from, to netip.AddrPort) bool) func(from, to netip.AddrPort) Protocols {
	return func(from, to netip.AddrPort) Protocols {
		if isCut(from, to) {
			return p
		}
		return 0
	}
}

// A Network connects hosts. Its methods, and those of its hosts, sockets and connections, may be
// called concurrently.
type Network struct {
	// mu guards everything in the network. It is released with unlock, which runs the events that
	// are due.
	mu         sync.Mutex
	conditions Conditions
	random     *rand.Rand
	hosts      map[netip.AddrPort]*Host
	events     eventQueue
	tracer     tracer
	fates      Fates
}

// New returns a network without hosts. The seed decides which packets are lost.
func New(seed uint64, c Conditions) *Network {
	n := &Network{conditions: c, random: rand.New(rand.NewPCG(seed, 0)), hosts: make(map[netip.AddrPort]*Host)}
	n.events.wake = func() {
		n.mu.Lock()
		n.unlock()
	}
	return n
}

func (n *Network) unlock() {
	n.events.runDue()
	n.mu.Unlock()
}

// Change calls a function that changes the conditions. Packets that are on their way arrive as
// planned.
func (n *Network) Change(change func(*Conditions)) {
	n.mu.Lock()
	defer n.unlock()
	change(&n.conditions)
}

// Host returns the machine at an address, and adds it if it is new.
func (n *Network) Host(at netip.AddrPort) *Host {
	n.mu.Lock()
	defer n.unlock()
	return n.host(at)
}

func (n *Network) host(at netip.AddrPort) *Host {
	at = netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
	h := n.hosts[at]
	if h == nil {
		h = &Host{network: n, addr: at, conns: make(map[*conn]struct{})}
		n.hosts[at] = h
	}
	return h
}

// Sent returns what all hosts together have sent so far.
func (n *Network) Sent() (sum Traffic) {
	n.mu.Lock()
	defer n.unlock()
	for _, h := range n.hosts {
		sum = sum.plus(h.sent, 1)
	}
	return sum
}

// Fates returns what has become of the datagrams so far.
func (n *Network) Fates() Fates {
	n.mu.Lock()
	defer n.unlock()
	return n.fates
}

// ResetConnections breaks all open connections at once, as a proxy does that is restarted.
func (n *Network) ResetConnections() {
	n.mu.Lock()
	defer n.unlock()
	for _, h := range n.hosts {
		for c := range h.conns {
			c.reset()
		}
	}
}

// CloseConnectionsOf ends the open connections of one machine, as its proxy does when it is killed.
// Each end reads that the other has closed its connection.
func (n *Network) CloseConnectionsOf(machine netip.Addr) {
	n.mu.Lock()
	defer n.unlock()
	for _, h := range n.hosts {
		for c := range h.conns {
			if h.addr.Addr() == machine || c.peer.host.addr.Addr() == machine {
				c.hasEnded = true
				c.reset()
			}
		}
	}
}

// Of returns the network of a *selkietest.Cluster, for the faults that only our own tests need.
// Package selkietest sets it.
var Of func(cluster any) *Network

// latency returns the time from one host to another.
func (n *Network) latency(from, to *Host) time.Duration {
	latency := n.conditions.Latency
	if from.zone != to.zone {
		latency = n.conditions.ZoneLatency
	}
	if n.conditions.Rules != nil {
		latency += n.conditions.Rules.Delay()
	}
	return latency + max(from.resources.Latency, to.resources.Latency)
}

// isCut reports whether a path drops all packets of a protocol.
func (n *Network) isCut(from, to *Host, p Protocols) bool {
	return from.isOff || to.isOff || n.conditions.Cut != nil && n.conditions.Cut(from.addr, to.addr)&p != 0
}

func (n *Network) rejection(from, to *Host) error {
	if n.conditions.Reject == nil {
		return nil
	}
	return n.conditions.Reject(from.addr, to.addr)
}

// losesDatagram decides the fate of the next datagram on a path.
func (n *Network) losesDatagram(from, to *Host) bool {
	if rules := n.conditions.Rules; rules != nil && rules.LosesDatagram(from.addr, to.addr) {
		return true
	}
	return n.isCut(from, to, UDP) || n.rejection(from, to) != nil || n.happens(n.conditions.DatagramLoss)
}

// isTooLarge reports whether all paths drop a datagram that carries so many bytes.
func (n *Network) isTooLarge(size int) bool {
	return n.conditions.LargestDatagram > 0 && size > n.conditions.LargestDatagram
}

// cutsConnection reports whether the rules drop the next packet of a connection.
func (n *Network) cutsConnection(dialler, listener *Host) bool {
	return n.conditions.Rules != nil && n.conditions.Rules.CutsConnection(dialler.addr, listener.addr)
}

// losesSegment decides the fate of the next segment on a path.
func (n *Network) losesSegment(from, to *Host) bool {
	return n.isCut(from, to, TCP) || n.isCut(to, from, TCP) || n.happens(n.conditions.SegmentLoss)
}

func (n *Network) happens(chance float64) bool { return chance > 0 && n.random.Float64() < chance }
