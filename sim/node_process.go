package sim

import (
	"math/rand/v2"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// Start starts a process. It ends the previous one first. It panics if the configuration
// is invalid.
func (n *Node) Start(b Boot) {
	w := n.world
	n.Crash()
	life := b.Life
	if life == 0 {
		life = max(n.latestLife(), n.latestLife()+1) // no life follows the last one
	}
	fresh := life > n.latestLife()
	w.misused = w.misused || !fresh && n.Cluster < 0 // it cannot be distinguished from the member of the other cluster
	n.lives = max(n.latestLife(), life)
	cfg := b.Config
	if cfg == (swim.Config{}) {
		cfg = w.profile.Wire.config(w.profile.Config, n.number)
	}
	var handler swim.BroadcastHandler[ID]
	if n.Handler != nil {
		handler = n.Handler()
	}
	n.owner, _ = handler.(*owner)
	seedA, seedB := streamSeed(w.seed, "core", uint64(n.number), uint64(n.epoch))
	core, err := swim.NewWithHandler(ID{n.number, life}, cfg, swim.Codec[ID](&w.codec), rand.New(rand.NewPCG(seedA, seedB)), handler)
	if err != nil {
		panic(err)
	}
	core.Believe(w.credible)
	n.core, n.running, n.stopped, n.busy = core, true, 0, w.now
	if w.connections != nil {
		w.connections.attach(n)
	}
	n.streams = heldStreams{on: cfg.HoldStreams, self: core.Self().ID}
	n.clock = clock{base: w.now, local: swim.Instant(1 + n.rng.below(1_000_000_000)), ppm: n.clock.ppm}
	if n.sealer = nil; w.sealed() {
		n.sealer = newSealer(n, core.Self().ID, 0)
		n.sealer.fresh = fresh
	}
	w.note(n, EventStart, life)
	n.changes.begin(w.Trace != nil)
	w.oracle.began(n)
	w.reporter.began(n, b)
	n.owner.restore(b.entries)
	if len(b.Known) > 0 {
		n.Apply(b.Known, false)
		n.doubtIfPorted()
	}
	seeds := n.setSeeds()
	if core.Config().AnnounceDown.Every != swim.Off && !w.ported {
		return
	}
	for _, seed := range seeds { // the core does not contact them by itself
		n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Announce(seed, rt) })
	}
}

// setSeeds gives the core its seeds, and returns them.
func (n *Node) setSeeds() (seeds []ID) {
	for _, s := range n.Seeds {
		if s != n.number && (n.Cluster >= 0 || int(s) < len(n.world.nodes) && n.world.nodes[s].Cluster == n.Cluster) {
			seeds = append(seeds, ID{Node: s})
		}
	}
	if !n.world.ported {
		_ = n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.SetSeeds(seeds, rt) })
	}
	return seeds
}

// clusterNumber returns the number that stands for the cluster's name.
func (n *Node) clusterNumber() int { return max(n.Cluster, 0) }

// life returns the life of the latest process.
func (n *Node) life() uint32 {
	if n.core == nil {
		return 0
	}
	return n.core.Self().ID.Life
}

// latestLife returns the highest life that the address ever had.
func (n *Node) latestLife() uint32 {
	newest := max(n.lives, n.life())
	if t := n.duplicate; t != nil {
		newest = max(newest, t.lives, t.life())
	}
	return newest
}

// Crash ends the process at once. The other members are not told.
func (n *Node) Crash() {
	if !n.running {
		return
	}
	n.running = false
	n.epoch++
	for _, ev := range n.waiting {
		if ev.kind == queuedPacket {
			n.world.release(ev.data)
		}
	}
	n.waiting = nil
	n.wakeQueued = false
	n.blocked.clear(n.world)
	if n.streams.on {
		n.closePorts()
		n.breakStreams()
	}
	n.world.note(n, EventCrash, 0)
	n.world.oracle.ended(n)
	n.world.reporter.ended(n)
}

// Pause stops the process, but not its clock: a garbage collection, a debugger, a busy
// hypervisor. Packets wait in the socket. Each Pause needs its own Resume.
func (n *Node) Pause() { n.stop(false) }

// Freeze stops the process and its clock, as suspending a machine does.
func (n *Node) Freeze() { n.stop(true) }

func (n *Node) stop(clockToo bool) {
	n.stopped++
	if clockToo {
		n.clock.set(n.world.now, n.clock.ppm, true)
	}
	n.world.note(n, EventPause, 0)
}

// Resume ends one Pause or Freeze. After the last one the process handles the events that
// waited.
func (n *Node) Resume() {
	if n.stopped == 0 {
		return
	}
	n.stopped--
	if n.stopped > 0 {
		return
	}
	n.clock.set(n.world.now, n.clock.ppm, false)
	n.world.note(n, EventResume, 0)
	late := n.sealer != nil && n.sealer.behind
	if late && n.rng.below(2) == 0 { // before or after the packets that waited
		n.reload()
	}
	n.catchUp()
	if late && n.running {
		n.reload()
	}
}

// SetClockRate makes the clock fast (above 0) or slow (below 0), in parts per million.
func (n *Node) SetClockRate(ppm int) {
	n.clock.set(n.world.now, int64(max(-million/2, min(ppm, million))), n.clock.stopped)
}

// StepClock makes the monotonic clock of the node jump. Real clocks should never do that.
func (n *Node) StepClock(d time.Duration) { n.clock.step(n.world.now, d) }
