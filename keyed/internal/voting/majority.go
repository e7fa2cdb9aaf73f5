package voting

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file decides whether the hosts that have voted may go on (rules T3 and T9).

// A verdict says what the voters of a round may do with the base.
type verdict uint8

const (
	mustWait verdict = iota
	mayGoOn
	mayGoOnInDoubt // Hosts that have ended may have made later plans, and later changes under them.
)

func (c *Coordinator) judge(r *Round, list *List) verdict {
	if !c.cfg.NeedsMajority || c.shareOfVoters(r).Wins() || c.hasLatestPlan(r, list) {
		c.unsureSince = time.Time{}
		return mayGoOn
	}
	if c.missesAnyHost(r, list) {
		c.unsureSince = time.Time{}
		return mustWait
	}
	// The hosts that have ended may have admitted others, which we may be about to meet, or which
	// serve until their leases lapse.
	if c.unsureSince.IsZero() {
		c.unsureSince = r.ended
	}
	if r.ended.Sub(c.unsureSince) < WithDrift(HostLease) {
		return mustWait
	}
	return mayGoOnInDoubt
}

// shareOfVoters returns the share of the voters among all hosts that the base counts.
func (c *Coordinator) shareOfVoters(r *Round) plan.Share {
	return c.base.ShareOf(c.isCommitted(), r.hasVoteOf, plan.Nobody)
}

// hasEnded reports whether a host will never vote again. A refused connection does not show that.
func (r *Round) hasEnded(h plan.Host, list *List) bool {
	return !r.hasVoteOf(h) && (list.Hosts[h.Process].HasEnded() || slices.Contains(r.endedHosts, h.Process) || r.showsSuccessorOf(h))
}

// hasLatestPlan reports whether the voters are a majority of the hosts that have not ended, and
// those that have ended cannot have gone on without them.
//
// Half of the hosts need [leastSilence] to exclude a voter, so one that is current is still in their
// plan. More than half may have excluded it at once. But hosts that leave by themselves hand their
// keys over, or else say what they take along.
func (c *Coordinator) hasLatestPlan(r *Round, list *List) bool {
	hasEnded := func(h plan.Host) bool { return r.hasEnded(h, list) }
	isCurrent := func(h plan.Host) bool { return h.IsLive() && r.votes[h.Process].IsCurrent }
	hasVotedOrLeft := func(h plan.Host) bool { return r.hasVoteOf(h) || list.Hosts[h.Process].Standing == Left }
	if !c.base.ShareOf(c.isCommitted(), r.hasVoteOf, hasEnded).Wins() || !slices.ContainsFunc(c.base.Hosts, isCurrent) {
		return false
	}
	return c.shareOfVoters(r) == plan.YoungerHalf || c.base.ShareOf(c.isCommitted(), hasVotedOrLeft, plan.Nobody) == plan.All
}

// missesAnyHost reports whether a host that has not voted may be serving under a later plan. That
// includes those that the base lacks, such as the successors of its hosts.
func (c *Coordinator) missesAnyHost(r *Round, list *List) bool {
	for process, host := range list.Hosts {
		_, hasVoted := r.votes[process]
		_, isInBase := c.base.Host(process)
		if !hasVoted && !isInBase && host.mayHaveTable() {
			return true
		}
	}
	return slices.ContainsFunc(c.base.Hosts, func(h plan.Host) bool { return !r.hasVoteOf(h) && !r.hasEnded(h, list) })
}
