package experiment

import (
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// manyNodes is the number of members above which a cluster takes gigabytes of memory.
const manyNodes = 10_000

// large is locked while such a cluster exists.
var large sync.Mutex

// alone returns a trial that waits until no other large cluster exists, because two may not fit into
// memory. Meanwhile the garbage collector runs more often, which costs little: it does not scan
// rosters.
func alone(nodes int, trial Trial) Trial {
	if nodes < manyNodes {
		return trial
	}
	return func() Observations {
		large.Lock()
		defer large.Unlock()
		defer debug.SetGCPercent(debug.SetGCPercent(5))
		o := trial()
		runtime.GC() // the cluster is gone before the next one comes
		return o
	}
}

// counters sums up the counters of all processes that run.
func counters(w *sim.World) (sum swim.Stats) {
	for _, n := range w.Nodes() {
		if !n.Running() {
			continue
		}
		s := n.Core().Stats()
		sum.Probes += s.Probes
		sum.ProbesFailed += s.ProbesFailed
		sum.Down += s.Down
		sum.Renewals += s.Renewals
		for i := range s.Sent {
			sum.Sent[i] += s.Sent[i]
		}
	}
	return sum
}

// setSeeds sets the seeds of a running node.
func setSeeds(n *sim.Node, numbers ...uint32) {
	n.Seeds = sim.Nodes(numbers...)
	var ids []sim.ID
	for _, number := range numbers {
		if number != n.Number() {
			ids = append(ids, sim.ID{Node: number})
		}
	}
	n.Do(func(c *sim.Core, rt swim.Runtime[sim.ID]) error { return c.SetSeeds(ids, rt) })
}

// holding returns a configuration as package selkie uses it: with held streams.
func holding(cfg swim.Config) swim.Config {
	cfg.HoldStreams = true
	return cfg
}

// onLAN returns the profile of a LAN with a configuration.
func onLAN(cfg swim.Config) sim.Profile {
	p := sim.LAN
	p.Config = cfg
	return p
}

// onDown calls a function whenever a node reports another one down.
func onDown(w *sim.World, reported func(n, about uint32)) {
	for _, n := range w.Nodes() {
		n.OnNotify = func(note swim.Notification[sim.ID]) {
			if m := &note.Member; note.Kind == swim.NotifyDown && m.State == swim.Down {
				reported(n.Number(), m.ID.Node)
			}
		}
	}
}
