package keyed

import (
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/voting"
)

// This file drives the coordinator of the oldest running host: it sends the polls, collects the
// votes, and chooses the pauses.

// The pause between two polls doubles while nothing changes.
const shortestPoll, longestPoll = 5 * time.Millisecond, 500 * time.Millisecond

// A poller runs on every host, but polls only on the oldest. Only its goroutine uses it.
type poller struct {
	*member
	topic       *selkie.Topic
	coordinator *voting.Coordinator
	accepted    func() *plan.Plan // It returns the plan that this host has accepted, or nil.
}

func newPoller(m *member, topic *selkie.Topic, accepted func() *plan.Plan) *poller {
	cfg := voting.Config{Self: m.self, Shape: m.shape, NeedsMajority: m.mode == strict, NewTerm: newTerm}
	return &poller{member: m, topic: topic, coordinator: voting.NewCoordinator(cfg), accepted: accepted}
}

func newTerm() plan.Term { return plan.Term(rand.Uint64N(1<<42) + 1) }

func (p *poller) run() {
	for pause := shortestPoll; p.ctx.Err() == nil; {
		changed := p.hostsChanged.next()
		if !p.isOldest() {
			p.coordinator.Resign()
			sleep(p.ctx, math.MaxInt64, changed)
			continue
		}
		began := time.Now()
		switch p.step() {
		case voting.Proposing, voting.Advanced:
			pause = shortestPoll
		case voting.Outbid:
			sleep(p.ctx, longestPoll/2+rand.N(longestPoll), changed) // The random part separates two rivals.
		case voting.Idle:
			sleep(p.ctx, min(max(pause, time.Since(began)), longestPoll), changed)
			pause = min(2*pause, longestPoll)
		}
	}
}

func (p *poller) isOldest() bool {
	all := p.marked.Load().ours
	for process, other := range all {
		if process < p.self && isRunning(other.Member) {
			return false
		}
	}
	self, isListed := all[p.self]
	return isListed && isRunning(self.Member)
}

// isStillJoining reports whether this host is the oldest only because it has not met the others yet.
// It could not found the table. But its ballot would later outbid the true coordinator, which would
// then count the silence of dead hosts anew.
func (p *poller) isStillJoining() bool {
	return p.accepted() == nil && len(p.marked.Load().ours) == 1 && p.node.KnowsCluster() != nil
}

// step sends one request of the coordinator, and gives it the answers.
func (p *poller) step() voting.Result {
	if p.isStillJoining() {
		return voting.Idle
	}
	request := p.coordinator.Request(p.now(), p.accepted())
	base, targets := p.coordinator.Base(), request.Targets
	if request.Poll.Proposal == nil {
		targets = p.targets(base)
	}
	round := p.poll(request, targets)
	return p.coordinator.Conclude(round, p.list(base), p.now())
}

// targets returns the members that get a poll without a proposal, as [voting.Request] defines them.
func (p *poller) targets(base *plan.Plan) []selkie.ID {
	if base == nil {
		return p.runningMembers()
	}
	ids := make(map[selkie.ID]bool)
	for _, host := range p.marked.Load().ours {
		ids[host.ID] = isRunning(host.Member)
	}
	for _, host := range base.Hosts {
		if m, isListed := p.node.Member(host.ID.Addr().AddrPort()); isListed {
			ids[m.ID] = isRunning(m)
		}
	}
	maps.DeleteFunc(ids, func(_ selkie.ID, isRunning bool) bool { return !isRunning })
	return slices.Collect(maps.Keys(ids))
}

// An outcome is the result of polling one member.
type outcome struct {
	id   selkie.ID
	vote voting.Vote
	err  error
}

// poll asks some members, and returns once each has answered or is known not to run.
func (p *poller) poll(request *voting.Request, targets []selkie.ID) *voting.Round {
	ctx, cancel := context.WithTimeout(p.ctx, voting.RoundTime)
	defer cancel()
	round := request.NewRound(p.now())
	outcomes := make(chan outcome, len(targets))
	proposal := request.Poll.Proposal.Append(nil)
	for _, id := range targets {
		question := request.PollFor(id).Encode(proposal)
		go func() { outcomes <- p.ask(ctx, id, question) }()
	}

	open := slices.Clone(targets)
	for changed := p.hostsChanged.next(); len(open) > 0; {
		select {
		case o := <-outcomes:
			open = slices.DeleteFunc(open, func(id selkie.ID) bool { return id == o.id })
			if o.err == nil {
				round.AddVote(o.id, o.vote)
			} else if errors.Is(o.err, selkie.ErrNoTopic) {
				round.AddBystander(o.id)
			}
		case <-changed:
			changed = p.hostsChanged.next()
			open = slices.DeleteFunc(open, p.hasStopped)
		}
	}
	return round
}

func (p *poller) hasStopped(id selkie.ID) bool {
	m, isListed := p.node.Member(id.Addr().AddrPort())
	return !isListed || m.ID != id || !isRunning(m)
}

func (p *poller) ask(ctx context.Context, id selkie.ID, question []byte) outcome {
	answer, err := p.topic.Request(ctx, id, question)
	if err != nil {
		return outcome{id: id, err: err}
	}
	v, err := voting.ReadVote(answer)
	return outcome{id: id, vote: v, err: err}
}
