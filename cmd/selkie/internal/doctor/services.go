package doctor

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// maxServiceFindings is how many services get a finding of their own.
const maxServiceFindings = 10

// services names the services that have endpoints which are not usable. It finds nothing if there are no services.
func services(e *Evidence) []Finding {
	offers := e.Offers
	if offers == nil {
		offers = describe.Services(slices.Values(e.Members), nil)
	}
	if len(offers) == 0 {
		return nil
	}
	// An agent that may be cut off, or has not joined, cannot know that a service has no endpoint.
	isInformed := e.IsReady && !e.hasProblem(selkie.ProblemStale)
	var outages, others []Finding
	for rest := offers; len(rest) > 0; {
		name, count := rest[0].Name, 1
		for count < len(rest) && rest[count].Name == name {
			count++
		}
		unusable := slices.DeleteFunc(slices.Clone(rest[:count]), func(s client.Service) bool { return s.Usable && !s.Avoided && !s.Silent })
		isFault := func(s client.Service) bool { return !servicetag.IsStandby(s.Reason) }
		rest = rest[count:]
		if len(unusable) < count && !slices.ContainsFunc(unusable, isFault) {
			continue
		}
		f := Finding{
			Level: Warning,
			Text: fmt.Sprintf("%s has %d of %d endpoints usable: %s", name, count-len(unusable), count,
				cli.ListSome(unusable, func(s client.Service) string { return s.Member + " (" + s.Reason + ")" })),
			Remedy: "repair, resume or deregister the service on those members; their logs have the output of failed health checks",
		}
		if slices.ContainsFunc(unusable, func(s client.Service) bool { return s.Silent || (s.Avoided && s.Token == 0) }) {
			f.Remedy = "check those machines and the network between them and this one; 'selkie reachability' shows the broken paths"
		}
		isUnplanned := func(s client.Service) bool { return !servicetag.IsDrain(s.Reason) && !e.isDrained(s.MemberAddr) }
		if !slices.ContainsFunc(unusable, isUnplanned) {
			f.Remedy = "run 'selkie resume' there when the work is done"
		}
		if len(unusable) == count && isInformed && slices.ContainsFunc(unusable, isUnplanned) &&
			!slices.ContainsFunc(unusable, func(s client.Service) bool { return s.Stale || s.Silent }) {
			f.Level = Failure
			outages = append(outages, f)
		} else {
			others = append(others, f)
		}
	}
	found := slices.Concat(outages, others)
	if more := len(found) - maxServiceFindings; more > 0 {
		found = append(found[:maxServiceFindings], Finding{
			Level: found[maxServiceFindings].Level, Text: cli.CountOf(more, "more service has", "more services have") + " endpoints that are not usable",
			Remedy: "run 'selkie services --all'",
		})
	}
	usable := slices.DeleteFunc(slices.Clone(offers), func(s client.Service) bool { return !s.Usable })
	return orFine(found, "%s usable", cli.CountOf(len(usable), "endpoint is", "endpoints are"))
}

func (e *Evidence) isDrained(at netip.AddrPort) bool {
	return slices.ContainsFunc(e.Members, func(m selkie.Member) bool { return m.Addr() == at && describe.Drain(m) != "" })
}
