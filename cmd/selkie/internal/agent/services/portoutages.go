package services

import (
	"cmp"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// This file judges the holders of leases to whose servers callers cannot connect. Such a holder
// always waits for a standby that callers can reach, even with the option failover: servers that
// listen only at a floating address have the same finding on every machine, and work.

// portOutages says since when each unreachable instance of a holder has had such a standby. The
// zero value is empty. It is safe for concurrent use.
type portOutages struct {
	mu    sync.Mutex
	since map[instanceKey]time.Time
}

// note records whether an instance is unreachable beside a standby, and returns for how long that
// has been so. It forgets the instances that have no failure any more.
func (o *portOutages) note(key instanceKey, hasStandby bool, failures map[instanceKey]string) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.since, func(other instanceKey, _ time.Time) bool { return failures[other] == "" })
	if !hasStandby {
		delete(o.since, key)
		return 0
	}
	if o.since == nil {
		o.since = make(map[instanceKey]time.Time)
	}
	o.since[key] = cmp.Or(o.since[key], time.Now())
	return time.Since(o.since[key])
}

// unreachableOverdue returns the first of a holder's instances that has been unreachable for too
// long.
func (m *Manager) unreachableOverdue(claimed []selkie.Service, granted time.Time) (first Overdue) {
	failures := m.announcer.portFailures()
	for _, s := range claimed {
		key := keyOf(s)
		limit, mayMove := m.set.unreachableLimit(s)
		counts := mayMove && failures[key] != "" && m.hasReachableStandby(s.Name)
		lasted := m.outages.note(key, counts, failures)
		if min(lasted, time.Since(granted)) >= limit {
			reason := fmt.Sprintf("%s has been unreachable for %v (%s)", s.Name, limit, failures[key])
			first = cmp.Or(first, Overdue{Reason: reason, instance: key})
		}
	}
	return first
}

// unreachableLimit returns for how long a claimed instance may be unreachable, and whether that may
// move its lease at all. It may not with standby=true, because no standby knows if its server would
// listen at the right address.
func (s *serviceSet) unreachableLimit(claimed selkie.Service) (_ time.Duration, mayMove bool) {
	for service := range s.checkedAmong([]selkie.Service{claimed}) {
		return cmp.Or(service.failover, defaultFailover), service.mayMove() && !service.isStandby
	}
	return defaultFailover, true
}
