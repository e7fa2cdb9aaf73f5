package sim

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// LateDrivers are nodes whose timer events are late during a whole run. That is a property of their
// programs and no fault: it is never healed, and the promises apply to these nodes too, with longer
// time limits.
type LateDrivers struct {
	Nodes Set `json:",omitzero"` // nil is all
	// Each event is Steady late, and in addition by a random time up to Jitter.
	Steady time.Duration `json:",omitempty"`
	Jitter time.Duration `json:",omitempty"`
	// Tick, if not zero, is the interval at which the driver looks for due events.
	Tick time.Duration `json:",omitempty"`
}

// String describes the drivers in one line.
func (d LateDrivers) String() string {
	nodes := "all"
	if d.Nodes != nil {
		nodes = fmt.Sprint(d.Nodes)
	}
	return fmt.Sprintf("%s by %v  jitter %v  tick %v", nodes, d.Steady, d.Jitter, d.Tick)
}

// most returns the greatest lateness of an event. Like has, it may be called on nil.
func (d *LateDrivers) most() time.Duration {
	if d == nil {
		return 0
	}
	return d.Steady + d.Jitter + d.Tick
}

func (d *LateDrivers) has(node uint32) bool { return d.most() > 0 && d.Nodes.Has(node) }

// install makes a node late, if it is one of these.
func (d *LateDrivers) install(n *Node) {
	if d.has(n.number) {
		n.late = d.Steady
		n.Lag = d.Jitter
		n.Grain = d.Tick
	}
}

// lateDrivers draws events that are up to five periods late, at some nodes or at all.
func (s *planner) lateDrivers() {
	d := &LateDrivers{}
	if s.rng.below(2) == 0 {
		d.Nodes = s.some(50)
	}
	switch by := s.rng.logTime(s.period/4, 5*s.period); s.rng.below(4) {
	case 0:
		d.Tick = s.period
	case 1:
		d.Jitter = by
	default:
		d.Steady = by
	}
	s.plan.Late = d
}

// allowFor lengthens the bounds for drivers whose events are late by up to some time. Each interval
// of a task grows by that time. A period grows by twice as much, because the end of a probe may
// need a second event (rule 4.15).
func (b *bounds) allowFor(late time.Duration) {
	b.slow.Period += 2 * late
	for _, task := range []*swim.Task{&b.slow.Gossip, &b.slow.Announce, &b.slow.AnnounceDown} {
		if task.Every != swim.Off {
			task.Every += late
		}
	}
}
