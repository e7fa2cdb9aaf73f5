package keyed

import (
	"maps"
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
	facts, _ := c.factsOf(r)
	if facts.Hosts[h.self].Presence != plan.Answering || facts.Hosts[h.self].ID == (selkie.ID{}) {
		return idle
	}
	if h.awaitsFormerHosts() {
		return idle
	}
	return c.propose(plan.First(h.self, facts, h.showsFormerTable()), r)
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

// countHosts counts the listed members that have opened the table in any way.
func (m *member) countHosts() (running, silent, ended int) {
	all := m.marked.Load()
	for _, host := range slices.AppendSeq(slices.Clone(all.others), maps.Values(all.ours)) {
		switch {
		case isRunning(host.Member):
			running++
		case hasEnded(host.Member):
			ended++
		default:
			silent++
		}
	}
	return running, silent, ended
}

// awaitsFormerHosts reports whether no table may be founded, because most hosts may be serving one
// on the other side of a partition.
func (m *member) awaitsFormerHosts() bool {
	running, silent, _ := m.countHosts()
	return m.mode == strict && silent > 0 && silent >= running
}

// showsFormerTable reports whether the member list shows that there has been a table of this name.
func (m *member) showsFormerTable() bool {
	for listed := range m.node.Members() {
		if isRunning(listed) && listed.Mark(m.name) == witnessMark {
			return true
		}
	}
	_, silent, ended := m.countHosts()
	return silent+ended > 0
}
