package keyed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file says when a deploy may go on after a member has started.

// WaitReady waits until a deploy may stop the next host: this member has its share of the keys, no
// part lacks its second copy, and no host that has stopped still counts towards the majority. A
// table with one host needs no second copy, and a client has no share. Call it at the start, or in
// a readiness check.
//
// Once the table has been ready, WaitReady returns nil at once, even if the context has ended.
// Otherwise the failure of one host would make all others unready. If the context ends first, the
// error wraps its cause and says what is missing.
func (t *Table[V]) WaitReady(ctx context.Context) error {
	c := t.caller
	for !c.wasReady.Load() {
		changed := c.routesChanged.next()
		if c.host == nil {
			c.fetchPlan(ctx)
		}
		why := c.whyUnready()
		if why == nil {
			c.wasReady.Store(true)
			break
		}
		if !sleep(ctx, longestPause, changed) || c.ctx.Err() != nil {
			return fmt.Errorf("keyed: the table %q is not ready: %w: %w", t.name, why, cmp.Or(context.Cause(ctx), selkie.ErrClosed))
		}
	}
	return nil
}

// whyUnready says why a deploy may not go on now, or returns nil.
func (c *caller) whyUnready() error {
	current := c.current.Load()
	switch {
	case current == nil:
		return cmp.Or(c.mismatch(), c.whyUnanswered())
	case c.isInMinority():
		return c.noMajority()
	case c.host != nil && !c.host.mayServe(c.now()):
		return errors.New("the other hosts have not confirmed this one yet")
	}
	var coming, single int
	for i := range current.Places {
		place := &current.Places[i]
		switch {
		case slices.Contains(place.Wanted, c.self) && !slices.Equal(place.Holders, place.Wanted):
			coming++
		case len(place.Wanted) == 0 || c.runningHolders(place) < min(2, len(place.Wanted)):
			single++
		}
	}
	switch {
	case coming > 0:
		return fmt.Errorf("%d parts of this host's share have not arrived yet", coming)
	case single > 0:
		return fmt.Errorf("%d parts lack their second copy", single)
	}
	for _, h := range current.Hosts {
		if _, isThere := c.locate(h.Process); h.HasVote() && !isThere {
			return fmt.Errorf("the host at %v has stopped, and still counts towards the majority", h.ID.Addr())
		}
	}
	return nil
}

// runningHolders counts the copies of a part. The plan may still name a host that has just stopped.
func (m *member) runningHolders(place *plan.Place) (count int) {
	for _, host := range place.Holders {
		if _, isThere := m.locate(host); isThere {
			count++
		}
	}
	return count
}
