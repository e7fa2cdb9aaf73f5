package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A World is a cluster under virtual time: a clock, a network and nodes.
type World struct {
	// Unchecked delivers damaged packets to the nodes, as a transport without a checksum
	// does. The members then learn things that are not true, and the promises about their
	// content are not checked.
	Unchecked bool
	// Backlog is how many packets a socket holds while its node does not read. If zero,
	// 256.
	Backlog int
	// Watch switches the checks on. New sets it. Without it a world takes less memory and
	// time, and finds no violations.
	Watch bool
	// Carries, if set, reports whether a message has room for updates. The updates of
	// other messages are lost.
	Carries func(swim.Message) bool
	// Trace, if set, is called for every event.
	Trace func(Event)
	// Halt, if set, is called for every violation. If it returns true, the world halts
	// after the current step.
	Halt func(Violation) bool
	// Violations are the broken promises, in the order in which they were found. A world
	// keeps the first 64.
	Violations []Violation

	seed    uint64
	profile Profile
	now     swim.Instant
	step    uint64 // steps so far
	queue   queue
	nodes   []*Node
	codec   checkedCodec

	connections *connections // nil unless packets travel over connections

	impairments []*Impairment
	sampler     [][]sampler                                     // for the links of the profile
	linkRNG     *rng                                            // for the links of the profile
	buffers     [][]byte                                        // free memory for packets
	onPacket    []func(n *Node, p *swim.Packet[ID], wrote bool) // called for each packet that a node writes or reads
	current     *Node                                           // the node that handles an input now
	oracle      *oracle
	reporter    *reporter
	hash        uint64
	halted      bool
	misused     bool              // an owner called random inputs, or took the identity of a member of another cluster
	ported      bool              // see Plan.Ported
	keyring     keyring           // the keys, if packets are sealed
	keepGoing   func(*World) bool // called now and then; false halts the world
}

// New returns a world without nodes. Two worlds with the same seed, the same profile and
// the same calls run alike.
func New(seed uint64, p Profile) *World {
	w := &World{Watch: true, seed: seed, profile: p, linkRNG: newRNG(seed, "wire")}
	w.codec = checkedCodec{p.Wire.Codec(), w}
	if w.sealed() {
		w.addKey()
		w.keyring.file, w.keyring.retired, w.keyring.forgers = keyFile{0}, map[int]time.Duration{}, map[forger]*sealer{}
	}
	for range p.Links {
		w.sampler = append(w.sampler, make([]sampler, len(p.Links)))
	}
	w.oracle = newOracle(w)
	w.reporter = &reporter{w: w}
	return w
}

// Now returns the time since the world began.
func (w *World) Now() swim.Instant { return w.now }

// Hash returns a hash over everything that happened so far.
func (w *World) Hash() uint64 { return w.hash }

// Nodes returns all nodes. The number of a node is its index.
func (w *World) Nodes() []*Node { return w.nodes }

// Node returns the node with this number.
func (w *World) Node(number uint32) *Node { return w.nodes[number] }

// Traffic returns the total traffic that all nodes have sent.
func (w *World) Traffic() Traffic {
	var sum Traffic
	for _, n := range w.nodes {
		sum.Packets += n.Traffic.Packets
		sum.Bytes += n.Traffic.Bytes
	}
	return sum
}

// Add adds a node and returns it. [Node.Start] starts it. Its seeds are the nodes 0 to 2.
// The nodes are spread evenly over the regions of the profile.
func (w *World) Add() *Node {
	n := &Node{world: w, number: uint32(len(w.nodes)), Seeds: Nodes(0, 1, 2), rng: newRNG(w.seed, "node", uint64(len(w.nodes))),
		dialRNG: newRNG(w.seed, "dials", uint64(len(w.nodes)))}
	n.Region = len(w.nodes) % len(w.profile.Links)
	n.file = w.keyring.file
	w.nodes = append(w.nodes, n)
	return n
}

// Grow adds nodes and starts them.
func (w *World) Grow(count int) {
	for range count {
		w.Add().Start(Boot{})
	}
}

// At calls a function at an instant, or at once if the instant has passed.
func (w *World) At(at swim.Instant, do func()) {
	w.queue.add(queuedEvent{at: max(at, w.now), cause: w.step, kind: queuedCall, do: do}, rankPlan)
}

// After calls a function when the time has passed.
func (w *World) After(d time.Duration, do func()) { w.At(w.now.Add(d), do) }

// OnPacket calls a function for each packet that a node writes or reads.
func (w *World) OnPacket(f func(n *Node, p *swim.Packet[ID], wrote bool)) {
	w.onPacket = append(w.onPacket, f)
}

// Run lets time pass. It returns early if the world halts.
func (w *World) Run(d time.Duration) {
	end := w.now.Add(d)
	for {
		at, ok := w.queue.next()
		if !ok || at > end || w.halted {
			break
		}
		w.Step()
	}
	if !w.halted {
		w.now = end
	}
}

// RunUntil lets time pass until a condition holds, but no longer than the limit. It
// checks the condition every 100 ms, and reports whether it held.
func (w *World) RunUntil(most time.Duration, so func() bool) bool {
	for end := w.now.Add(most); !so(); {
		if w.now >= end || w.halted {
			return false
		}
		w.Run(min(100*time.Millisecond, end.Sub(w.now)))
	}
	return true
}

// Step runs the next event. It reports whether there was one. A world that has halted
// runs no more events.
func (w *World) Step() bool {
	if w.keepGoing != nil && w.step%askEvery == 0 && !w.keepGoing(w) {
		w.halted = true
	}
	if w.halted || w.queue.heap.Len() == 0 {
		return false
	}
	ev, ref := w.queue.take()
	w.now = max(w.now, ev.at)
	w.step++
	w.dispatch(ev)
	w.queue.done(ref)
	return true
}

// The order of events at one instant: first calls, then packets, then timer events in the
// order of their kinds.
const (
	rankPlan = iota
	rankPacket
	rankTimer
)

func (w *World) dispatch(ev *queuedEvent) {
	switch ev.kind {
	case queuedCall:
		ev.do()
	case queuedPacket:
		ev.node.arrive(ev)
	case queuedTimer:
		ev.node.due(ev)
	case queuedWake:
		if ev.epoch == ev.node.epoch {
			ev.node.catchUp()
		}
	}
}

// socketSize returns how many packets a socket holds.
func (w *World) socketSize() int {
	return cmp.Or(w.Backlog, 256)
}

// send sends a packet to an address.
func (w *World) send(dst ID, f flight) {
	if dst.Node >= uint32(len(w.nodes)) {
		return // a made-up member
	}
	from, to := f.from, w.nodes[dst.Node].receiver()
	f.to, f.cluster = to, from.clusterNumber()
	link := &w.profile.Links[from.Region][to.Region]
	out := outcome{delay: w.sampler[from.Region][to.Region].draw(link.Latency, w.linkRNG)}
	for _, i := range w.impairments {
		if out.lost == "" && i.applies(from.number, to.number) {
			if i.decide(f, &out); out.lost != "" {
				w.loseBy(f, out.lost, i.name)
				return
			}
		}
	}
	if w.Trace != nil {
		w.emit(Event{Node: from.number, Kind: EventSend, Peer: to.number, Data: f.clear(), Cause: f.cause, Text: f.sealed.kind()})
	}
	f.data = w.copyOf(f.data)
	if out.flip > 0 {
		bit := out.flip - 1
		f.data[bit/8] ^= 1 << (bit % 8)
		switch {
		case f.sealed != nil:
			f.damaged = true // the receiver must notice it
		case !w.Unchecked && !out.unchecked:
			w.lose(f, "checksum")
			w.release(f.data)
			return
		default:
			w.oracle.distrust("a damaged packet")
		}
	}
	for _, later := range out.copies {
		double := f
		double.data = w.copyOf(f.data)
		w.deliverAfter(double, out.delay+later)
	}
	if out.keeper != nil {
		out.keeper.keep(f, out.delay)
		return
	}
	w.deliverAfter(f, out.delay)
}

// dropLate drops the packets that would arrive later than the limit. A slow path could
// otherwise deliver packets long after it was healed.
func (w *World) dropLate(most time.Duration) {
	late := w.now.Add(most)
	for e := range w.queue.heap.All() {
		if ev := w.queue.table[e.Ref]; ev.kind == queuedPacket && ev.at > late {
			w.lose(ev.flight(), "late")
			w.release(ev.data)
			*ev = queuedEvent{at: ev.at, kind: queuedCall, do: func() {}}
		}
	}
}

// isCut reports whether an impairment cuts the path.
func (w *World) isCut(from, to uint32) bool {
	return slices.ContainsFunc(w.impairments, func(i *Impairment) bool { return i.Link.Cut && i.applies(from, to) })
}

// deliverAfter delivers a packet after a delay. The flight owns its data.
func (w *World) deliverAfter(f flight, delay time.Duration) {
	w.queue.add(queuedEvent{at: w.now.Add(delay), cause: f.cause, kind: queuedPacket, node: f.to, from: f.from, cluster: f.cluster, data: f.data, edges: f.edges, sealed: f.sealed, damaged: f.damaged}, rankPacket)
}

// lose records that a packet is lost.
func (w *World) lose(f flight, why string) { w.loseBy(f, why, "") }

// loseBy records that a packet is lost because of an impairment.
func (w *World) loseBy(f flight, why, by string) {
	w.oracle.lost(why)
	if w.Trace != nil {
		w.emit(Event{Node: f.from.number, Kind: EventLost, Peer: f.to.number, Data: f.clear(), Cause: f.cause, Text: why, By: by})
	}
}

// copyOf returns a copy of a packet, in memory that is reused.
func (w *World) copyOf(data []byte) []byte {
	var b []byte
	if n := len(w.buffers); n > 0 {
		b = w.buffers[n-1]
		w.buffers = w.buffers[:n-1]
	}
	return append(b[:0], data...)
}

// release returns the memory of a packet for reuse.
func (w *World) release(data []byte) {
	if len(w.buffers) < 1<<13 {
		w.buffers = append(w.buffers, data)
	}
}

// Partition cuts all paths between the groups until the partition ends. A node outside
// all groups keeps all its paths.
func (w *World) Partition(groups ...Set) *Partition {
	p := &Partition{}
	for i, a := range groups {
		for j, b := range groups {
			if i != j {
				name := fmt.Sprint("partition ", w.step, i, j)
				p.cuts = append(p.cuts, w.Impair(name, a, b, Link{Cut: true}))
			}
		}
	}
	return p
}

// A Partition is a cut between groups of nodes.
type Partition struct{ cuts []*Impairment }

// End heals the partition.
func (p *Partition) End() {
	for _, cut := range p.cuts {
		cut.End()
	}
}

// timers returns the number of queued timer events of a node.
func (w *World) timers(n *Node) int {
	count := 0
	for _, ev := range w.queue.table {
		if ev.kind == queuedTimer && ev.node == n && ev.epoch == n.epoch {
			count++
		}
	}
	return count
}

// others returns all nodes outside a set.
func (w *World) others(but Set) Set {
	others := Set{}
	for _, n := range w.nodes {
		if !but.Has(n.number) {
			others = append(others, n.number)
		}
	}
	return others
}
