package voting

import (
	"time"

	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// A Voter has one host's promises, and decides which plan it follows (rule T2).
type Voter struct {
	self   plan.Process
	shape  string
	opened time.Time

	promised  plan.Ballot
	accepted  *plan.Plan
	committed *plan.Plan
	votedAt   time.Time // The latest vote has had this time as its clock.
	lease     Lease
}

// A Lease says when a majority has last confirmed a host. The zero value says that none ever has.
type Lease struct{ confirmed time.Time }

// Holds reports whether no other host can have begun the parts of this one anew (rule T8).
func (l Lease) Holds(now time.Time) bool { return l.isYoungerThan(HostLease, now) }

// IsCurrent reports whether the host has been confirmed within the last few seconds (rule T9).
func (l Lease) IsCurrent(now time.Time) bool { return l.isYoungerThan(leastSilence, now) }

func (l Lease) isYoungerThan(limit time.Duration, now time.Time) bool {
	return !l.confirmed.IsZero() && Age(l.confirmed, now) < limit
}

// NewVoter returns the voter of a host that opens a table with a shape now.
func NewVoter(self plan.Process, shape string, now time.Time) *Voter {
	return &Voter{self: self, shape: shape, opened: now}
}

// Accepted returns the latest plan that the host has accepted, or nil.
func (v *Voter) Accepted() *plan.Plan { return v.accepted }

// Committed returns the latest of those plans that is known to be committed, or nil.
func (v *Voter) Committed() *plan.Plan { return v.committed }

// Lease returns the lease under the committed plan.
func (v *Voter) Lease() Lease { return v.lease }

// Answer follows a poll, unless the host has promised a higher ballot or has another shape.
func (v *Voter) Answer(p *Poll, now time.Time) Vote {
	vote := Vote{Process: v.self, IsStranger: p.Shape != v.shape, HasTable: v.accepted != nil}
	if vote.IsStranger {
		return vote
	}
	if p.Ballot.Compare(v.promised) >= 0 {
		v.promised = p.Ballot
		v.Commit(p.Committed)
		v.takeGrant(p.Grant)
		v.accept(p.Proposal)
		v.votedAt = now
		vote.Clock = now.Sub(v.opened)
	}
	vote.Promised = v.promised
	vote.Accepted = v.accepted.VersionOrZero()
	vote.Committed = v.committed.VersionOrZero()
	vote.HasLease = v.lease.Holds(now)
	vote.IsCurrent = v.lease.IsCurrent(now)
	if vote.Accepted != p.Known {
		vote.Plan = v.accepted
	}
	return vote
}

// Commit follows the accepted plan, if that has a version which is known to be committed.
func (v *Voter) Commit(version plan.Version) {
	if v.accepted != nil && v.accepted.Version == version {
		v.committed = v.accepted
	}
}

// takeGrant renews the lease. A grant counts back from the latest vote, whose time is known by both
// clocks, so that a suspension since then shortens the lease.
func (v *Voter) takeGrant(g Grant) {
	const slack = 2 * RoundTime
	before := v.votedAt.Sub(v.opened) - g.Clock
	if g.To == v.self && before >= 0 && before <= slack {
		v.lease = Lease{confirmed: v.votedAt.Add(-before)}
	}
}

func (v *Voter) accept(proposal *plan.Plan) {
	if !proposal.IsLive(v.self) {
		return
	}
	latest := v.accepted.VersionOrZero()
	isLate := proposal.Version.Ballot == latest.Ballot && proposal.Version.Number <= latest.Number
	if !isLate {
		v.accepted = proposal
	}
}
