package voter

import (
	"context"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// This file passes the duties of a voter on to other members, when it closes or its disk is slow
// (rules G8 and G12).

// stalledAfter is how long a closing voter waits for the next change of the voters. It is long
// enough for an election.
const stalledAfter = 5 * time.Second

// Leave hands over Raft's leadership and, if another member can take it, the vote. It returns when
// that is done, when it has stalled, or when ctx ends. It may be called once, from any goroutine.
func (v *Voter) Leave(ctx context.Context) {
	close(v.leaving)
	for {
		select {
		case <-v.reseated:
		case <-time.After(stalledAfter):
			v.cfg.Logger.Warn("this voter closes before another member has taken over its duties", "waited", stalledAfter)
			return
		case <-v.relieved:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (v *Voter) beginLeaving() error {
	v.state = wire.Leaving
	v.hadVote = v.replica != nil && v.replica.hasVote()
	v.haveLed = make(map[wire.VoterID]bool)
	v.handOver()
	return nil
}

// handOver asks another voter to lead, if this one leads and should not.
func (v *Voter) handOver() {
	isLeaving := v.state == wire.Leaving
	if isLeaving && v.replica != nil {
		v.haveLed[wire.VoterID(v.replica.raft.BasicStatus().Lead)] = true
	}
	if !v.replica.leads() || (!isLeaving && !v.directory.staysSlow) {
		return
	}
	r, view := v.replica, v.cfg.Roster.View()
	// A voter does not campaign while it has a change of the voters to apply, so a transfer would
	// time out.
	if r.raft.BasicStatus().LeadTransferee != raft.None || r.succession.isChanging || len(r.conf.VotersOutgoing) > 0 {
		return
	}
	heir := r.succession.heir(view, func(t wire.Tag) bool { return v.mayInherit(t) && !t.Slow })
	if heir == 0 && isLeaving {
		heir = r.succession.heir(view, v.mayInherit)
	}
	if heir != 0 {
		r.raft.TransferLeader(uint64(heir))
	}
}

// mayInherit reports whether a voter may become the next leader. A voter that has led since this
// member began to close is probably closing too, and tags that lag would let the leadership go back
// and forth.
func (v *Voter) mayInherit(t wire.Tag) bool { return !v.haveLed[t.ID] }

// isRelieved reports whether the voter is closing, and has handed over all that it can.
func (v *Voter) isRelieved() bool {
	if v.state != wire.Leaving {
		return false
	}
	r, view := v.replica, v.cfg.Roster.View()
	switch {
	case r == nil, !v.hadVote, !hasMajority(view, r.conf.Voters):
		return true
	case len(r.conf.VotersOutgoing) > 0, r.leads() && r.succession.heir(view, v.mayInherit) != 0:
		return false
	case !r.hasVote(): // The new voter needs this member's vote until it knows that the change is committed.
		return view.HasLeader() && !view.Leader.Member.Self
	}
	pool := spares{list: r.cfg.List, group: r.self.Group, seats: r.table.Seats(r.conf.Voters), view: view}
	pool.isVacant = func(id wire.VoterID) bool { return id == r.self.ID }
	_, hasSpare := pool.choose(0)
	return !hasSpare
}

func (r *replica) hasVote() bool {
	return slices.Contains(r.conf.Voters, uint64(r.self.ID)) || slices.Contains(r.conf.VotersOutgoing, uint64(r.self.ID))
}

// hasMajority reports whether more than half of the given voters are running, as far as gossip
// knows.
func hasMajority(view *roster.View, voters []uint64) bool {
	present := 0
	for _, id := range voters {
		if _, isPresent := view.Voter(wire.VoterID(id)); isPresent {
			present++
		}
	}
	return 2*present > len(voters)
}
