package resolver

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file fences the offers of the services that follow a lease, for rule E7.

// holdersIn returns the offers of each service's highest token, and the labels that members leave to
// its holder.
func holdersIn(v *view.View) map[string]catalog.Holding {
	holders := make(map[string]catalog.Holding)
	for m := range v.All() {
		for name, token := range m.Tokens() {
			if token != v.Token(name) {
				continue
			}
			holding := holders[name]
			holding.Members = append(holding.Members, Facts(m))
			holding.Labels = append(holding.Labels, leasedLabels(m, name)...)
			holders[name] = holding
		}
		for name, label := range leaseLabels(m) {
			holding := holders[name]
			holding.Yielded = append(holding.Yielded, catalog.MemberLabel{Member: m.Addr(), Label: label})
			holders[name] = holding
		}
	}
	return holders
}

// leaseLabels ranges over the lease labels of a member, each with the name of its service.
func leaseLabels(m view.Member) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		if !strings.Contains(string(m.Metadata), servicetag.LeaseLabelsSuffix) { // This is much faster than decoding the tags.
			return
		}
		for s := range m.Services() {
			for label := range strings.SplitSeq(s.LeaseLabels, ",") {
				if label != "" && !yield(s.Name, label) {
					return
				}
			}
		}
	}
}

// leasedLabels returns the labels of the member's instances of a service that have a token.
func leasedLabels(m view.Member, service string) (labels []string) {
	for s := range m.Services() {
		if s.Name == service && s.Token != 0 {
			labels = slices.AppendSeq(labels, strings.SplitSeq(s.Labels, ","))
		}
	}
	return labels
}

// fence returns the fence of the service that NAME or LABEL.NAME selects.
func (x *serviceIndex) fence(name string, j catalog.Judgement) catalog.Fence {
	service := servicetag.ServiceOf(name)
	if x.view.Token(service) == 0 {
		return catalog.Fence{}
	}
	label := strings.TrimSuffix(strings.TrimSuffix(name, service), ".")
	return j.Fence(x.view.Token(service), x.holders()[service], label)
}

// presentFence is like fence, for a caller that has no judgement.
func (x *serviceIndex) presentFence(name string) catalog.Fence {
	if !x.view.HasTokens() {
		return catalog.Fence{}
	}
	return x.fence(name, x.census().Judge(catalog.NoEvidence, time.Now()))
}

// withoutFenced returns the endpoints that a fence admits. It does not change its argument.
func withoutFenced(endpoints []Endpoint, fence catalog.Fence) []Endpoint {
	if fence.IsOpen() {
		return endpoints
	}
	return slices.DeleteFunc(slices.Clone(endpoints), func(e Endpoint) bool {
		return fence.Judge(e.Member.Addr(), e.Token, e.Labels) != catalog.Admitted
	})
}
