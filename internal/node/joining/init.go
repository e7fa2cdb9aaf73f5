package joining

import "context"

// This file lets an operator start a cluster beside silent seeds (rule J2).

// BeginInit lets a node that lacks the maps start a cluster once its seeds have had their time,
// until [Machine.EndInit] is called.
func (m *Machine) BeginInit() { m.inits++ }

// EndInit takes back one call of [Machine.BeginInit].
func (m *Machine) EndInit() { m.inits-- }

// isFirst reports whether an operator has ruled out a cluster behind the silent seeds.
func (m *Machine) isFirst() bool { return m.inits > 0 }

// isStrict reports whether only the seeds can prove that there is no cluster.
func (m *Machine) isStrict() bool { return m.cfg.IsStrict && !m.isFirst() }

// Init lets the node start a cluster beside silent seeds, and waits until it has started or found
// one. The permission ends with the call, because the operator could not foresee what a later
// start would miss. The loop must not call Init.
func (r *Tracker) Init(ctx context.Context) (hasStarted bool, err error) {
	m := r.machine
	var wasWaiting bool
	err = r.env.Do(func() {
		wasWaiting = !m.Standing().HasMaps() && ctx.Err() == nil
		if wasWaiting {
			m.BeginInit()
		}
	})
	if err != nil {
		return false, err
	}
	if !wasWaiting {
		return false, context.Cause(ctx)
	}
	waitErr := r.cfg.Loop.Await(ctx, func() bool { return m.Standing().HasMaps() })
	var isDecided bool
	err = r.env.Do(func() {
		m.EndInit()
		isDecided = m.Standing().HasMaps()
		hasStarted = m.hasStartedCluster
	})
	if err != nil || isDecided {
		return hasStarted, err
	}
	return false, waitErr
}
