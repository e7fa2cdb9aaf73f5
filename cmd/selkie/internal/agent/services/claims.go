package services

import (
	"cmp"
	"errors"
	"time"

	"github.com/selkie-go/selkie"
)

// This file has what package leases asks and tells the services. A claim is the list of the
// services that a request for a lease names, and may be empty.

// ErrDrained means that a request may not take a lease, because its services would get no calls.
var ErrDrained = errors.New("this agent or the service is drained, until 'selkie resume'")

// NoteClaim takes any request for a lease. A configured or registered instance that it names is
// from now on offered only while the lease is held. NoteClaim reports whether that is new for one.
func (m *Manager) NoteClaim(claimed []selkie.Service) (hidesService bool) {
	if len(claimed) == 0 {
		return false
	}
	hidesService = m.announcer.follow(claimed)
	m.set.noteClaim(claimed)
	m.announcer.remember(claimed, requested)
	return hidesService
}

// NoteGrant takes a grant or a renewal, before its holder learns of it. The instances that it names
// are no replicas from then on, because the job may promote their servers.
func (m *Manager) NoteGrant(claimed []selkie.Service) { m.announcer.remember(claimed, obtained) }

// Obstacle returns why a request should leave its lease to others, or nil. The error is
// [ErrDrained], or wraps [ErrUnfit].
func (m *Manager) Obstacle(claimed []selkie.Service) error {
	if m.isDrained(claimed) {
		return ErrDrained
	}
	return m.set.checkFit(claimed)
}

// ObstacleToWaiting is like [Manager.Obstacle], for a request that waits. It also lets machines go
// first that are more likely to serve.
func (m *Manager) ObstacleToWaiting(claimed []selkie.Service) error {
	return cmp.Or(m.Obstacle(claimed), m.set.checkTurns(claimed), m.checkRivals(claimed), m.checkLabels(claimed))
}

// NoteTurn takes the end of a lease that was held here, unless a drain has ended it.
func (m *Manager) NoteTurn(claimed []selkie.Service) {
	m.set.noteTurn(claimed)
	if len(claimed) > 0 {
		m.announcer.replaceMarked(hasJustHeld, nil, claimed)
		time.AfterFunc(defaultFailover, func() { m.announcer.replaceMarked(hasJustHeld, claimed, nil) })
	}
}

// isDrained reports whether a claim names services, and either the agent or one of those services
// is drained.
func (m *Manager) isDrained(claimed []selkie.Service) bool {
	return len(claimed) > 0 && (m.drainer.isDrained() || m.announcer.hasDrain(claimed))
}

// Findings are the reasons why a holder should give way to a standby. They are zero if it should
// keep its lease.
type Findings struct {
	IsDrained bool
	Overdue   Overdue
}

// ShouldGiveWay reports whether there is any such reason.
func (f Findings) ShouldGiveWay() bool { return f != Findings{} }

// JudgeHolder tells the health checks of a renewal of a lease that was granted at some time, or of
// that grant itself.
func (m *Manager) JudgeHolder(claimed []selkie.Service, granted time.Time) Findings {
	m.set.noteHolder(claimed, granted)
	m.set.noteStandbys(claimed, m.hasReadyStandby)
	overdue := cmp.Or(m.set.overdue(claimed, granted), m.unreachableOverdue(claimed, granted))
	return Findings{IsDrained: m.isDrained(claimed), Overdue: overdue}
}

// OfferLeased replaces the services of the leases that are held through this agent.
func (m *Manager) OfferLeased(all []selkie.Service) { m.announcer.update(leased, all) }
