package view

import (
	"iter"
	"maps"
	"strings"

	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file collects the fencing tokens of the services that follow a lease, for rule E7.

// serviceTokens has the highest fencing token that the node has seen for each service. It outlasts
// the offer with that token, so that the offer of an earlier holder, which may be frozen or down,
// never becomes an endpoint again. Views share the map, so it is replaced and never changed.
type serviceTokens map[string]uint64

// Tokens ranges over the services of a member that have a token.
func (m Member) Tokens() iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		if !strings.Contains(string(m.Metadata), servicetag.TokenPrefix) { // This is much faster than decoding the tags.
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
	for name, token := range m.Tokens() {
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
		for name := range m.Tokens() {
			kept[name] = t[name]
		}
	}
	return kept
}

// Token returns the highest fencing token that the node has seen for a service, or zero.
func (v *View) Token(service string) uint64 { return v.tokens[service] }

// HasTokens reports whether any service has a fencing token.
func (v *View) HasTokens() bool { return len(v.tokens) > 0 }

// PruneTokens forgets the tokens of the services that no member offers with a token.
func (d *Draft) PruneTokens() { d.tokens = d.tokens.among(d.All()) }
