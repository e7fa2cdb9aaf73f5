package services

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
)

// This file judges holders and contenders of leases by their health checks.

const (
	// defaultFailover is how long a holder may fail beside a ready standby, without the option.
	defaultFailover = time.Minute
	// defaultStartTime applies only with the option failover. Without it, a start has no limit.
	defaultStartTime = 5 * time.Minute
)

// ErrUnfit means that a check that should pass on a standby does not.
var ErrUnfit = errors.New("this machine is unfit, and takes the lease only if no other does")

// A binding says whether the settings tie an instance to a lease, and who starts its server.
type binding uint8

const (
	unbound      binding = iota
	alwaysRuns           // The check should pass on a standby too.
	startedByJob         // The check passes only some time after the grant.
)

func (o offer) binding() binding {
	switch {
	case o.failover == 0:
		return unbound
	case o.isStandby:
		return startedByJob
	}
	return alwaysRuns
}

// mayMove reports whether the instance has a check that may move a lease.
func (o offer) mayMove() bool { return o.check != (healthcheck.Check{}) && !o.neverMoves }

// movesByDefault reports whether the check may move a lease, and has no option failover.
func (o offer) movesByDefault() bool { return o.mayMove() && o.failover == 0 }

func bindingsOf(services map[string]*service) map[instanceKey]binding {
	bindings := make(map[instanceKey]binding)
	for _, s := range services {
		bindings[keyOf(s.first())] = s.binding()
		bindings[keyOf(s.announced())] = s.binding() // The former address stays until a changed check has a result.
	}
	return bindings
}

// whyNoStartTime continues "start-time has no effect", or returns "" if that is not so.
func (o offer) whyNoStartTime() string {
	switch {
	case o.startTime == 0:
		return ""
	case o.neverMoves:
		return "with failover=off"
	case !o.isStandby:
		return "without standby=true"
	case o.startTime < cmp.Or(o.failover, defaultFailover):
		return "below failover, which is the least time for a start"
	}
	return ""
}

// checkTimes says when a service was healthy, and for how long it has been seen to fail. Only
// results count, so a check that cannot run moves no lease.
type checkTimes struct {
	healthy time.Time // The latest run that passed and left the service healthy began then.
	from    time.Time // The first failed run after that one began then.
	until   time.Time // The latest failed run ended then.
}

func (t *checkTimes) note(after checkState, began time.Time) {
	switch {
	case after.last != "":
		t.from = cmp.Or(t.from, began)
		t.until = time.Now()
	case after.failure == "":
		*t = checkTimes{healthy: began}
	}
}

// isPassing reports whether the service is healthy, and its latest check has not failed.
func (s *service) isPassing() bool { return s.state.failure == "" && s.state.last == "" }

func (s *service) isUnfit() bool { return s.binding() == alwaysRuns && !s.isPassing() }

// An Overdue is why a holder should give way. It is zero if there is no such reason.
type Overdue struct {
	Reason   string
	instance instanceKey
}

// IsAbout reports whether the check is that of an instance.
func (o Overdue) IsAbout(s selkie.Service) bool { return o.instance == keyOf(s) }

// hasServed reports whether the service has been healthy since its lease was last granted here.
func (s *service) hasServed() bool { return s.times.healthy.After(s.lease.granted) }

// overdue judges a holder whose lease was granted at some time.
func (s *service) overdue(granted time.Time) Overdue {
	if !s.mayMove() || s.state.failure == "" || s.state.last == "" {
		return Overdue{}
	}
	limit := cmp.Or(s.failover, defaultFailover)
	isStarting := s.isStandby && !s.times.healthy.After(granted)
	if isStarting {
		limit = max(limit, cmp.Or(s.startTime, defaultStartTime))
	}
	if s.movesByDefault() {
		// Only failures beside a ready standby count, so one that all machines share moves nothing,
		// even if a standby is the first to recover.
		isAlone := s.lease.readySince.IsZero() || s.times.until.Sub(s.lease.readySince) < defaultFailover
		// A start that is cut short may never succeed on any machine, as in a database's recovery.
		// TODO: Find a way to tell a slow start from one that hangs, which needs start-time so far.
		if isAlone || isStarting && s.startTime == 0 {
			return Overdue{}
		}
	}
	if s.times.until.Sub(s.times.from) < limit || s.times.until.Sub(granted) < limit {
		return Overdue{}
	}
	return Overdue{
		Reason:   fmt.Sprintf("%s has failed its check for %v (%s)", s.name, limit, s.state.failure),
		instance: keyOf(s.first()),
	}
}

// overdue returns the first of a holder's checks that is overdue.
func (s *serviceSet) overdue(claimed []selkie.Service, granted time.Time) Overdue {
	for service := range s.checkedAmong(claimed) {
		if check := service.overdue(granted); check.Reason != "" {
			return check
		}
	}
	return Overdue{}
}

// checkFit returns an error that wraps ErrUnfit if a check that should pass on a standby does not.
func (s *serviceSet) checkFit(claimed []selkie.Service) error {
	for service := range s.checkedAmong(claimed) {
		if service.isUnfit() {
			return fmt.Errorf("%w, because %s does not pass its check; if the job starts the server, set %[2]s.standby=true", ErrUnfit, service.name)
		}
	}
	return nil
}

// unfit says whether a standby is unfit, for each service whose check has the option failover.
func (s *serviceSet) unfit() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	unfit := make(map[string]bool)
	for _, service := range s.services {
		if service.binding() != unbound {
			unfit[service.name] = unfit[service.name] || (service.isUnfit() && !s.isHeld(service))
		}
	}
	return unfit
}
