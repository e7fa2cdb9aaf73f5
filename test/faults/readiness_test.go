package faults

import (
	"context"
	"slices"

	"github.com/selkie-go/selkie"
)

// An elder is a member that was active before a process started.
type elder struct {
	*process
	id selkie.ID
}

// elders returns the members that all ready members have as active. A member that has just joined
// may still be unknown to the source of the next one.
func (c *cluster) elders() (all []elder) {
	ready := slices.DeleteFunc(c.running(), func(p *process) bool { return p.Ready() != nil || p.KnowsCluster() != nil })
	for _, q := range ready {
		if !slices.ContainsFunc(ready, func(p *process) bool { return !p.sees(q) }) {
			all = append(all, elder{q, q.Self().ID})
		}
	}
	return all
}

// isUndisputed reports whether an elder still runs, and nobody has reported it down.
func (c *cluster) isUndisputed(e elder) bool {
	select {
	case <-e.Done():
		return false
	default:
	}
	_, wasDown := c.reportedDown.Load(e.id)
	self := e.Self()
	return self.ID == e.id && self.State.Active() && !wasDown
}

// checkFirstView checks that a process which becomes ready and knows its cluster lacks none of the
// elders, nor their names.
func (c *cluster) checkFirstView(ctx context.Context, p *process, elders []elder) {
	if p.WaitReady(ctx) != nil || p.KnowsCluster() != nil {
		return
	}
	for _, e := range elders {
		m, _ := p.Member(e.id.Addr().AddrPort())
		if (m.ID != e.id || m.Name() != e.Self().Name()) && c.isUndisputed(e) {
			c.fail("", "%v is ready and knows its cluster, but has %v for %v", p, m, e.process)
		}
	}
}
