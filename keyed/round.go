package keyed

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file sends one poll to all hosts, and collects their votes.

// roundTime is how long a coordinator waits for the votes.
const roundTime = 3 * time.Second

// A round has the answers to one poll.
type round struct {
	began, ended time.Time
	votes        map[plan.Process]vote // These hosts have our shape, and have followed the ballot.
	ids          map[plan.Process]selkie.ID
	rival        plan.Ballot // It is the highest ballot for which a host has refused ours, or zero.
	strangers    []vote
	gone         []plan.Process // Some voter knows that these hosts are gone.
	// occupants has the host that has answered at an identity, or zero if the member there has not
	// opened the table.
	occupants map[selkie.ID]plan.Process
	isWhole   bool // Every member that was asked has answered.
}

// An outcome is the result of polling one member.
type outcome struct {
	id   selkie.ID
	vote vote
	err  error
}

// poll asks some members, and returns once each has answered or is known not to run.
func (c *coordinator) poll(targets []selkie.ID, proposal *plan.Plan) *round {
	ctx, cancel := context.WithTimeout(c.host.ctx, roundTime)
	defer cancel()
	r := &round{
		began: c.host.now(), votes: make(map[plan.Process]vote), ids: make(map[plan.Process]selkie.ID),
		occupants: make(map[selkie.ID]plan.Process), isWhole: true,
	}
	outcomes := make(chan outcome, len(targets))
	encoded := proposal.Append(nil)
	for _, id := range targets {
		question := c.pollFor(id, proposal).encode(encoded)
		go func() { outcomes <- c.ask(ctx, id, question) }()
	}

	open := slices.Clone(targets)
	for changed := c.host.hostsChanged.next(); len(open) > 0; {
		select {
		case o := <-outcomes:
			open = slices.DeleteFunc(open, func(id selkie.ID) bool { return id == o.id })
			r.add(o, c.ballot)
		case <-changed:
			changed = c.host.hostsChanged.next()
			before := len(open)
			open = slices.DeleteFunc(open, c.hasStopped)
			r.isWhole = r.isWhole && len(open) == before
		}
	}
	r.ended = c.host.now()
	return r
}

func (c *coordinator) hasStopped(id selkie.ID) bool {
	m, isListed := c.host.node.Member(id.Addr().AddrPort())
	return !isListed || m.ID != id || !isRunning(m)
}

func (c *coordinator) pollFor(id selkie.ID, proposal *plan.Plan) *poll {
	p := &poll{shape: c.host.shape, ballot: c.ballot, known: c.base.VersionOrZero(), committed: c.committed}
	if proposal != nil {
		p.known = proposal.Version
	}
	if g, isGranted := c.grants[id]; isGranted {
		p.grantee = g.to
		p.grant = g.clock
	}
	return p
}

func (c *coordinator) ask(ctx context.Context, id selkie.ID, question []byte) outcome {
	answer, err := c.topic.Request(ctx, id, question)
	if err != nil {
		return outcome{id: id, err: err}
	}
	v, err := readVote(answer)
	return outcome{id: id, vote: v, err: err}
}

func (r *round) add(o outcome, ballot plan.Ballot) {
	v := o.vote
	switch {
	case errors.Is(o.err, selkie.ErrNoTopic):
		r.occupants[o.id] = 0
		return
	case o.err != nil:
		r.isWhole = false
		return
	case v.isStranger:
		r.strangers = append(r.strangers, v)
	case v.promised != ballot:
		r.rival = slices.MaxFunc([]plan.Ballot{r.rival, v.promised}, plan.Ballot.Compare)
	default:
		r.votes[v.process] = v
		r.ids[v.process] = o.id
		r.gone = append(r.gone, v.gone...)
	}
	r.occupants[o.id] = v.process
}

func (r *round) hasVoteOf(h plan.Host) bool {
	_, hasVoted := r.votes[h.Process]
	return hasVoted
}

// showsSuccessorOf reports whether another process has answered at the address of a host.
func (r *round) showsSuccessorOf(h plan.Host) bool {
	if r.hasVoteOf(h) {
		return false
	}
	for id, occupant := range r.occupants {
		if id.Addr() == h.ID.Addr() && id.Generation() > h.ID.Generation() && occupant != h.Process {
			return true
		}
	}
	return false
}

// isAcceptedByAll reports whether every live host of a plan has accepted it.
func (r *round) isAcceptedByAll(p *plan.Plan) bool {
	return !slices.ContainsFunc(p.Hosts, func(h plan.Host) bool { return h.IsLive() && r.votes[h.Process].accepted != p.Version })
}
