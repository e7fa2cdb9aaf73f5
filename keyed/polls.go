package keyed

import (
	"time"

	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// This file has the only request of a coordinator, and its answer.

// A poll asks a host to follow a ballot, and to accept a plan if it has one.
type poll struct {
	shape  string
	ballot plan.Ballot
	// known is the plan that the coordinator has, so that the host need not send it.
	known     plan.Version
	committed plan.Version
	proposal  *plan.Plan

	// grant renews the lease of the host with the process grantee: a majority has followed this
	// coordinator at that time of the host's clock. It is zero without a grantee.
	grantee plan.Process
	grant   time.Duration
}

// encode returns a poll, given its proposal in encoded form, which is the same for all hosts.
func (p *poll) encode(proposal []byte) []byte {
	b := p.ballot.Append(wire.Buffer(nil).Text(p.shape))
	b = p.committed.Append(p.known.Append(b))
	return append(b.Number(uint64(p.grantee)).Signed(int64(p.grant)), proposal...)
}

func readPoll(message []byte) (poll, error) {
	r := wire.NewReader(message)
	p := poll{shape: r.Text(), ballot: plan.ReadBallot(&r), known: plan.ReadVersion(&r), committed: plan.ReadVersion(&r)}
	p.grantee = plan.Process(r.Number())
	p.grant = time.Duration(r.Signed())
	p.proposal = plan.Read(&r)
	return p, r.Err()
}

// A vote is a host's answer to a poll.
type vote struct {
	process plan.Process
	// isStranger says that the host has another shape. Only hasTable is set then.
	isStranger bool
	hasTable   bool

	promised  plan.Ballot // It is higher than that of the poll if the host has refused it.
	accepted  plan.Version
	committed plan.Version
	clock     time.Duration
	hasLease  bool
	hasData   bool
	// isCurrent says that a majority has confirmed the host so recently that nobody can have
	// excluded it since (rule T9).
	isCurrent bool
	filled    []plan.Filled  // It refers to the committed plan.
	gone      []plan.Process // The member list of a new coordinator may lack these hosts.
	plan      *plan.Plan     // It is the accepted plan, unless the coordinator has that.
}

func (v *vote) encode() []byte {
	b := wire.Buffer(nil).Number(uint64(v.process)).Flag(v.isStranger).Flag(v.hasTable)
	b = v.committed.Append(v.accepted.Append(v.promised.Append(b)))
	b = b.Signed(int64(v.clock)).Flag(v.hasLease).Flag(v.hasData).Flag(v.isCurrent).Count(len(v.filled))
	for _, f := range v.filled {
		b = b.Count(f.Part).Number(uint64(f.Host))
	}
	b = b.Count(len(v.gone))
	for _, process := range v.gone {
		b = b.Number(uint64(process))
	}
	return v.plan.Append(b)
}

func readVote(message []byte) (vote, error) {
	r := wire.NewReader(message)
	v := vote{process: plan.Process(r.Number()), isStranger: r.Flag(), hasTable: r.Flag()}
	v.promised = plan.ReadBallot(&r)
	v.accepted = plan.ReadVersion(&r)
	v.committed = plan.ReadVersion(&r)
	v.clock = time.Duration(r.Signed())
	v.hasLease = r.Flag()
	v.hasData = r.Flag()
	v.isCurrent = r.Flag()
	for range r.Count() {
		v.filled = append(v.filled, plan.Filled{Part: r.Below(plan.Parts), Host: plan.Process(r.Number())})
	}
	for range r.Count() {
		v.gone = append(v.gone, plan.Process(r.Number()))
	}
	v.plan = plan.Read(&r)
	return v, r.Err()
}
