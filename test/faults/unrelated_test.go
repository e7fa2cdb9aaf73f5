package faults

import (
	"context"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// withOperator returns a check that first joins the two sides of a cluster whose members have
// restarted with empty maps, and have made their first writes apart (rule K1 of replication).
// Unrelated maps fail any other run.
func (c *cluster) withOperator(check func() *violation) func() *violation {
	return func() *violation {
		if c.hasRestartedEmpty && c.wasCut {
			c.joinUnrelatedSides()
		}
		return check()
	}
}

func (c *cluster) joinUnrelatedSides() {
	var first *process
	for _, p := range c.running() {
		switch {
		case !hasUnrelatedMaps(p):
		case first == nil:
			first = p
		default:
			c.forceJoin(first, p)
		}
	}
}

func hasUnrelatedMaps(p *process) bool {
	return nodetest.ProblemOf(p.Node, selkie.ProblemUnrelated) != ""
}

func (c *cluster) forceJoin(p, seed *process) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	err := p.ForceJoin(ctx, seed.host.addr.String())
	c.note("", "%v ForceJoin of %v: %v", p, seed, err)
	c.must(err)
}
