package services

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file compares the labels of a standby with those of the holder. Labels stay with their
// machines, and do not move with a lease.

// hasHoldersLabels reports whether the claimed instances have all labels of their holders, whose
// callers a failover would otherwise leave without an endpoint. Reads need no holder.
func (m *Manager) hasHoldersLabels(claimed []selkie.Service) bool {
	own := m.announcer.ownAmong(claimed)
	for _, c := range claimed {
		for _, label := range insight.Of(m.node).Fence(c.Name).Leased() {
			hasIt := func(s selkie.Service) bool { return s.Name == c.Name && hasLabel(s, label) }
			if label != "" && label != servicetag.ReadLabel && !slices.ContainsFunc(own, hasIt) {
				return false
			}
		}
	}
	return true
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
