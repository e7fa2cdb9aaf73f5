package services

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file lets a failing holder know of a healthy standby, for checks without the option
// failover. The voters know only that somebody waits, who may fail too, or have no check. A standby
// therefore announces its instance as ready while the holder fails, and the holder waits for that.

const (
	// standbyPoll is how often a waiting request looks at the holder's offers.
	standbyPoll = time.Second / 2
	// markLinger bridges the gap between two requests of one standby.
	markLinger = 3 * time.Second
)

// A holderState is what other members can see of the holder of a service's lease.
type holderState uint8

const (
	holderAbsent holderState = iota
	holderFine               // A drain or a first check is no failure.
	holderFailing
)

// holderOf returns the state of the other member that offers a service with its highest token.
func (m *Manager) holderOf(name string) holderState {
	state := holderAbsent
	for _, at := range insight.Of(m.node).Fence(name).Holders() {
		member, isKnown := m.node.Member(at)
		if !isKnown || member.Self {
			continue
		}
		state = holderFine
		for s := range member.Services() {
			isPlanned := servicetag.IsDrain(s.Failure) || strings.HasPrefix(s.Failure, notChecked)
			if s.Name == name && s.Token != 0 && s.Failure != "" && !isPlanned {
				return holderFailing
			}
		}
	}
	return state
}

// hasReadyStandby reports whether another member could take over a service.
func (m *Manager) hasReadyStandby(name string) bool {
	for member := range m.node.Members() {
		if member.Self || !member.State.Active() || member.Gone() {
			continue
		}
		for s := range member.Services() {
			if s.Name == name && s.Failure == servicetag.ReadyStandby {
				return true
			}
		}
	}
	return false
}

// StandBy runs beside a request that waits for a lease, until ctx ends. It announces the request's
// healthy instances as ready from when their holder fails until a holder is fine again. It also
// announces why those with a label that the holder lacks get no calls.
func (m *Manager) StandBy(ctx context.Context, claimed []selkie.Service) {
	go m.keepMarked(ctx, hasOwnLabels, claimed, m.withOwnLabels)
	m.keepMarked(ctx, isReady, claimed, m.readyAmong)
}

// A chooser returns the claimed instances that should have a mark, given those that have it so far.
type chooser func(claimed, before []selkie.Service) []selkie.Service

// keepMarked gives a mark to the chosen instances, until a moment after ctx has ended.
func (m *Manager) keepMarked(ctx context.Context, mark standbyMark, claimed []selkie.Service, choose chooser) {
	var marked []selkie.Service
	for {
		next := choose(claimed, marked)
		m.announcer.replaceMarked(mark, marked, next)
		marked = next
		if chans.Sleep(ctx, standbyPoll) != nil {
			break
		}
	}
	if len(marked) > 0 {
		time.AfterFunc(markLinger, func() { m.announcer.replaceMarked(mark, marked, nil) })
	}
}

// readyAmong returns the claimed instances that should say whether they are ready, given those that
// do so far. None does unless the machine could serve all of the claim.
func (m *Manager) readyAmong(claimed, before []selkie.Service) (ready []selkie.Service) {
	var candidates []selkie.Service
	for service := range m.set.checkedAmong(claimed) {
		if service.movesByDefault() {
			candidates = append(candidates, service.first())
		}
	}
	for _, s := range candidates {
		state := m.holderOf(s.Name)
		if state == holderFailing || state == holderAbsent && slices.Contains(before, s) {
			ready = append(ready, s)
		}
	}
	if len(ready) == 0 || len(m.set.failingAmong(claimed)) > 0 || m.Obstacle(claimed) != nil || m.set.checkTurns(claimed) != nil {
		return nil
	}
	return ready
}

// checkRivals returns an error that wraps ErrUnfit if this machine fails a check, while another one
// is ready to replace the holder. Until then it contends as usual, because its job may be what
// starts the server.
func (m *Manager) checkRivals(claimed []selkie.Service) error {
	failing := m.set.failingAmong(claimed)
	if len(failing) == 0 {
		return nil
	}
	for _, s := range claimed {
		if m.holderOf(s.Name) != holderFine && m.hasReadyStandby(s.Name) {
			return fmt.Errorf("%w, because %s does not pass its check, and another standby is ready", ErrUnfit, failing[0])
		}
	}
	return nil
}

// failingAmong names the claimed services that are unhealthy, and have none of the options failover
// and standby=true.
func (s *serviceSet) failingAmong(claimed []selkie.Service) (names []string) {
	for service := range s.checkedAmong(claimed) {
		if service.movesByDefault() && !service.isStandby && service.state.failure != "" {
			names = append(names, service.name)
		}
	}
	return names
}

// noteStandbys records since when each failing service of a holder has had a ready standby.
func (s *serviceSet) noteStandbys(claimed []selkie.Service, hasReady func(name string) bool) {
	for service := range s.checkedAmong(claimed) {
		switch {
		case !service.movesByDefault() || service.state.failure == "" || !hasReady(service.name):
			service.lease.readySince = time.Time{}
		case service.lease.readySince.IsZero():
			service.lease.readySince = time.Now()
		}
	}
}
