package joining

import (
	"context"

	"github.com/selkie-go/selkie/internal/status"
)

// This file lets an operator start a cluster beside silent seeds (rule J2).

// BeginInit lets a node that lacks the maps start a cluster once its seeds have had their time,
// until [Machine.EndInit] is called.
func (m *Machine) BeginInit() { m.inits++ }

// EndInit takes back one call of [Machine.BeginInit].
func (m *Machine) EndInit() { m.inits-- }

// ConfirmFirst takes an operator's word that the silent seeds of a node with saved maps hide no
// cluster. It reports whether that was all that kept the node from knowing its cluster.
func (m *Machine) ConfirmFirst() bool {
	if m.Doubt() != status.SeedsAreSilent || m.cfg.ListsOthers() {
		return false
	}
	m.founding.hasProof = true
	return true
}

// isFirst reports whether an operator has ruled out a cluster behind the silent seeds.
func (m *Machine) isFirst() bool { return m.inits > 0 }

// isStrict reports whether only the seeds can prove that there is no cluster.
func (m *Machine) isStrict() bool { return m.cfg.IsStrict && !m.isFirst() }

// Init lets the node start a cluster beside silent seeds, and waits until it has started or found
// one. The permission ends with the call, because the operator could not foresee what a later
// start would miss. The loop must not call Init.
func (r *Tracker) Init(ctx context.Context) (hasStarted bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	m := r.machine
	var wasWaiting bool
	err = r.env.Do(func() {
		wasWaiting = !m.Standing().HasMaps()
		m.BeginInit()
	})
	if err != nil {
		return false, err
	}
	waitErr := r.cfg.Loop.Await(ctx, func() bool { return m.Standing().HasMaps() })
	var isDecided bool
	err = r.env.Do(func() {
		m.EndInit()
		isDecided = m.Standing().HasMaps()
		hasStarted = (wasWaiting && m.hasStartedCluster) || m.ConfirmFirst()
		if hasStarted {
			r.Outdate()
			r.cfg.Discovery.NoteFirst()
		}
	})
	if err != nil || isDecided {
		return hasStarted, err
	}
	return false, waitErr
}
