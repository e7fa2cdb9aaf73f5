package sim

import "slices"

// A firewall counts the active faults that keep packets from a machine, or its answers from others.
type firewall struct {
	byICMP  int // it rejects everything by ICMP, which a driver tells from a closed port
	byReset int // it rejects connections by a reset and datagrams by ICMP, as the machine of a dead process does
	noICMP  int // ICMP messages are lost
}

func (f *firewall) rejects() bool { return f.byICMP+f.byReset > 0 }

// reset breaks the streams of a process at both sides, as a proxy that closes them does.
func (p nodeFault) reset(r *PlanRun) func() {
	p.endStreams(r, true)
	return nil
}

// endStreams ends the streams of a process at both sides. Unless they are closed, they are reset or
// time out, which a driver does not report as broken.
func (p nodeFault) endStreams(r *PlanRun, areClosed bool) {
	r.World.reporter.disturb()
	for _, e := range slices.Clone(p.n.streams.all) {
		if e.other == nil {
			continue
		}
		for _, side := range []*streamEnd{e, e.other} {
			side.deliver(func() { side.n.streamEnded(side, areClosed) })
		}
	}
}

func (p nodeFault) reject(r *PlanRun) func() {
	by := &p.n.firewall.byICMP
	if p.f.Amount != 0 {
		by = &p.n.firewall.byReset
	}
	end := count(by)
	p.endStreams(r, false)
	return end
}

func (p nodeFault) loseICMP(*PlanRun) func() { return count(&p.n.firewall.noICMP) }

// count adds one to a number of active faults, and returns the function that subtracts it again.
func count(active *int) func() {
	*active++
	return func() { *active-- }
}
