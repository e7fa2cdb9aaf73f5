package selkie

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file collects the fencing tokens of the services that follow a lease, for rule E7.

// serviceTokens has the highest fencing token that the node has seen for each service. It outlasts
// the offer with that token, so that the offer of an earlier holder, which may be frozen or down,
// never becomes an endpoint again. Views share the map, so it is replaced and never changed.
type serviceTokens map[string]uint64

// tokens ranges over the services of a member that have a token.
func (m Member) tokens() iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		if !strings.Contains(string(m.metadata), servicetag.TokenPrefix) { // This is much faster than decoding the tags.
			return
		}
		for key, value := range m.Tags() {
			name, token := servicetag.ParseToken(key, value)
			if token == 0 {
				continue
			}
			if !yield(name, token) {
				return
			}
		}
	}
}

// with returns t updated with any higher tokens that m announces. It does not modify t.
func (t serviceTokens) with(m Member) serviceTokens {
	var next serviceTokens
	for name, token := range m.tokens() {
		if token <= t[name] {
			continue
		}
		if next == nil {
			next = make(serviceTokens, len(t)+1)
			maps.Copy(next, t)
		}
		next[name] = token
	}
	if next == nil {
		return t
	}
	return next
}

// among keeps only the services that one of members still offers with a token. The rest have no old
// offer left to fence.
func (t serviceTokens) among(members iter.Seq[Member]) serviceTokens {
	if len(t) == 0 {
		return nil
	}
	kept := make(serviceTokens)
	for m := range members {
		for name := range m.tokens() {
			kept[name] = t[name]
		}
	}
	return kept
}

// holders returns the offers of each service's highest token, and the labels that members leave to
// its holder.
func (v *view) holders() map[string]catalog.Holding {
	holders := make(map[string]catalog.Holding)
	for m := range v.all() {
		for name, token := range m.tokens() {
			if token != v.tokens[name] {
				continue
			}
			holding := holders[name]
			holding.Members = append(holding.Members, m.facts())
			holding.Labels = append(holding.Labels, m.leasedLabels(name)...)
			holders[name] = holding
		}
		for name, label := range m.leaseLabels() {
			holding := holders[name]
			holding.Yielded = append(holding.Yielded, catalog.MemberLabel{Member: m.Addr(), Label: label})
			holders[name] = holding
		}
	}
	return holders
}

// leaseLabels ranges over the [Service.LeaseLabels] of a member, each with the name of its service.
func (m Member) leaseLabels() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		if !strings.Contains(string(m.metadata), servicetag.LeaseLabelsSuffix) { // This is much faster than decoding the tags.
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
func (m Member) leasedLabels(service string) (labels []string) {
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
	if x.view.tokens[service] == 0 {
		return catalog.Fence{}
	}
	label := strings.TrimSuffix(strings.TrimSuffix(name, service), ".")
	return j.Fence(x.view.tokens[service], x.holders()[service], label)
}

// presentFence is like fence, for a caller that has no judgement.
func (x *serviceIndex) presentFence(name string) catalog.Fence {
	if len(x.view.tokens) == 0 {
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
		return fence.Judge(e.member.Addr(), e.token, e.Labels) != catalog.Admitted
	})
}
