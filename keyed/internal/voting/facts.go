package voting

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file turns a round into the facts from which package plan derives the next plan.

// factsOf returns what a round has shown. isComplete is false while a live host is merely quiet,
// because no plan could be committed then.
func (c *Coordinator) factsOf(r *Round, list *List) (facts plan.Facts, isComplete bool) {
	facts = plan.Facts{Hosts: make(map[plan.Process]plan.Fact), IsCommitted: c.isCommitted(), Term: c.cfg.NewTerm()}
	for process, v := range r.votes {
		facts.Hosts[process] = c.factOf(v, r.ids[process], list.Hosts[process])
	}
	isAnswering := func(process plan.Process) bool { return facts.Hosts[process].ID != selkie.ID{} }
	if c.base == nil {
		return facts, isAnswering(c.cfg.Self)
	}
	isClearMajority := c.shareOfVoters(r) >= plan.Majority
	for _, h := range c.base.Hosts {
		if !r.hasVoteOf(h) {
			facts.Hosts[h.Process] = plan.Fact{Presence: c.presenceOf(h, r, list, isClearMajority)}
		}
	}
	// Without any of its hosts, a plan is continued as if it were committed, or nobody could join it.
	if !slices.ContainsFunc(c.base.Hosts, func(h plan.Host) bool { return isAnswering(h.Process) }) {
		facts.IsCommitted = true
	}
	isAwaited := func(h plan.Host) bool { return h.IsLive() && facts.Hosts[h.Process].Presence == plan.Quiet }
	return facts, isAnswering(c.cfg.Self) && !slices.ContainsFunc(c.base.Hosts, isAwaited)
}

// factOf describes a host that has voted.
func (c *Coordinator) factOf(v Vote, id selkie.ID, listed Listed) plan.Fact {
	if !listed.IsAnnounced { // Its name and its zone have not arrived yet.
		return plan.Fact{Presence: plan.Quiet}
	}
	fact := plan.Fact{Presence: plan.Answering, ID: id, Name: listed.Name, Zone: listed.Zone, IsNew: v.Clock < trialTime, IsNearlyFull: v.IsNearlyFull}
	switch {
	case listed.IsLeaving:
		fact.Intent = plan.Leaving
	case listed.IsDrained:
		fact.Intent = plan.Drained
	}
	if c.base != nil && v.Committed == c.base.Version {
		fact.Filled = v.Filled
	}
	return fact
}

// presenceOf judges a host that has not voted (rules T3 and T8).
func (c *Coordinator) presenceOf(h plan.Host, r *Round, list *List, isClearMajority bool) plan.Presence {
	heard, wasHeard := c.heard[h.Process]
	if !wasHeard {
		heard = c.began
	}
	silence, listed := r.began.Sub(heard), list.Hosts[h.Process]
	patience := WithDrift(leastSilence)
	if listed.IsRunning() {
		patience = longestSilence
	}
	// Rule T9 relies on it that half of the hosts never exclude another at once.
	isAtOnce := listed.IsRefusing && (isClearMajority || !c.cfg.NeedsMajority)
	switch {
	case r.hasEnded(h, list):
		return plan.Ended
	case silence >= WithDrift(HostLease):
		return plan.Lapsed
	case silence < patience && !isAtOnce:
		return plan.Quiet
	case !c.cfg.NeedsMajority:
		return plan.Lapsed // Its parts begin anew at once, and are merged when it is back.
	}
	return plan.Silent
}
