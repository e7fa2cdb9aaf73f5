package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/leader"
)

// leases reports the voters, the holders and the problems of the group. It finds nothing in a
// cluster without one.
func leases(e *Evidence) (found []Finding) {
	found = e.problemsOf("leases")
	switch l := e.Leader; {
	case e.LeaderError != "":
		return append(found, Finding{Level: Skipped, Text: "the voters and holders are unknown: " + e.LeaderError})
	case l == nil || !l.Founded:
		return found
	case l.Holders == nil && e.hasProblem(leader.ProblemNoMajority, leader.ProblemConflict):
		return append(found, Finding{Level: Skipped, Text: "the holders are unknown; " + describeVoters(l.Voters)})
	case l.Holders == nil:
		return append(found, access.FindingsOf(concern.SilentVoters.With("the holders are unknown: "+l.Unavailable))...)
	default:
		f := Finding{Level: OK, Text: describeVoters(l.Voters)}
		isUnreachable := func(v client.Voter) bool { return !v.Reachable }
		switch {
		case !slices.ContainsFunc(l.Voters, isUnreachable), e.hasProblem(leader.ProblemVoterMissing):
		case e.Self.Incomplete != "":
			f = Finding{Level: Skipped, Text: f.Text + ", but this agent does not know all members yet"}
		default:
			f = access.FindingsOf(concern.OfProblem(string(leader.ProblemVoterMissing)).With(f.Text))[0]
		}
		return append(found, f, Finding{Level: OK, Text: describeHolders(l)})
	}
}

func (e *Evidence) hasProblem(kinds ...selkie.ProblemKind) bool {
	return slices.ContainsFunc(e.Problems, func(p concern.Problem) bool { return slices.Contains(kinds, selkie.ProblemKind(p.Kind)) })
}

func describeVoters(voters []client.Voter) string {
	if len(voters) == 0 {
		return "the voters are unknown"
	}
	return "the voters are " + cli.ListSome(voters, func(v client.Voter) string {
		switch name := escape.Quote(v.Name); {
		case v.Leader:
			return name + " (Raft leader)"
		case !v.Reachable:
			return name + " (unreachable)"
		default:
			return name
		}
	})
}

func describeHolders(l *client.Leader) string {
	switch {
	case len(l.Holders) == 0 && l.GrantsIn > 0:
		return fmt.Sprintf("the group begins to grant leases in %v", max(l.GrantsIn.Round(time.Second), time.Second))
	case len(l.Holders) == 0:
		return "no lease is held"
	}
	return cli.CountOf(len(l.Holders), "lease is", "leases are") + " held: " + cli.ListSome(l.Holders, func(h client.Holder) string {
		return fmt.Sprintf("%s by %s on %s", h.Lease, escape.Quote(h.Name), escape.Quote(h.Member))
	})
}
