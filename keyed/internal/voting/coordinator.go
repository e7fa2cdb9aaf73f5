package voting

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// A Config has what a coordinator knows of its host.
type Config struct {
	Self  plan.Process
	Shape string
	// NeedsMajority is false for a table that serves on all sides of a partition.
	NeedsMajority bool
	// NewTerm returns a random term other than zero.
	NewTerm func() plan.Term
}

// A Coordinator changes the plan of a table. Its driver calls [Coordinator.Request], sends that,
// and passes the answers to [Coordinator.Conclude], again and again. Safety does not depend on
// there being only one coordinator.
type Coordinator struct {
	cfg Config

	lastRound uint64 // It is the highest round of any ballot so far.
	tenure

	base      *plan.Plan   // It is the latest plan that any host has accepted, or nil.
	committed plan.Version // It is the latest version that is known to be committed.
	hasFork   bool         // Other hosts have served under a plan that the base does not follow.
}

// A tenure is what a coordinator has learnt under one ballot.
type tenure struct {
	ballot plan.Ballot // It is zero until the next request needs one.
	began  time.Time   // A majority has first followed the ballot then.
	heard  map[plan.Process]time.Time
	// unsureSince is since when there has been a majority only because other hosts have ended.
	unsureSince time.Time
	settled     *settled

	// These go out with the next request.
	grants   map[selkie.ID]Grant
	proposal *plan.Plan
	targets  []selkie.ID
}

// settled are facts for which a plan is known to need no change.
type settled struct {
	base  *plan.Plan
	hosts map[plan.Process]plan.Fact
}

// NewCoordinator returns a coordinator that has not polled yet.
func NewCoordinator(cfg Config) *Coordinator { return &Coordinator{cfg: cfg} }

// Base returns the plan that the coordinator continues, or nil.
func (c *Coordinator) Base() *plan.Plan { return c.base }

// Resign gives up the ballot. The next request has a new one.
func (c *Coordinator) Resign() { c.tenure = tenure{} }

// A Request is a poll for several members.
type Request struct {
	// Poll lacks the grant, which [Request.PollFor] adds.
	Poll Poll
	// Targets has the live hosts of a proposal. Without a proposal, the poll is for every running
	// member that announces the table or is at the address of a host of the base. Without a base
	// it is for all running members, because one of them may be founding a table too.
	Targets []selkie.ID

	grants map[selkie.ID]Grant
}

// PollFor returns the poll for one member.
func (q *Request) PollFor(member selkie.ID) *Poll {
	p := q.Poll
	p.Grant = q.grants[member]
	return &p
}

// Request returns what to ask next. accepted is the plan of the coordinator's own host, or nil.
func (c *Coordinator) Request(now time.Time, accepted *plan.Plan) *Request {
	if c.ballot == (plan.Ballot{}) {
		// With the time in it, the ballot of the side that has served last wins after a partition.
		c.lastRound = max(c.lastRound+1, uint64(now.UnixMilli()))
		c.ballot = plan.Ballot{Round: c.lastRound, By: c.cfg.Self}
		c.heard = make(map[plan.Process]time.Time)
		c.base = accepted
	}
	q := &Request{Poll: Poll{Shape: c.cfg.Shape, Ballot: c.ballot, Known: c.base.VersionOrZero(), Committed: c.committed}, grants: c.grants}
	if c.proposal != nil {
		q.Poll.Proposal = c.proposal
		q.Poll.Known = c.proposal.Version
		q.Targets = c.targets
	}
	c.grants = nil
	return q
}

// A Result says what a round has achieved, and so how soon the next one is due.
type Result uint8

// The results of a round.
const (
	Idle      Result = iota // The coordinator has nothing to do, or has to wait.
	Proposing               // The next request has a proposal.
	Advanced                // It has committed a plan, or learnt of a later one.
	Outbid                  // It has resigned, because a host follows a higher ballot.
)

// Conclude takes the answers to the latest request, with the member list at their end.
func (c *Coordinator) Conclude(r *Round, list *List, now time.Time) Result {
	r.ended = now
	proposal := c.proposal
	if proposal != nil { // Some hosts may have accepted it, whatever has become of their answers.
		c.base = proposal
		c.proposal = nil
		c.hasFork = false
	}
	switch {
	case r.rival != plan.Ballot{}:
		c.lastRound = max(c.lastRound, r.rival.Round)
		c.Resign()
		return Outbid
	case proposal != nil:
		return c.commit(r)
	case c.learn(r):
		return Advanced // The new base may have hosts that were not asked.
	case c.base == nil:
		return c.found(r, list)
	}
	return c.goOn(r, list)
}

// commit concludes the round of a proposal (rule T2).
func (c *Coordinator) commit(r *Round) Result {
	if !r.isAcceptedByAll(c.base) {
		return Idle
	}
	c.committed = c.base.Version
	c.note(r)
	c.grant(r)
	return Advanced
}

func (c *Coordinator) isCommitted() bool { return c.base != nil && c.committed == c.base.Version }

// found proposes the first plan, once nobody can have one (rule T1).
func (c *Coordinator) found(r *Round, list *List) Result {
	comesFirst := func(v Vote) bool { return v.HasTable || v.Process < c.cfg.Self }
	isUnheard := func(member selkie.ID) bool { return !r.hasAnswerOf(member) }
	if !list.KnowsCluster || slices.ContainsFunc(list.Running, isUnheard) || slices.ContainsFunc(r.strangers, comesFirst) {
		return Idle
	}
	census := list.Census()
	facts, isComplete := c.factsOf(r, list)
	if !isComplete || (c.cfg.NeedsMajority && census.MayHideMajority()) {
		return Idle
	}
	hasLoss := list.HasWitness || census.Silent+census.Former > 0
	return c.propose(plan.First(c.cfg.Self, facts, hasLoss), r)
}

// goOn renews the leases, and proposes a plan if the votes call for one.
func (c *Coordinator) goOn(r *Round, list *List) Result {
	verdict := c.judge(r, list)
	if verdict == mustWait {
		return Idle
	}
	c.note(r)
	if verdict == mayGoOn {
		c.grant(r)
	}
	facts, isComplete := c.factsOf(r, list)
	facts.IsInDoubt = verdict == mayGoOnInDoubt || c.hasFork
	if !isComplete || c.isSettled(facts) {
		return Idle
	}
	next, differs := c.base.Next(facts)
	if !differs && facts.IsCommitted && r.isAcceptedByAll(c.base) {
		c.settled = &settled{base: c.base, hosts: facts.Hosts}
		return Idle
	}
	return c.propose(next, r)
}

func (c *Coordinator) isSettled(facts plan.Facts) bool {
	return c.settled != nil && c.settled.base == c.base && !facts.IsInDoubt && reflect.DeepEqual(c.settled.hosts, facts.Hosts)
}

// note records a round in which a majority has followed the ballot.
func (c *Coordinator) note(r *Round) {
	if c.began.IsZero() {
		c.began = r.ended
	}
	maps.DeleteFunc(c.heard, func(process plan.Process, _ time.Time) bool {
		_, isListed := c.base.Host(process)
		return !isListed
	})
	for process := range r.votes {
		c.heard[process] = r.ended
	}
}

// grant prepares the leases of the hosts that have the committed plan. Each counts from before the
// round began, because no other coordinator can have had a majority until then (rule T8).
func (c *Coordinator) grant(r *Round) {
	c.grants = make(map[selkie.ID]Grant)
	for process, v := range r.votes {
		if v.Accepted == c.committed && c.isCommitted() && c.base.IsLive(process) {
			c.grants[r.ids[process]] = Grant{To: process, Clock: v.Clock - r.ended.Sub(r.began)}
		}
	}
}

// propose puts a plan into the next request. All its live hosts have voted in a round.
func (c *Coordinator) propose(next *plan.Plan, r *Round) Result {
	next.Version = plan.Version{Ballot: c.ballot, Number: c.base.VersionOrZero().Number + 1}
	c.proposal = next
	c.targets = nil
	for _, h := range next.Hosts {
		if h.IsLive() {
			c.targets = append(c.targets, r.ids[h.Process])
		}
	}
	return Proposing
}
