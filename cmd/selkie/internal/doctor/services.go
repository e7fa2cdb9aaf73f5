package doctor

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// maxServiceFindings is how many services get a finding of their own.
const maxServiceFindings = 10

// services names the services that have endpoints which are not usable. It finds nothing if there
// are no services.
func services(e *Evidence) []Finding {
	offers := describe.WithoutReplaced(slices.Clone(e.Offers))
	if offers == nil {
		offers = describe.Services(slices.Values(e.Members), nil)
	}
	if len(offers) == 0 {
		return nil
	}
	members := make(map[netip.AddrPort]selkie.Member)
	for _, m := range e.Members {
		members[m.Addr()] = m
	}
	knowsCluster := e.IsReady && e.Self.Incomplete == ""
	var concerns []concern.Concern
	for _, same := range explain.GroupBy(offers, func(o client.Service) string { return o.Name }) {
		var tally explain.Tally
		var labels explain.LabelTally
		for _, o := range same {
			m := members[o.MemberAddr]
			offer := describe.Offer(m, describe.Zone(m), o)
			tally.Add(offer, 1)
			labels.Add(offer)
		}
		kind := tally.Kind(knowsCluster)
		lost := labels.Lost(knowsCluster)
		unusable := slices.DeleteFunc(slices.Clone(same), func(o client.Service) bool { return o.Reason == "" })
		// An endpoint that is drained, down or starting deserves a line even if the service is
		// healthy.
		if len(unusable) == len(same) || slices.ContainsFunc(unusable, func(o client.Service) bool { return !describe.IsSetAside(o) }) {
			reasons := cli.ListSome(unusable, func(o client.Service) string { return o.Member + " (" + o.Reason + ")" })
			text := fmt.Sprintf("%s has %d of %d endpoints usable: %s", same[0].Name, len(same)-len(unusable), len(same), reasons)
			if len(lost) > 0 {
				text += "; " + explain.NoEndpoint(lost)
			}
			c := cmp.Or(kind, concern.ServiceFailing).With(text)
			c.Remedy = cmp.Or(e.handoverRemedy(same, offers), e.supersededRemedy(same, members), c.Remedy)
			if lease := e.leaseOfFailing(same, members); lease != "" {
				c.Remedy = "mend the holder's server, or wait for the failover, which needs a healthy standby with the holder's labels; " +
					"'selkie leader evict " + lease + "' moves the lease at once"
			}
			concerns = append(concerns, c)
		} else if len(lost) > 0 {
			concerns = append(concerns, concern.LabelLost.With(explain.NoEndpoint(lost)))
		}
	}
	slices.SortStableFunc(concerns, func(a, b concern.Concern) int { return b.Level.Rank() - a.Level.Rank() })
	found := access.FindingsOf(concerns...)
	if more := len(found) - maxServiceFindings; more > 0 {
		found = append(found[:maxServiceFindings], Finding{
			Level: found[maxServiceFindings].Level, Text: cli.CountOf(more, "more service has", "more services have") + " endpoints that are not usable",
			Remedy: "run 'selkie services --all'",
		})
	}
	usable := slices.DeleteFunc(slices.Clone(offers), func(s client.Service) bool {
		return s.OnlyFor == "" && (!s.Usable || servicetag.IsStandby(s.Reason))
	})
	return access.OrFine(found, "%s usable", cli.CountOf(len(usable), "endpoint is", "endpoints are"))
}

// leaseOfFailing returns the lease whose holder has an offer that fails its health check, or "".
func (e *Evidence) leaseOfFailing(offers []client.Service, members map[netip.AddrPort]selkie.Member) string {
	for _, o := range offers {
		offer := describe.Offer(members[o.MemberAddr], "", o)
		if o.Token == 0 || !offer.Fails || offer.Drained || offer.Handover != explain.NoHandover {
			continue
		}
		if lease := e.leaseOf(o); lease != "" {
			return lease
		}
	}
	return ""
}

// leaseOf returns the lease that an offer follows, or "" if that is not known.
func (e *Evidence) leaseOf(o client.Service) string {
	if e.Leader == nil {
		return ""
	}
	var earlier []string // The offer may have taken over the token of a lease that has ended.
	for _, h := range e.Leader.Holders {
		if h.Token == o.Token {
			return h.Lease
		}
		if h.Token < o.Token && h.MemberAddr == o.MemberAddr.String() {
			earlier = append(earlier, h.Lease)
		}
	}
	if len(earlier) == 1 {
		return earlier[0]
	}
	return ""
}

// supersededRemedy returns the advice for a service whose healthy holder gets no calls because of
// another lease, or "".
func (e *Evidence) supersededRemedy(offers []client.Service, members map[netip.AddrPort]selkie.Member) string {
	for _, o := range offers {
		if lease := e.leaseOf(o); lease != "" && describe.Offer(members[o.MemberAddr], "", o).Superseded {
			return concern.RegrantLease(lease)
		}
	}
	return ""
}

// handoverRemedy returns the advice for a service whose holder is overdue, drained or shutting
// down, or "". all has the offers of every service.
func (e *Evidence) handoverRemedy(offers, all []client.Service) string {
	for _, o := range offers {
		if h := e.handoverOf(o); h != explain.NoHandover {
			return h.Remedy(cmp.Or(e.leaseOf(o), concern.AnyLease), serviceFlags(all, o.Token))
		}
	}
	return ""
}

// serviceFlags returns the flags of 'selkie lead' for the offers that have a lease's token.
func serviceFlags(offers []client.Service, token uint64) string {
	var flags []string
	for _, o := range offers {
		if o.Token != token {
			continue
		}
		host := ""
		if o.Addr.Addr() != o.MemberAddr.Addr() {
			host = "IP:" // The standby's server may have another address than the holder's.
		}
		flags = append(flags, fmt.Sprintf("--service %s=%s%d", o.Name, host, o.Addr.Port()))
	}
	return strings.Join(flags, " ")
}

// handoverOf combines what an offer shows with what the agent knows about its own holders.
func (e *Evidence) handoverOf(o client.Service) explain.Handover {
	h := describe.Handover(o)
	if h == explain.HandoverPossible && slices.Contains(e.Warnings, api.HandoverWarning(o.Name)) {
		return explain.HandoverBegun
	}
	return h
}
