package view

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file decodes the services in the tags of a member.

// MayOffer reports whether a member seems to offer a service. That is much faster than decoding its
// tags.
func (m Member) MayOffer() bool { return servicetag.MayOffer(string(m.Metadata)) }

// Services returns the services of the member sorted by name, including failing ones. The instances
// of one service are sorted by address. Each address has an IP. Malformed tags are skipped.
func (m Member) Services() iter.Seq[servicetag.Offer] {
	return func(yield func(servicetag.Offer) bool) {
		var unsorted []servicetag.Offer // Only a service with several instances needs sorting.
		var tokens map[string]uint64    // The tags of tokens come first.
		var labels map[string]string    // The tags of labels come next, before the services.
		for key, value := range m.Tags() {
			name, isService := servicetag.NameOf(key)
			if !isService {
				continue
			}
			if _, token := servicetag.ParseToken(key, value); token != 0 {
				if tokens == nil {
					tokens = make(map[string]uint64)
				}
				tokens[name] = token
				continue
			}
			if found := servicetag.ParseLabels(key, value); found != "" {
				if labels == nil {
					labels = make(map[string]string)
				}
				labels[key] = found
				continue
			}
			at, failure, ok := servicetag.Parse(name, value, m.Addr().Addr())
			s := servicetag.Offer{Name: name, Addr: at, Failure: failure}
			if tokens != nil && !servicetag.IsPlain(key) {
				s.Token = tokens[name]
			}
			if labels != nil {
				s.Labels = labels[servicetag.LabelsKey(name, value)]
				s.LeaseLabels = labels[servicetag.LeaseLabelsKey(name, value)]
			}
			switch {
			case !ok:
			case len(unsorted) > 0 || !strings.HasPrefix(key, servicetag.Prefix):
				unsorted = append(unsorted, s)
			case !yield(s):
				return
			}
		}
		for _, s := range distinctServices(unsorted) {
			if !yield(s) {
				return
			}
		}
	}
}

// Selectable ranges over the services of the member, once with each name under which callers find
// them.
func (m Member) Selectable() iter.Seq2[string, servicetag.Offer] {
	return func(yield func(string, servicetag.Offer) bool) {
		zone, _ := m.Tag("zone")
		var names []string
		for s := range m.Services() {
			names = servicetag.Selectors(names[:0], s.Name, s.Labels, zone)
			for _, name := range names {
				if !yield(name, s) {
					return
				}
			}
		}
	}
}

// distinctServices sorts instances. If two have the same address, it prefers the healthy one.
func distinctServices(all []servicetag.Offer) []servicetag.Offer {
	slices.SortFunc(all, func(a, b servicetag.Offer) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), a.Addr.Compare(b.Addr), strings.Compare(a.Failure, b.Failure))
	})
	return slices.CompactFunc(all, func(a, b servicetag.Offer) bool { return a.Name == b.Name && a.Addr == b.Addr })
}
