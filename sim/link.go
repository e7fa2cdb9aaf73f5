package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Link says what happens to packets on their way. The zero value delivers each packet
// at once.
//
// Several links can apply to one packet: the link between the regions, and each
// impairment of the path. Their latencies add up, and each can lose the packet.
type Link struct {
	Latency Latency
	// Drift is added to the latency for each minute since the link began.
	Drift time.Duration `json:",omitempty"`
	// Cut loses all packets.
	Cut bool `json:",omitempty"`
	// Clog holds all packets back until the impairment ends, and then delivers them at
	// once. Queue.Length limits their number.
	Clog bool `json:",omitempty"`
	// Loss is the probability that a packet is lost.
	Loss float64 `json:",omitempty"`
	// Burst loses packets in bursts. Each path has its own bursts.
	Burst Burst `json:",omitzero"`
	// MaxSize loses larger packets, as a path with a small MTU does. Zero means no limit.
	MaxSize int `json:",omitempty"`
	// Queue limits the packets per second.
	Queue Queue `json:",omitzero"`
	// Duplicate is the probability that a packet is duplicated. It then arrives up to
	// Copies more times (at least once), each up to Spread later.
	Duplicate float64       `json:",omitempty"`
	Copies    int           `json:",omitempty"`
	Spread    time.Duration `json:",omitempty"`
	// Hold is the probability that a packet is held back until the next one has passed.
	Hold float64 `json:",omitempty"`
	// Replay is the probability that an old packet arrives again together with a new one.
	Replay float64 `json:",omitempty"`
	// Flip is the probability that one bit of a packet flips. The receiver drops the
	// packet, unless World.Unchecked or Unchecked is set.
	Flip      float64 `json:",omitempty"`
	Unchecked bool    `json:",omitempty"`
}

// A Burst is the loss model of Gilbert and Elliott. A path is good or bad. It changes
// with these probabilities at each packet, and loses packets only while it is bad.
type Burst struct {
	Begin, End float64 // probabilities that a bad time begins or ends at a packet
	Loss       float64 // probability while the path is bad
}

// A Queue limits the packets on a path. The zero value means no limit.
type Queue struct {
	Rate   int  // packets per second
	Length int  // packets that can wait; others are lost
	Head   bool // a full queue drops its oldest packet instead of the new one
}

// A Set is a set of nodes, by their numbers. A nil Set contains all nodes.
type Set []uint32

// Nodes returns the set of these nodes.
func Nodes(numbers ...uint32) Set { return Set(numbers) }

// Has reports whether the set contains a node.
func (s Set) Has(node uint32) bool { return s == nil || slices.Contains(s, node) }

// An Impairment is a link between some nodes that applies until it ends.
type Impairment struct {
	From, To Set
	Link     Link

	name    string
	world   *World
	began   swim.Instant
	rng     *rng
	sampler sampler
	paths   map[uint64]*path
	spared  Set // nodes whose paths to each other are healed; nil if there are none
	clogged []flight
	records []flight // packets that may be replayed
	seen    int      // number of packets so far
}

// A path is the state of an impairment for one sender and one receiver.
type path struct {
	bad      bool // in a burst of losses
	queue    []flight
	draining bool
	held     *flight
}

// A flight is a packet on its way.
type flight struct {
	from, to *Node
	cluster  int // number of the sender's cluster
	cause    uint64
	data     []byte        // the bytes on the wire
	sealed   *sealedPacket // the sealed packet; nil if packets are not sealed
	damaged  bool          // a sealed packet was changed on its way
	edges    uint8         // how many packets in a row caused this one
	delay    time.Duration // still to come after the packet was held back
}

// maxRecords limits the packets that an impairment keeps for replay.
const maxRecords = 256

// Impair applies a link to all packets between two sets of nodes, until the returned
// impairment ends. Its random numbers follow from the seed of the world and the name.
func (w *World) Impair(name string, from, to Set, link Link) *Impairment {
	i := &Impairment{From: from, To: to, Link: link, name: name, world: w, began: w.now, paths: map[uint64]*path{},
		rng: newRNG(w.seed, "link "+name)}
	w.impairments = append(w.impairments, i)
	return i
}

// End ends the impairment. Packets that it held back arrive.
func (i *Impairment) End() {
	w := i.world
	at := slices.Index(w.impairments, i)
	if at < 0 {
		return
	}
	w.impairments = slices.Delete(w.impairments, at, at+1)
	i.release(nil)
}

// spare heals the paths between some nodes. Packets that were held back there arrive.
func (i *Impairment) spare(healed Set) {
	i.spared = healed
	i.release(healed)
}

// applies reports whether packets from one node to another are impaired.
func (i *Impairment) applies(from, to uint32) bool {
	return i.From.Has(from) && i.To.Has(to) && (i.spared == nil || !i.spared.Has(from) || !i.spared.Has(to))
}

// release delivers the packets that were held back between some nodes.
func (i *Impairment) release(among Set) {
	w := i.world
	in := func(f flight) bool { return among.Has(f.from.number) && among.Has(f.to.number) }
	for _, f := range i.clogged {
		if in(f) {
			w.deliverAfter(f, f.delay)
		}
	}
	i.clogged = slices.DeleteFunc(i.clogged, in)
	if i.Link.Hold == 0 && i.Link.Queue.Rate == 0 {
		return
	}
	for _, n := range w.nodes { // the order of a map is random
		for _, m := range w.nodes {
			p := i.paths[pair(n, m)]
			if p == nil || !among.Has(n.number) || !among.Has(m.number) {
				continue
			}
			for _, f := range p.queue {
				w.deliverAfter(f, f.delay)
			}
			p.queue = nil
			if p.held != nil {
				w.deliverAfter(*p.held, p.held.delay)
				p.held = nil
			}
		}
	}
}

func pair(from, to *Node) uint64 { return uint64(from.number)<<32 | uint64(to.number) }

func (i *Impairment) path(f flight) *path {
	key := pair(f.from, f.to)
	p := i.paths[key]
	if p == nil {
		p = &path{}
		i.paths[key] = p
	}
	return p
}

// An outcome says what happens to a packet.
type outcome struct {
	delay     time.Duration
	lost      string // the reason of the loss; empty if it arrives
	copies    []time.Duration
	flip      int // 1 + the number of the bit that flips; 0 for none
	unchecked bool
	keeper    *Impairment // may hold the packet back
}

// decide applies the link to a packet in the order of a real network. A lost packet needs
// no room in a queue, and a queued packet can still be damaged or duplicated.
func (i *Impairment) decide(f flight, out *outcome) {
	l, rng := &i.Link, i.rng
	if l.Replay > 0 {
		i.replay(f)
	}
	switch {
	case l.Cut:
		out.lost = "cut"
	case l.MaxSize > 0 && len(f.data) > l.MaxSize:
		out.lost = "too-large"
	case rng.chance(l.Loss):
		out.lost = "loss"
	case l.Burst != Burst{} && i.burst(f):
		out.lost = "burst"
	}
	if out.lost != "" {
		return
	}
	if l.Latency != (Latency{}) {
		out.delay += i.sampler.draw(l.Latency, rng)
	}
	if l.Drift > 0 {
		minutes := i.world.now.Sub(i.began) / time.Second * (l.Drift / 60)
		out.delay += min(minutes, longest)
	}
	if rng.chance(l.Flip) && len(f.data) > 0 {
		out.flip = 1 + rng.below(8*len(f.data))
		out.unchecked = out.unchecked || l.Unchecked
	}
	if rng.chance(l.Duplicate) {
		for range rng.between(1, max(l.Copies, 1)) {
			out.copies = append(out.copies, rng.duration(0, l.Spread))
		}
	}
	if out.keeper == nil && (l.Clog || l.Queue.Rate > 0 || l.Hold > 0) {
		out.keeper = i
	}
}

// keep holds a packet back, drops it if there is no room, or delivers it. The flight owns
// its data.
func (i *Impairment) keep(f flight, delay time.Duration) {
	f.delay = delay
	room := true
	switch {
	case i.Link.Clog:
		room = i.clog(f)
	case i.Link.Queue.Rate > 0:
		room = i.enqueue(f)
	case !i.hold(f):
		i.world.deliverAfter(f, delay)
	}
	if !room {
		i.world.loseBy(f, "queue", i.name)
		i.world.release(f.data)
	}
}

// burst reports whether the packet is lost in a burst.
func (i *Impairment) burst(f flight) bool {
	p, b := i.path(f), i.Link.Burst
	if p.bad {
		p.bad = !i.rng.chance(b.End)
	} else {
		p.bad = i.rng.chance(b.Begin)
	}
	return p.bad && i.rng.chance(b.Loss)
}

// enqueue adds a packet to the queue of its path. It reports whether there was room.
func (i *Impairment) enqueue(f flight) bool {
	p, q := i.path(f), i.Link.Queue
	if len(p.queue) >= max(q.Length, 1) {
		if !q.Head {
			return false
		}
		i.world.loseBy(p.queue[0], "queue", i.name)
		i.world.release(p.queue[0].data)
		p.queue = p.queue[1:]
	}
	p.queue = append(p.queue, f)
	if !p.draining {
		p.draining = true
		i.drain(p)
	}
	return true
}

// drain delivers the packets of a queue, one after the other.
func (i *Impairment) drain(p *path) {
	i.world.After(time.Second/time.Duration(i.Link.Queue.Rate), func() {
		if len(p.queue) == 0 {
			p.draining = false
			return
		}
		i.world.deliverAfter(p.queue[0], p.queue[0].delay)
		p.queue = p.queue[1:]
		i.drain(p)
	})
}

// dropQueued drops the packets that wait in the queues from some nodes to others.
func (i *Impairment) dropQueued(from, to Set) {
	w := i.world
	for _, n := range w.nodes { // The order of a map is random.
		for _, m := range w.nodes {
			p := i.paths[pair(n, m)]
			if p == nil || !from.Has(n.number) || !to.Has(m.number) {
				continue
			}
			for _, f := range p.queue {
				w.loseBy(f, "queue", i.name)
				w.release(f.data)
			}
			p.queue = nil
		}
	}
}

// clog holds a packet back until the impairment ends. It reports whether there was room.
func (i *Impairment) clog(f flight) bool {
	if most := i.Link.Queue.Length; len(i.clogged) >= most && most > 0 || len(i.clogged) >= 4096 {
		return false
	}
	i.clogged = append(i.clogged, f)
	return true
}

// hold holds a packet back until the next one has passed. It reports whether it took the
// packet.
func (i *Impairment) hold(f flight) bool {
	p := i.path(f)
	if p.held != nil {
		i.world.deliverAfter(*p.held, f.delay+time.Microsecond)
		p.held = nil
		return false
	}
	if !i.rng.chance(i.Link.Hold) {
		return false
	}
	p.held = &f
	return true
}

// replay records some packets, and sometimes sends a recorded one again.
func (i *Impairment) replay(f flight) {
	i.seen++
	if len(i.records) < maxRecords {
		f.data = slices.Clone(f.data)
		i.records = append(i.records, f)
	} else if at := i.rng.below(i.seen); at < maxRecords {
		f.data = append(i.records[at].data[:0], f.data...)
		i.records[at] = f
	}
	if i.rng.chance(i.Link.Replay) {
		old, delay := i.records[i.rng.below(len(i.records))], i.rng.duration(0, time.Second)
		if !i.applies(old.from.number, old.to.number) || i.world.isCut(old.from.number, old.to.number) {
			return
		}
		old.data = i.world.copyOf(old.data)
		i.world.deliverAfter(old, delay)
	}
}
