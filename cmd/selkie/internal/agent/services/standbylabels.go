package services

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/insight"
)

// This file finds the standbys whose labels lose an endpoint, so that every member can say why.
//
// Such a standby must get no calls. Labels stay with their machines, so a replica ro.db beside the
// holder rw.db looks just like a replaced primary rw.db beside the holder ro.db.
//
// TODO: Let a request for a lease name the labels of the holder's role, as in --service rw.db=5432.
// A standby could then serve its other labels.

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
