package keyed

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// This file reports the gaps of the whole table. A host that knew only its own share would give too
// low a number, and would call the problem solved when those parts have merely moved away.

// gapCountInterval is the least time between two counts. A host counts only while it knows of a
// gap.
const gapCountInterval = 5 * time.Second

// uncounted says that the table has had gaps, and that not all of its parts have answered since.
const uncounted = -1

// A gapCount is what one host knows of the gaps of all parts.
type gapCount struct {
	total      atomic.Int64
	isCounting atomic.Bool
}

// update takes the number of gaps in the host's own parts, and returns the problem, or "". Only
// the goroutine of the upkeep calls it.
func (g *gapCount) update(h *host, own int) string {
	if own > 0 {
		g.total.CompareAndSwap(0, uncounted)
	}
	total := g.total.Load()
	if total == 0 {
		return ""
	}
	if !g.isCounting.Load() {
		g.isCounting.Store(true)
		go func() {
			defer g.isCounting.Store(false)
			g.total.Store(int64(h.countGaps()))
			sleep(h.ctx, gapCountInterval, nil)
		}()
	}
	parts := "some parts"
	if total != uncounted {
		parts = fmt.Sprintf("%d of the %d parts", total, plan.Parts)
	}
	return parts + " have lost their latest copies, and may lack keys or have stale values: call Table.AcceptLoss " +
		"unless the missing hosts can return; otherwise missing keys give errors until Config.GapTime is over, " +
		"and stale values until they are set, deleted or expire"
}

// countGaps asks all hosts. The answers count only if their parts add up, which they need not while
// parts are moving.
func (h *host) countGaps() int {
	ctx, cancel := context.WithTimeout(h.ctx, gapCountInterval)
	defer cancel()
	sum, current := h.survey().Stats, h.current.Load()
	if current == nil { // The parts follow the first plan a moment before the host publishes it.
		return uncounted
	}
	for _, other := range current.Hosts {
		if other.Process == h.self || !other.IsLive() {
			continue
		}
		outcome, answer := h.caller.send(ctx, other.Process, &call{op: opCountGaps})
		if outcome == statusDone {
			r := wire.NewReader(answer)
			sum.Parts += r.Below(plan.Parts + 1)
			sum.Gaps += r.Below(plan.Parts + 1)
		}
	}
	if sum.Parts != plan.Parts {
		return uncounted
	}
	return sum.Gaps
}

// gapsForOthers returns the reply that countGaps reads.
func (h *host) gapsForOthers() []byte {
	s := h.survey()
	return reply(statusDone, wire.Buffer(nil).Count(s.Parts).Count(s.Gaps))
}
