package services

import (
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/chans"
)

// This file tells the checked services about the requests for leases that name them.

// leaseNotes is what a service remembers of those requests.
type leaseNotes struct {
	claimed time.Time // The instance was configured then, or a request named it.
	granted time.Time // The latest holder got its lease then.
	// readySince is since when the holder here has failed beside a ready standby. It may be zero.
	readySince time.Time
	turns      failedTurns

	otherAddr netip.AddrPort // A request has named the service with this address, which has no check.
	otherAt   time.Time
}

// claimTime is longer than the time between two requests of a holder or a standby.
const claimTime = 2 * api.MaxLeaseWait

// isMisnamed reports whether a holder or a standby that still runs has named another address.
func (n leaseNotes) isMisnamed() bool { return time.Since(n.otherAt) < claimTime }

func (s *serviceSet) isHeld(service *service) bool {
	return s.announcer.isLeased(keyOf(service.first()))
}

// lacksLease reports whether an instance gets no calls because its lease is not held here.
func (s *serviceSet) lacksLease(service *service) bool {
	return s.announcer.followsLease(keyOf(service.first())) && !s.isHeld(service)
}

// checkedAmong returns the claimed instances that have a check, in the order of the claim. It holds
// the lock meanwhile.
func (s *serviceSet) checkedAmong(claimed []selkie.Service) iter.Seq[*service] {
	return func(yield func(*service) bool) {
		if len(claimed) == 0 {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, c := range claimed {
			service := s.find(keyOf(c))
			if service != nil && service.stop != nil && !yield(service) {
				return
			}
		}
	}
}

// find returns an instance, or nil. The mutex is held.
func (s *serviceSet) find(key instanceKey) *service {
	for _, service := range s.services {
		if keyOf(service.first()) == key {
			return service
		}
	}
	return nil
}

// noteHolder takes a grant or a renewal. The unhealthy services of a new holder are treated as
// starting, so that their first success counts, and comes soon.
func (s *serviceSet) noteHolder(claimed []selkie.Service, granted time.Time) {
	for service := range s.checkedAmong(claimed) {
		if !granted.After(service.lease.granted) {
			continue
		}
		service.lease.granted = granted
		service.lease.readySince = time.Time{}
		service.state.hasPassed = false
		if service.state.failure != "" {
			chans.Signal(service.hurry)
		}
	}
}

// isHolderStarting reports whether a service is unhealthy, and has not passed its check since its
// lease was granted. That ends with the lease, or after retryTime. A healthy service keeps the pace
// of its check, or it would use up its failures too soon.
func (s *serviceSet) isHolderStarting(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	service := s.services[key]
	if service == nil || service.state.failure == "" || service.state.hasPassed {
		return false
	}
	return s.isHeld(service) && time.Since(service.lease.granted) < retryTime
}

// noteClaim takes any request for a lease. It warns if that names a service with the option
// failover, but none of its instances.
func (s *serviceSet) noteClaim(claimed []selkie.Service) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range claimed {
		if service := s.find(keyOf(c)); service != nil {
			service.lease.claimed = time.Now()
			continue
		}
		for _, service := range s.services {
			if service.name != c.Name || service.failover == 0 {
				continue
			}
			service.lease.otherAddr = c.Addr
			if !service.lease.isMisnamed() {
				s.log.Warn(service.misnamedWarning())
			}
			service.lease.otherAt = time.Now()
		}
	}
}

func (s *service) misnamedWarning() string {
	return fmt.Sprintf("a lease names %s=%s, but the check with the option failover is for %[1]s=%[3]s, so it cannot move that lease: "+
		"write the same address in both places", s.name, addrText(s.lease.otherAddr), addrText(s.addr))
}

// addrText returns an address as --service takes it.
func addrText(addr netip.AddrPort) string {
	if !addr.Addr().IsValid() || addr.Addr().IsUnspecified() {
		return fmt.Sprint(addr.Port())
	}
	return addr.String()
}

// failoverWarnings names the instances whose option failover finds no lease to move.
func (s *serviceSet) failoverWarnings() (all []api.Warning) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(s.services)) {
		service := s.services[key]
		other := keyOf(selkie.Service{Name: service.name, Addr: service.lease.otherAddr})
		switch {
		case service.failover == 0:
		case service.lease.isMisnamed() && s.find(other) == nil:
			all = append(all, api.Warning{Kind: api.WarningFailover, Text: service.misnamedWarning()})
		case time.Since(service.lease.claimed) >= claimTime:
			text := fmt.Sprintf("%s=%s is offered only with a lease, and no job on this machine holds one or waits for one",
				service.name, addrText(service.addr))
			all = append(all, api.Warning{Kind: api.WarningFailover, Text: text})
		}
	}
	return all
}
