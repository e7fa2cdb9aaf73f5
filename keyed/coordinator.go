package keyed

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file lets the oldest running host change the plan (rules T1 to T3). Safety does not depend
// on there being only one coordinator.

const (
	// The pause between two polls doubles while nothing changes.
	shortestPoll, longestPoll = 5 * time.Millisecond, 500 * time.Millisecond
	// longestSilence is after how long a host is excluded that answers the node, but not the table.
	longestSilence = 15 * time.Second
	// absence is after how long a silent host no longer counts towards the majority.
	absence = 5 * time.Minute
)

// A coordinator runs on every host, but polls only on the oldest. Only its goroutine uses it.
type coordinator struct {
	host  *host
	topic *selkie.Topic

	ballot    plan.Ballot // It is zero until the next poll needs one.
	lastRound uint64      // It is the highest round of any ballot so far.
	tenure

	base      *plan.Plan   // It is the latest plan that any host has accepted, or nil.
	committed plan.Version // It is the latest version that is known to be committed.
	hasFork   bool         // Other hosts have served under a plan that the base does not follow.
}

// A tenure is what a coordinator has learnt under one ballot.
type tenure struct {
	began time.Time // A majority has first followed the ballot then.
	heard map[plan.Process]time.Time
	// unsureSince is since when there has been a majority only by not counting hosts that are gone.
	unsureSince time.Time
	grants      map[selkie.ID]grant // They go out with the next poll.
	settled     *settled
}

type grant struct {
	to    plan.Process
	clock time.Duration
}

// settled are facts for which a plan is known to need no change.
type settled struct {
	base  *plan.Plan
	hosts map[plan.Process]plan.Fact
}

func newCoordinator(h *host, topic *selkie.Topic) *coordinator {
	return &coordinator{host: h, topic: topic}
}

func (c *coordinator) run() {
	ctx := c.host.ctx
	for pause := shortestPoll; ctx.Err() == nil; {
		changed := c.host.hostsChanged.next()
		if !c.isOldest() {
			c.resign()
			sleep(ctx, math.MaxInt64, changed)
			continue
		}
		began := time.Now()
		switch c.step() {
		case advanced:
			pause = shortestPoll
		case outbid:
			c.resign()
			sleep(ctx, longestPoll/2+rand.N(longestPoll), changed) //nolint:gosec // It only parts two rivals.
		case idle:
			sleep(ctx, min(max(pause, time.Since(began)), longestPoll), changed)
			pause = min(2*pause, longestPoll)
		}
	}
}

func (c *coordinator) isOldest() bool {
	all := c.host.marked.Load().ours
	for process, other := range all {
		if process < c.host.self && isRunning(other.Member) {
			return false
		}
	}
	self, isListed := all[c.host.self]
	return isListed && isRunning(self.Member)
}

func (c *coordinator) resign() {
	c.ballot = plan.Ballot{}
	c.tenure = tenure{}
}

// A stepResult says how soon the next poll is due.
type stepResult uint8

const (
	idle stepResult = iota
	advanced
	outbid
)

// step polls the hosts, and proposes a plan if their votes call for one.
func (c *coordinator) step() stepResult {
	if c.ballot == (plan.Ballot{}) {
		// With the time in it, the ballot of the side that has served last wins after a partition.
		c.lastRound = max(c.lastRound+1, uint64(c.host.now().UnixMilli())) //nolint:gosec // The time is positive.
		c.ballot = plan.Ballot{Round: c.lastRound, By: c.host.self}
		c.heard = make(map[plan.Process]time.Time)
		c.base = c.host.acceptor.latest()
	}
	r := c.poll(c.targets(), nil)
	c.grants = nil
	if c.isOutbid(r) {
		return outbid
	}
	if c.learn(r) {
		return advanced // The new base may have hosts that were not asked.
	}
	if c.base == nil {
		return c.found(r)
	}
	hasMajority, isInDoubt := c.judge(r)
	if !hasMajority {
		return idle
	}
	c.note(r)
	facts, isComplete := c.factsOf(r)
	facts.IsInDoubt = isInDoubt || c.hasFork
	if !isInDoubt {
		c.grant(r)
	}
	if !isComplete || c.isSettled(facts) {
		return idle
	}
	next, differs := c.base.Next(facts)
	if !differs && facts.IsCommitted && r.isAcceptedByAll(c.base) {
		c.settled = &settled{base: c.base, hosts: facts.Hosts}
		return idle
	}
	return c.propose(next, r)
}

func (c *coordinator) isSettled(facts plan.Facts) bool {
	return c.settled != nil && c.settled.base == c.base && !facts.IsInDoubt && reflect.DeepEqual(c.settled.hosts, facts.Hosts)
}

func (c *coordinator) isOutbid(r *round) bool {
	c.lastRound = max(c.lastRound, r.rival.Round)
	return r.rival != plan.Ballot{}
}

// targets returns the members to poll. Before there is a table, that is everybody, because the mark
// of a host that is founding one too may still be on its way.
func (c *coordinator) targets() []selkie.ID {
	h := c.host
	ids := make(map[selkie.ID]bool)
	for _, host := range h.marked.Load().ours {
		ids[host.ID] = isRunning(host.Member)
	}
	if c.base == nil {
		for m := range h.node.Members() {
			ids[m.ID] = isRunning(m)
		}
	} else {
		for _, host := range c.base.Hosts {
			if m, isListed := h.node.Member(host.ID.Addr().AddrPort()); isListed {
				ids[m.ID] = isRunning(m)
			}
		}
	}
	maps.DeleteFunc(ids, func(_ selkie.ID, isRunning bool) bool { return !isRunning })
	return slices.Collect(maps.Keys(ids))
}

// A candidate is a plan that some host has accepted.
type candidate struct {
	*plan.Plan
	isCommitted bool
	isInUse     bool // The host has a lease.
	hasData     bool // Some voter with a plan of this origin has data.
}

func (p candidate) isEstablished() bool { return p.IsEstablished || p.isCommitted }

// compareCandidates orders plans so that the greatest one is continued. Of two tables that were
// founded apart, that is the one with data, or else the older one.
func compareCandidates(a, b candidate) int {
	switch {
	case a.Origin == b.Origin || (!a.isEstablished() && !b.isEstablished()):
		return a.Version.Compare(b.Version)
	case !b.isEstablished():
		return 1
	case !a.isEstablished():
		return -1
	case a.hasData && !b.hasData:
		return 1
	case b.hasData && !a.hasData:
		return -1
	}
	return cmp.Compare(b.Origin, a.Origin)
}

// learn takes the latest plan among the votes as the base, and reports whether that is a new one.
func (c *coordinator) learn(r *round) (isNew bool) {
	var all []candidate
	hasData := make(map[plan.Process]bool) // It is by origin.
	if c.base != nil {
		all = append(all, candidate{Plan: c.base, isCommitted: c.committed == c.base.Version})
	}
	for _, v := range r.votes {
		accepted := cmp.Or(v.plan, c.base)
		if accepted != nil && accepted.Version == v.accepted {
			all = append(all, candidate{Plan: accepted, isCommitted: v.committed == v.accepted, isInUse: v.hasLease})
			hasData[accepted.Origin] = hasData[accepted.Origin] || v.hasData
		}
	}
	if len(all) == 0 {
		return false
	}
	for i := range all {
		all[i].hasData = hasData[all[i].Origin]
	}
	best := slices.MaxFunc(all, compareCandidates)
	for _, other := range all {
		if other.Version == best.Version && other.isCommitted {
			c.committed = best.Version
		}
		isApart := other.isInUse && !other.SharesLiveHostWith(best.Plan)
		if other.Origin != best.Origin { // An empty table that was founded apart has nothing to lose.
			isApart = other.hasData
		}
		c.hasFork = c.hasFork || (c.host.mode == strict && isApart && other.isEstablished())
	}
	isNew = c.base.VersionOrZero() != best.Version
	if isNew {
		c.base = best.Plan
	}
	return isNew
}

// judge reports whether the hosts that have voted may go on with the base (rules T3 and T9).
func (c *coordinator) judge(r *round) (hasMajority, isInDoubt bool) {
	h, isCommitted := c.host, c.committed == c.base.Version
	nobody := func(plan.Host) bool { return false }
	isGone := func(host plan.Host) bool { return c.isGone(host, r) }
	isSilent := func(host plan.Host) bool { return !r.hasVoteOf(host) && !isGone(host) }
	// Those that are gone have had no time to exclude such a host, so it has their latest plan.
	isCurrent := slices.ContainsFunc(c.base.Hosts, func(host plan.Host) bool { return host.IsLive() && r.votes[host.Process].isCurrent })
	switch {
	case h.mode != strict, c.base.HasMajority(isCommitted, r.hasVoteOf, nobody):
	case isCurrent && (c.base.HasMajority(isCommitted, r.hasVoteOf, isGone) || c.base.HasAllLiveHosts(r.hasVoteOf, isGone)):
	case slices.ContainsFunc(c.base.Hosts, isSilent):
		// It may be serving under a later plan that it has made with those that are gone.
		c.unsureSince = time.Time{}
		return false, false
	default:
		c.unsureSince = cmp.Or(c.unsureSince, r.ended)
		return r.ended.Sub(c.unsureSince) >= withDrift(hostLease), true
	}
	c.unsureSince = time.Time{}
	return true, false
}

func (c *coordinator) isGone(h plan.Host, r *round) bool {
	return !r.hasVoteOf(h) && (c.host.isGone(h) || slices.Contains(r.gone, h.Process) || r.showsSuccessorOf(h))
}

// note records a round in which a majority has followed the ballot.
func (c *coordinator) note(r *round) {
	c.began = cmp.Or(c.began, r.ended)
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
func (c *coordinator) grant(r *round) {
	c.grants = make(map[selkie.ID]grant)
	for process, v := range r.votes {
		if v.accepted == c.committed && c.committed == c.base.Version && c.base.IsLive(process) {
			c.grants[r.ids[process]] = grant{to: process, clock: v.clock - r.ended.Sub(r.began)}
		}
	}
}

// factsOf returns what a round has shown. isComplete is false while a live host is merely quiet,
// because no plan could be committed then.
func (c *coordinator) factsOf(r *round) (facts plan.Facts, isComplete bool) {
	facts = plan.Facts{
		Hosts: make(map[plan.Process]plan.Fact), IsCommitted: c.base != nil && c.committed == c.base.Version,
		Term: plan.Term(rand.Uint64N(1<<42) + 1), //nolint:gosec // It is no secret.
	}
	marked := c.host.marked.Load().ours
	isComplete = true
	for process, v := range r.votes {
		host, isMarked := marked[process]
		if !isMarked { // Its name and its zone have not arrived yet.
			isComplete = isComplete && !c.base.IsLive(process)
			facts.Hosts[process] = plan.Fact{Presence: plan.Quiet}
			continue
		}
		facts.Hosts[process] = c.factOf(host, r.ids[process], v)
	}
	if c.base == nil {
		return facts, isComplete
	}
	hasHost := slices.ContainsFunc(c.base.Hosts, func(h plan.Host) bool { return facts.Hosts[h.Process].ID != selkie.ID{} })
	for _, h := range c.base.Hosts {
		if !r.hasVoteOf(h) {
			facts.Hosts[h.Process] = plan.Fact{Presence: c.presenceOf(h, r)}
			isComplete = isComplete && !(h.IsLive() && facts.Hosts[h.Process].Presence == plan.Quiet)
		}
	}
	// Without any of its hosts, a plan is continued as if it were committed, or nobody could join it.
	facts.IsCommitted = facts.IsCommitted || !hasHost
	return facts, isComplete && facts.Hosts[c.host.self].ID != selkie.ID{}
}

func (c *coordinator) factOf(host markedMember, id selkie.ID, v vote) plan.Fact {
	_, isDrained := host.Drained()
	fact := plan.Fact{Presence: plan.Answering, ID: id, Name: host.Name(), IsLeaving: host.isLeaving || isDrained}
	fact.Zone, _ = host.Tag("zone")
	if c.base != nil && v.committed == c.base.Version {
		fact.Filled = v.filled
	}
	return fact
}

// presenceOf judges a host that has not voted.
func (c *coordinator) presenceOf(h plan.Host, r *round) plan.Presence {
	silence := r.began.Sub(cmp.Or(c.heard[h.Process], c.began))
	_, seemsToRun := c.host.locate(h.Process)
	switch {
	case c.isGone(h, r):
		return plan.Gone
	case silence >= absence:
		return plan.Absent
	case silence >= withDrift(hostLease):
		return plan.Lapsed
	case silence < withDrift(leastSilence) || (seemsToRun && silence < longestSilence):
		return plan.Quiet
	case c.host.mode != strict:
		return plan.Lapsed // Its parts begin anew at once, and are merged when it is back.
	}
	return plan.Silent
}

// propose sends a plan to all hosts. It is committed once all its live hosts have accepted it.
func (c *coordinator) propose(next *plan.Plan, prepared *round) stepResult {
	next.Version = plan.Version{Ballot: c.ballot, Number: c.base.VersionOrZero().Number + 1}
	var targets []selkie.ID
	for _, h := range next.Hosts {
		if h.IsLive() {
			targets = append(targets, prepared.ids[h.Process])
		}
	}
	r := c.poll(targets, next)
	c.base = next
	c.hasFork = false
	switch {
	case c.isOutbid(r):
		return outbid
	case !r.isAcceptedByAll(next):
		return idle
	}
	c.committed = next.Version
	c.note(r)
	c.grant(r)
	return advanced
}
