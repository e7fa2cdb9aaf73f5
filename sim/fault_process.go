package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A faultState holds the effects of faults on a node.
type faultState struct {
	stops      int        // active faults that keep the process from running
	saved      savedState // the last save
	broadcasts uint64     // payloads that it broadcast
}

// A savedState is the state on a node's disk: its records, its entries and its
// cluster.
type savedState struct {
	cluster int
	records []swim.Update[ID]
	entries [][]byte
}

// stateOf returns the state of a node.
func (r *PlanRun) stateOf(n *Node) *faultState {
	for len(r.states) <= int(n.number) {
		r.states = append(r.states, faultState{})
	}
	return &r.states[n.number]
}

// startProcess starts a process, unless a fault keeps it from running.
func (r *PlanRun) startProcess(n *Node, b Boot) {
	if r.stateOf(n).stops == 0 {
		n.Start(b)
	}
}

// stopProcess ends a process and keeps it from running. The function that it returns
// starts it again, unless another fault still keeps it from running.
func (r *PlanRun) stopProcess(n *Node, boot func() Boot) (back func()) {
	n.Crash()
	r.stateOf(n).stops++
	return func() {
		r.stateOf(n).stops--
		r.startProcess(n, boot())
	}
}

func fresh() Boot { return Boot{} }

func (p nodeFault) crash(r *PlanRun) func() {
	back := r.stopProcess(p.n, fresh)
	if p.lasts == 0 {
		return nil // healing does not start it again
	}
	return back
}

func (p nodeFault) restart(r *PlanRun) func() { return r.restart(p, fresh) }

// restart ends a process. It starts again when the fault ends, or at once if the fault
// has no duration.
func (r *PlanRun) restart(p nodeFault, boot func() Boot) func() {
	back := r.stopProcess(p.n, boot)
	if p.lasts == 0 {
		back()
		return nil
	}
	return back
}

func (p nodeFault) restartKnown(r *PlanRun) func() {
	known := saveState(p.n)
	return r.restart(p, func() Boot { return restoreState(p, known) })
}

func (p nodeFault) restartStale(r *PlanRun) func() {
	return r.restart(p, func() Boot { return restoreState(p, r.stateOf(p.n).saved) })
}

func (p nodeFault) restartOlder(r *PlanRun) func() {
	return r.restart(p, func() Boot {
		life := int64(p.n.latestLife()) + 1 - p.f.Amount
		return Boot{Life: uint32(max(1, min(life, int64(r.World.mostLives()))))} // other members accept no higher life
	})
}

func (p nodeFault) save(r *PlanRun) func() {
	r.stateOf(p.n).saved = saveState(p.n)
	return nil
}

// saveState returns the state that a node would save.
func saveState(n *Node) savedState {
	return savedState{cluster: n.Cluster, records: n.Records(), entries: n.owner.entries()}
}

// restoreState returns a start with the saved records, without the lost ones. A node in
// another cluster now starts without records.
func restoreState(p nodeFault, m savedState) Boot {
	if m.cluster != p.n.Cluster {
		return Boot{}
	}
	kept := slices.DeleteFunc(slices.Clone(m.records), func(swim.Update[ID]) bool { return p.rng.below(100) < int(p.f.Amount) })
	isOwn := func(u swim.Update[ID]) bool { return u.ID.Node == p.n.number }
	lostOwnRecord := slices.ContainsFunc(m.records, isOwn) && !slices.ContainsFunc(kept, isOwn)
	return Boot{Known: kept, entries: m.entries, lostOwnRecord: lostOwnRecord}
}

func (p nodeFault) reuse(r *PlanRun) func() {
	n, other := p.n, int(max(p.f.Amount, 1))
	if p.f.Amount < 0 && n.Cluster == 0 && !r.World.isSeed(n.number) && r.World.profile.Wire != WireFoca {
		other = -unnamed * int(n.number+1)
	}
	move := func(by int) {
		n.Crash()
		n.Cluster += by
		r.startProcess(n, Boot{})
	}
	move(other)
	return func() { move(-other) }
}

// unnamed is the distance between the numbers of clusters without a name. There is one
// for each address, so no two faults create the same cluster.
const unnamed = 1 << 16

// isSeed reports whether another node has the address as a seed.
func (w *World) isSeed(address uint32) bool {
	return slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.number != address && n.Seeds.Has(address) })
}

func (p nodeFault) pause(*PlanRun) func()  { return p.stop((*Node).Pause, (*Node).Resume) }
func (p nodeFault) freeze(*PlanRun) func() { return p.stop((*Node).Freeze, (*Node).Resume) }
func (p nodeFault) block(*PlanRun) func()  { return p.stop((*Node).Block, (*Node).Unblock) }

// stop stops a process in some way. The end of the fault does not touch a later process.
func (p nodeFault) stop(by, end func(*Node)) func() {
	n, epoch := p.n, p.n.epoch
	if !n.running {
		return nil
	}
	by(n)
	return func() {
		if n.epoch == epoch && n.running {
			end(n)
		}
	}
}

func (p nodeFault) kernel(*PlanRun) func() {
	return p.n.SetKernel(Kernel(max(0, min(p.f.Amount, int64(numKernels)-1))))
}

func (p nodeFault) dials(*PlanRun) func() {
	by := int(p.f.Amount)
	p.n.WrongDials += by
	return func() { p.n.WrongDials -= by }
}

func (p nodeFault) slow(*PlanRun) func()  { return increase(&p.n.Cost, p.f.Amount) }
func (p nodeFault) lag(*PlanRun) func()   { return increase(&p.n.Lag, p.f.Amount) }
func (p nodeFault) early(*PlanRun) func() { return increase(&p.n.Early, p.f.Amount) }
func (p nodeFault) grain(*PlanRun) func() { return increase(&p.n.Grain, p.f.Amount) }

// increase adds to a duration, and returns the function that subtracts it again.
func increase(t *time.Duration, by int64) func() {
	*t += time.Duration(by)
	return func() { *t -= time.Duration(by) }
}

func (p nodeFault) clockRate(*PlanRun) func() {
	turn := func(ppm int64) { p.n.SetClockRate(int(p.n.clock.ppm + ppm)) }
	turn(p.f.Amount)
	return func() { turn(-p.f.Amount) }
}

func (p nodeFault) clockStep(*PlanRun) func() {
	p.n.StepClock(time.Duration(p.f.Amount))
	return nil
}

// age raises the counters of a core to values near their maximum.
func (p nodeFault) age(*PlanRun) func() {
	p.n.Modify(func(c *Core) { c.Age(rand.New(&p.rng.src)) })
	return nil
}
