package services

import (
	"fmt"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file compares the labels of a standby with those of the holder. Labels stay with their
// machines, and do not move with a lease.

// hasHoldersLabels reports whether the claimed instances have all labels of their holders, whose
// callers a failover would otherwise leave without an endpoint.
func (m *Manager) hasHoldersLabels(claimed []selkie.Service) bool {
	return len(m.withoutHoldersLabels(claimed, nil)) == 0
}

// hasLabels reports whether the instances of a service have all of some labels between them. The
// label ro does not count, because reads need no holder.
func hasLabels(instances []selkie.Service, name string, labels []string) bool {
	for _, label := range labels {
		hasIt := func(s selkie.Service) bool { return s.Name == name && hasLabel(s, label) }
		if label != "" && label != servicetag.ReadLabel && !slices.ContainsFunc(instances, hasIt) {
			return false
		}
	}
	return true
}

// withoutHoldersLabels returns the claimed instances of the services whose holder has a label that
// this machine lacks. While nobody offers a service's lease, it returns those of before.
func (m *Manager) withoutHoldersLabels(claimed, before []selkie.Service) (found []selkie.Service) {
	own := m.announcer.ownAmong(claimed)
	for _, c := range claimed {
		leased := insight.Of(m.node).Fence(c.Name).Leased()
		if !hasLabels(own, c.Name, leased) || len(leased) == 0 && slices.Contains(before, c) {
			found = append(found, c)
		}
	}
	return found
}

// suitedAmong returns the claimed instances that should go before a standby that lacks a label of
// the holder. They say so while the holder is fine, because a crash gives no warning. While nobody
// offers a service's lease, it returns those of before.
func (m *Manager) suitedAmong(claimed, before []selkie.Service) (found []selkie.Service) {
	for _, c := range claimed {
		if m.announcer.hasMark(c, hasJustHeld) {
			return nil // Otherwise two machines whose jobs keep crashing would starve a third.
		}
		leased := insight.Of(m.node).Fence(c.Name).Leased()
		if m.hasStandbyWithout(c.Name, leased) || len(leased) == 0 && slices.Contains(before, c) {
			found = append(found, c)
		}
	}
	if len(found) == 0 || !m.couldServe(claimed) {
		return nil
	}
	return found
}

// hasStandbyWithout reports whether another member waits for the lease of a service, and lacks one
// of some labels.
func (m *Manager) hasStandbyWithout(name string, labels []string) bool {
	if hasLabels(nil, name, labels) {
		return false
	}
	for member := range m.otherRunningMembers() {
		var waiting []selkie.Service
		for s := range member.Services() {
			if s.Name == name && servicetag.WaitsForLease(s.Failure) {
				waiting = append(waiting, s)
			}
		}
		if len(waiting) > 0 && !hasLabels(waiting, name, labels) {
			return true
		}
	}
	return false
}

// checkLabels returns an error that wraps ErrUnfit if this machine lacks a label of the holder, and
// another standby that could serve has it.
func (m *Manager) checkLabels(claimed []selkie.Service) error {
	for _, s := range claimed {
		if m.announcer.hasMark(s, lacksLabels) && m.hasStandby(s.Name, servicetag.SuitedStandby) {
			return fmt.Errorf("%w, because another standby has the labels of the holder of %s, and this one has not", ErrUnfit, s.Name)
		}
	}
	return nil
}

// withOwnLabels returns the claimed instances with a label that their holder lacks. While a service
// has no holder, it returns those of before.
func (m *Manager) withOwnLabels(claimed, before []selkie.Service) (found []selkie.Service) {
	own := slices.Concat(m.announcer.servicesOf(configured), m.announcer.servicesOf(registered))
	for _, c := range claimed {
		i := slices.IndexFunc(own, func(s selkie.Service) bool { return keyOf(s) == keyOf(c) })
		if i < 0 || own[i].Labels == "" {
			continue
		}
		fence := insight.Of(m.node).Fence(c.Name)
		hasHolder := len(fence.Holders()) > 0
		if hasHolder && len(fence.Spared(m.node.Self().Addr(), own[i].Labels)) > 0 || !hasHolder && slices.Contains(before, c) {
			found = append(found, c)
		}
	}
	return found
}
