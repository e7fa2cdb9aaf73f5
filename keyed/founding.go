package keyed

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// found proposes the first plan, once nobody can have one (rule T1).
func (c *coordinator) found(r *round) stepResult {
	h := c.host
	comesFirst := func(v vote) bool { return v.hasTable || v.process < h.self }
	if !r.isWhole || h.node.KnowsCluster() != nil || slices.ContainsFunc(r.strangers, comesFirst) || !c.hasAskedEverybody(r) {
		return idle
	}
	silent, ended := c.formerHosts()
	facts, _ := c.factsOf(r)
	if facts.Hosts[h.self].Presence != plan.Answering || facts.Hosts[h.self].ID == (selkie.ID{}) {
		return idle
	}
	if h.mode == strict && silent >= len(r.votes) {
		return idle // They may be serving on the other side of a partition.
	}
	return c.propose(plan.First(h.self, facts, silent+ended > 0), r)
}

// hasAskedEverybody reports whether no member has turned up since the round began.
func (c *coordinator) hasAskedEverybody(r *round) bool {
	for m := range c.host.node.Members() {
		if _, hasAnswered := r.occupants[m.ID]; isRunning(m) && !hasAnswered {
			return false
		}
	}
	return true
}

// formerHosts counts the listed members that have opened the table, and no longer run.
func (c *coordinator) formerHosts() (silent, ended int) {
	all := c.host.marked.Load()
	hosts := slices.Clone(all.others)
	for _, host := range all.ours {
		hosts = append(hosts, host)
	}
	for _, host := range hosts {
		switch {
		case host.State == selkie.Left || host.Gone():
			ended++
		case host.State == selkie.Down:
			silent++
		}
	}
	return silent, ended
}
