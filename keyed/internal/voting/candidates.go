package voting

import (
	"cmp"
	"maps"
	"slices"

	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file chooses the plan to continue among those that the voters have accepted (rules T2 and
// T9).

// A candidate is a plan that some host has accepted.
type candidate struct {
	*plan.Plan
	isCommitted bool
	hasLease    bool   // That host may be serving under it.
	table       *table // All candidates with one origin share it.
}

// A table is what the voters say about the plans of one origin.
type table struct {
	hasData bool
	servers int // So many of its hosts have a lease.
}

func (p candidate) isEstablished() bool { return p.IsEstablished || p.isCommitted }

// compareCandidates orders plans so that the greatest one is continued. Of two tables that were
// founded apart, that is the one with data. If both have some, it is the one that more hosts are
// serving, so that a host which returns replaces nothing.
func compareCandidates(a, b candidate) int {
	if a.Origin == b.Origin || (!a.isEstablished() && !b.isEstablished()) {
		return a.Version.Compare(b.Version)
	}
	return cmp.Or(
		compareFlags(a.isEstablished(), b.isEstablished()),
		compareFlags(a.table.hasData, b.table.hasData),
		cmp.Compare(a.table.servers, b.table.servers),
		cmp.Compare(b.Origin, a.Origin),
	)
}

// compareFlags orders false before true.
func compareFlags(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// candidates returns the base and the plans of the voters, in an order that depends on nothing else.
func (c *Coordinator) candidates(r *Round) (all []candidate) {
	tables := make(map[plan.Process]*table)
	tableOf := func(p *plan.Plan) *table {
		if tables[p.Origin] == nil {
			tables[p.Origin] = new(table)
		}
		return tables[p.Origin]
	}
	if c.base != nil {
		all = append(all, candidate{Plan: c.base, isCommitted: c.isCommitted(), table: tableOf(c.base)})
	}
	for _, process := range slices.Sorted(maps.Keys(r.votes)) {
		v := r.votes[process]
		accepted := cmp.Or(v.Plan, c.base)
		if accepted == nil || accepted.Version != v.Accepted {
			continue
		}
		t := tableOf(accepted)
		t.hasData = t.hasData || v.HasData
		if v.HasLease {
			t.servers++
		}
		all = append(all, candidate{Plan: accepted, isCommitted: v.Committed == v.Accepted, hasLease: v.HasLease, table: t})
	}
	return all
}

// learn takes the best plan among the votes as the base, and reports whether that is a new one.
func (c *Coordinator) learn(r *Round) (isNew bool) {
	all := c.candidates(r)
	if len(all) == 0 {
		return false
	}
	best := slices.MaxFunc(all, compareCandidates)
	for _, other := range all {
		if other.Version == best.Version && other.isCommitted {
			c.committed = best.Version
		}
		isApart := other.hasLease && !other.SharesLiveHostWith(best.Plan)
		if other.Origin != best.Origin { // An empty table that was founded apart has nothing to lose.
			isApart = other.table.hasData
		}
		c.hasFork = c.hasFork || (c.cfg.NeedsMajority && isApart && other.isEstablished())
	}
	isNew = c.base.VersionOrZero() != best.Version
	if isNew {
		c.base = best.Plan
	}
	return isNew
}
