// Package doctor turns what an agent and the members of its cluster say into findings, each with
// what to do. It does no IO.
package doctor

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/inspect"
)

// Evidence is what the agent has answered.
type Evidence struct {
	Health   *explain.Health // nil if the agent does not judge it
	Self     client.Self
	Problems []concern.Problem
	IsReady  bool
	NotReady string // why the agent is not ready, if it says so
	IsFoca   bool   // members cannot be asked
	Members  []selkie.Member
	Offers   []client.Service  // nil if the agent does not list them
	Answers  []Answer          // of the active members, the agent included
	Versions map[string]string // by address
	Keys     *client.Keys      // nil if the agent does not list them
	Disk     *api.Disk         // nil if the agent does not test it

	Access          []access.Finding // of the comparison of whom the members admit
	IsAccessUnknown bool             // the agent has not made it

	Leader      *client.Leader // nil if the agent has no leases, or has not described them
	LeaderError string         // why it has not

	Warnings           []api.Warning
	AreWarningsUnknown bool // the agent does not list them

	refusals map[string]string // refusals says by check why the agent has withheld its evidence.
}

// An Answer is that of one member to a survey.
type Answer struct {
	client.MemberRef
	inspect.Survey
	Error   string        // why there is no survey
	Elapsed time.Duration // from the question until the answer
}

// A Level says how bad a finding is.
type Level = access.Level

// The levels.
const (
	OK      = access.OK
	Skipped = access.Skipped
	Warning = access.Warning
	Failure = access.Failure
)

// A Finding is one result of a check.
type Finding = access.Finding

// Examine returns at least one finding for each check. Those of certificates and revocations are
// made only with TLS, and those of services, drains, leases, differing CAs and warnings only if
// there are any.
func Examine(e *Evidence) []Finding {
	var all []Finding
	packets := "udp"
	if e.isTCP() {
		packets = "packets"
	}
	for _, check := range []struct {
		name string
		run  func(*Evidence) []Finding
	}{
		{CheckHealth, health},
		{"agent", agent}, {"certificate", certificates}, {"members", members}, {packets, datagrams}, {"tcp", streams}, {"large packets", large},
		{"clocks", clocks}, {"keys", keys}, {access.CheckCAs, authorities}, {access.CheckRevocations, revocations},
		{"versions", versions}, {"disk", disk}, {"services", services}, {"drains", drains},
		{"leases", leases},
	} {
		for _, f := range e.unlessRefused(check.name, check.run(e)) {
			f.Check = check.name
			all = append(all, f)
		}
	}
	return append(all, e.unlessRefused(api.WarningSettings, warnings(e))...)
}

func fine(format string, args ...any) []Finding { return access.OrFine(nil, format, args...) }

func skipped(why string) []Finding { return []Finding{{Level: Skipped, Text: why}} }

// surveys returns the answers that have one.
func (e *Evidence) surveys() []Answer {
	return slices.DeleteFunc(slices.Clone(e.Answers), func(a Answer) bool { return a.Error != "" })
}

// answering names those of some members that have answered the survey. The keys of the others may
// just be unknown.
func (e *Evidence) answering(refs []client.MemberRef) string {
	answers := e.surveys()
	refs = slices.DeleteFunc(slices.Clone(refs), func(m client.MemberRef) bool {
		return !slices.ContainsFunc(answers, func(a Answer) bool { return a.Addr == m.Addr })
	})
	return cli.ListSome(refs, describe.Called)
}

func (e *Evidence) isTCP() bool { return e.Self.Transport == "tcp" }

func (e *Evidence) isTLS() bool { return !e.Self.CertificateExpiry.IsZero() }

func (e *Evidence) isSelf(at string) bool { return at == e.Self.Member.Addr().String() }

// called returns the name and the address of a member.
func (e *Evidence) called(at string) string {
	for _, m := range e.Members {
		if ref := describe.Ref(m); ref.Addr == at {
			return describe.Called(ref)
		}
	}
	return at
}

func (e *Evidence) list(addrs []string) string {
	return cli.ListSome(slices.Sorted(slices.Values(addrs)), e.called)
}
