package voting

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// A Round collects the answers to one poll.
type Round struct {
	ballot       plan.Ballot
	began, ended time.Time

	votes     map[plan.Process]Vote // These hosts have our shape, and have followed the ballot.
	ids       map[plan.Process]selkie.ID
	rival     plan.Ballot // It is the highest ballot for which a host has refused ours, or zero.
	strangers []Vote
	// occupants has the host that has answered at an identity, or zero if the member there has not
	// opened the table.
	occupants map[selkie.ID]plan.Process
	// endedHosts has the hosts that some voter knows to have left, or to have been removed.
	endedHosts []plan.Process
}

// NewRound returns an empty round for a request that is sent now.
func (q *Request) NewRound(now time.Time) *Round {
	return &Round{
		ballot: q.Poll.Ballot, began: now,
		votes: make(map[plan.Process]Vote), ids: make(map[plan.Process]selkie.ID), occupants: make(map[selkie.ID]plan.Process),
	}
}

// AddVote adds the answer of a member.
func (r *Round) AddVote(from selkie.ID, v Vote) {
	r.occupants[from] = v.Process
	switch {
	case v.IsStranger:
		r.strangers = append(r.strangers, v)
	case v.Promised != r.ballot:
		r.rival = slices.MaxFunc([]plan.Ballot{r.rival, v.Promised}, plan.Ballot.Compare)
	default:
		r.votes[v.Process] = v
		r.ids[v.Process] = from
		r.endedHosts = append(r.endedHosts, v.Ended...)
	}
}

// AddBystander adds a member that has answered that it has not opened the table.
func (r *Round) AddBystander(from selkie.ID) { r.occupants[from] = 0 }

func (r *Round) hasVoteOf(h plan.Host) bool {
	_, hasVoted := r.votes[h.Process]
	return hasVoted
}

func (r *Round) hasAnswerOf(member selkie.ID) bool {
	_, hasAnswered := r.occupants[member]
	return hasAnswered
}

// showsSuccessorOf reports whether another process has answered at the address of a host.
func (r *Round) showsSuccessorOf(h plan.Host) bool {
	for id, occupant := range r.occupants {
		if id.Addr() == h.ID.Addr() && id.Generation() > h.ID.Generation() && occupant != h.Process {
			return true
		}
	}
	return false
}

// isAcceptedByAll reports whether every live host of a plan has accepted it.
func (r *Round) isAcceptedByAll(p *plan.Plan) bool {
	return !slices.ContainsFunc(p.Hosts, func(h plan.Host) bool { return h.IsLive() && r.votes[h.Process].Accepted != p.Version })
}
