package selkie

import (
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// This file describes members to the rules of package catalog.

// census returns the absent members whose servers may still run.
func (v *view) census() catalog.Census {
	var absent []Member
	for m := range v.all() {
		if m.fellSilent() || !m.leftForRestart().IsZero() {
			absent = append(absent, m)
		}
	}
	successors := v.moves(absent)
	census := make(catalog.Census, len(absent))
	for _, m := range absent {
		if _, hasMoved := successors[m.Addr()]; !hasMoved {
			census[m.Addr()] = m.facts()
		}
	}
	return census
}

// facts converts a member to the input of the endpoint selection rules in package catalog.
func (m Member) facts() catalog.Member {
	return catalog.Member{
		Addr: m.Addr(), State: m.State, Since: m.Since, Self: m.Self, IsGone: m.Gone(),
		IsAccused:      m.State == Suspect && m.Cause != nil && m.Cause.Confirmed > 0,
		LeftForRestart: m.leftForRestart(),
	}
}

// fellSilent reports whether this node has seen a member go down, without proof that its process is
// gone.
func (m Member) fellSilent() bool {
	if m.State != Down || !m.sawCause() || m.Gone() {
		return false
	}
	// After an absence, the node may only have been told that the member went down meanwhile.
	isHearsay := m.Cause.Gossiped && m.Cause.Accuser == (swim.ID{})
	return !isHearsay
}

// leftForRestart returns when the member's agent ended with the intention to come back, or zero.
func (m Member) leftForRestart() time.Time {
	if m.State.Active() && !m.Gone() {
		return time.Time{}
	}
	value, ok := m.Tag(servicetag.Restarting)
	if !ok {
		return time.Time{}
	}
	return servicetag.RestartedAt(value, m.Since, m.sawCause())
}
