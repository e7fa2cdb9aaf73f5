package resolver

import (
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// This file describes members to the rules of package catalog.

// census returns the absent members whose servers may still run.
func census(v *view.View) catalog.Census {
	var absent []view.Member
	for m := range v.All() {
		if m.FellSilent() || !leftForRestart(m).IsZero() {
			absent = append(absent, m)
		}
	}
	successors := v.Moves(absent)
	mayServe := make(catalog.Census, len(absent))
	for _, m := range absent {
		if _, hasMoved := successors[m.Addr()]; !hasMoved {
			mayServe[m.Addr()] = Facts(m)
		}
	}
	return mayServe
}

// Facts converts a member to the input of the endpoint selection rules in package catalog.
func Facts(m view.Member) catalog.Member {
	return catalog.Member{
		Addr: m.Addr(), State: m.State, Since: m.Since, Self: m.Self, IsGone: m.Gone(),
		IsAccused:      m.State == swim.Suspect && m.Cause != nil && m.Cause.Confirmed > 0,
		LeftForRestart: leftForRestart(m),
	}
}

// leftForRestart returns when the member's agent ended with the intention to come back, or zero.
func leftForRestart(m view.Member) time.Time {
	if m.State.Active() && !m.Gone() {
		return time.Time{}
	}
	value, ok := m.Tag(servicetag.Restarting)
	if !ok {
		return time.Time{}
	}
	return servicetag.RestartedAt(value, m.Since, m.SawCause())
}
