package services

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/servicetag"
)

const (
	// Until its first success, a check is repeated after retryPause if its interval is longer, so
	// that a server that is starting gets work soon. That ends after retryTime, because the server
	// may never start.
	retryPause, retryTime = time.Second, 10 * time.Minute
	// confirmPause is how soon a check is repeated if its result contradicts the state of the
	// service.
	confirmPause = 2 * time.Second
	// failureLogInterval is the least time between two log lines about failures that do not change
	// a service's state.
	failureLogInterval = time.Minute
)

// A serviceSet announces the services defined by --service, and runs their health checks.
type serviceSet struct {
	announcer *announcer
	log       *slog.Logger
	run       func(healthcheck.Check, context.Context) healthcheck.Result

	checking  sync.WaitGroup
	mu        sync.Mutex
	services  map[string]*service // A service keeps its map key across a reload.
	keys      int                 // keys counts the map keys generated so far, so that each is unique.
	isPartial bool                // Some services did not fit into the tags.
	isClosed  bool
}

// A service is a configured instance and the state of its health check. serviceSet.mu guards it.
type service struct {
	offer
	state checkState
	times checkTimes
	lease leaseNotes
	// Until a changed check has its first result, former's address and labels are announced, as
	// only they were checked.
	former selkie.Service

	failures      uint64 // failures counts the failed runs of the check.
	failureLogged time.Time
	output        string // output is what the latest failed check has printed.

	stop    context.CancelFunc // stop is nil without a check.
	stopped <-chan struct{}    // stopped is closed when the check has ended.
	hurry   chan struct{}      // hurry gets a value if the check should not wait for its interval.
}

func (s *service) announced() selkie.Service {
	announced := s.first()
	announced.Failure = s.state.failure
	if s.state.isInherited {
		announced.Addr = s.former.Addr
		announced.Labels = s.former.Labels
	}
	if s.isStandby && announced.Failure != "" && announced.Failure != notChecked {
		announced.Failure = servicetag.StandbyPrefix + announced.Failure
	}
	return announced
}

func newServiceSet(a *announcer, run func(healthcheck.Check, context.Context) healthcheck.Result, log *slog.Logger) *serviceSet {
	return &serviceSet{announcer: a, log: log, run: run, services: make(map[string]*service)}
}

// inherit takes the state that a service had before a restart. It must precede the first call of
// configure.
func (s *serviceSet) inherit(former selkie.Service) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := offer{name: former.Name, labels: former.Labels, addr: former.Addr, check: healthcheck.Former()}
	s.services[s.keyFor(o, false)] = &service{offer: o, state: checkState{failure: strings.TrimPrefix(former.Failure, servicetag.StandbyPrefix)}}
}

// keyFor returns the map key of the existing instance that matches o, or a new key. If a service
// has only one instance, it matches even after its address has changed.
func (s *serviceSet) keyFor(o offer, isOnly bool) string {
	var namesakes []string
	for key, old := range s.services {
		if keyOf(old.first()) == keyOf(o.first()) {
			return key
		}
		if old.name == o.name {
			namesakes = append(namesakes, key)
		}
	}
	if isOnly && len(namesakes) == 1 {
		return namesakes[0]
	}
	s.keys++
	return strconv.Itoa(s.keys)
}

// configure replaces the services. A service keeps its state if its check is unchanged, and
// otherwise until the new check has a result. After an error nothing has changed.
func (s *serviceSet) configure(offers Offers, interval time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isClosed {
		return selkie.ErrClosed
	}
	next := make(map[string]*service)
	for _, o := range offers {
		name := s.keyFor(o, len(instancesOf(offers, o.name)) == 1)
		o.timing = o.timing.withDefaults(interval)
		next[name] = &service{offer: o, state: checkState{failure: o.first().Failure}, lease: leaseNotes{claimed: time.Now()}}
		switch old := s.services[name]; {
		case old != nil && old.check.Equal(o.check):
			*next[name] = *old
			next[name].offer = o
		case old != nil && o.check != (healthcheck.Check{}):
			next[name].state = checkState{failure: old.state.failure, isInherited: true}
			next[name].former = old.announced()
			next[name].failures = old.failures
		}
	}
	if err := s.announcer.configure(announcements(next), bindingsOf(next)); err != nil {
		return err
	}
	s.switchChecks(next)
	s.services = next
	return nil
}

func announcements(services map[string]*service) (all []selkie.Service) {
	for _, service := range services {
		all = append(all, service.announced())
	}
	return all
}

// switchChecks stops the health checks that next removes or changes, and starts the new and changed
// ones.
func (s *serviceSet) switchChecks(next map[string]*service) {
	isKept := func(name string) bool {
		old, now := s.services[name], next[name]
		return old != nil && now != nil && old.check.Equal(now.check) && old.timing == now.timing
	}
	for name, old := range s.services {
		if old.stop != nil && !isKept(name) {
			old.stop()
		}
	}
	for name, service := range next {
		if service.check != (healthcheck.Check{}) && !isKept(name) {
			s.startCheck(name, service)
		}
	}
}

func (s *serviceSet) startCheck(name string, service *service) {
	ctx, stop := context.WithCancel(context.Background())
	check, timing, previous := service.check, service.timing, service.stopped
	stopped := make(chan struct{})
	hurry := make(chan struct{}, 1)
	service.hurry = hurry
	service.stop = stop
	service.stopped = stopped
	s.checking.Go(func() {
		defer close(stopped)
		if previous != nil {
			<-previous // Two checks of one service never run at the same time.
		}
		s.repeat(ctx, name, check, timing, hurry)
	})
}

// repeat runs a check until ctx ends. A run that takes longer than the interval delays the next
// one.
func (s *serviceSet) repeat(ctx context.Context, name string, check healthcheck.Check, timing checkTiming, hurry <-chan struct{}) {
	began, isStarting := time.Now(), true
	for ctx.Err() == nil {
		next := time.After(timing.interval)
		confirm := time.After(confirmPause)
		run, cancel := context.WithTimeout(ctx, timing.timeout)
		ran := time.Now()
		result := s.run(check, run)
		cancel()
		var retry <-chan time.Time
		state := s.recordResult(ctx, name, result, ran)
		isStarting = isStarting && !state.hasPassed && time.Since(began) < retryTime
		switch {
		case isStarting, s.isHolderStarting(name):
			retry = time.After(retryPause)
		case state.isUnconfirmed() && !result.IsVoid:
			retry = confirm
		}
		select {
		case <-ctx.Done():
		case <-next:
		case <-retry:
		case <-hurry:
			// However often the lease is granted, that causes at most one run in retryPause.
			_ = chans.Sleep(ctx, min(retryPause, timing.interval)-time.Since(ran)) // The loop ends with ctx.
		}
	}
}

// recordResult returns the state after a result. It ignores the result of a check that was stopped
// meanwhile.
func (s *serviceSet) recordResult(ctx context.Context, key string, r healthcheck.Result, began time.Time) checkState {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return checkState{}
	}
	service := s.services[key]
	name := service.name
	if r.IsVoid {
		if time.Since(service.failureLogged) >= failureLogInterval {
			service.failureLogged = time.Now()
			s.log.Warn("a health check could not run, so the service keeps its state", "service", name, "error", r.Detail)
		}
		return service.state
	}
	before := service.announced()
	service.state.take(r.Failure, service.timing.failures)
	service.times.note(service.state, began)
	if r.Failure != "" {
		service.failures++
		service.output = r.Detail
	}
	now := service.announced()
	switch {
	case now.Failure != before.Failure:
		s.logChange(service, r)
	case now.Failure == "" && r.Failure != "" && time.Since(service.failureLogged) >= failureLogInterval:
		s.logSingleFailure(service, r)
	}
	if now != before || s.isPartial {
		s.publish()
	}
	return service.state
}

// logChange logs the result that has changed a service's state. The mutex is held.
func (s *serviceSet) logChange(service *service, r healthcheck.Result) {
	attrs := []any{"service", service.name, "reason", service.state.failure, "said", r.Detail, "port", service.addr.Port()}
	switch {
	case service.state.failure == "":
		s.log.Info("service passes its check", "service", service.name, "port", service.addr.Port())
	case service.isStandby && !s.isHeld(service):
		s.log.Info("service is on standby", attrs...)
	case service.isUnfit() && !s.isHeld(service):
		s.log.Warn("service fails its check, so this machine is unfit for a failover", attrs...)
	default:
		s.log.Warn("service fails its check", attrs...)
	}
}

// logSingleFailure logs a failure that leaves a service healthy. The mutex is held.
func (s *serviceSet) logSingleFailure(service *service, r healthcheck.Result) {
	service.failureLogged = time.Now()
	attrs := []any{"service", service.name, "reason", r.Failure, "said", r.Detail, "failures", service.failures}
	if s.lacksLease(service) { // That is normal after a job has stopped its server.
		s.log.Info("a health check failed once on a machine without the service's lease", attrs...)
		return
	}
	s.log.Warn("a health check failed once, and the service stays usable", attrs...)
}

func (s *serviceSet) publish() {
	s.isPartial = !s.announcer.update(configured, announcements(s.services))
}

func (s *serviceSet) recheck() { s.recheckNamed("") }

// recheckNamed forgets the results of a service's checks, and runs the checks at once. The empty
// name means all services.
func (s *serviceSet) recheckNamed(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isClosed {
		return
	}
	for key, service := range s.services {
		if service.stop != nil && (name == "" || name == service.name) {
			service.stop()
			service.state = checkState{failure: notChecked}
			s.startCheck(key, service)
		}
	}
	s.publish()
}

// checked returns the instances that have a health check.
func (s *serviceSet) checked() map[instanceKey]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	checked := make(map[instanceKey]bool)
	for _, service := range s.services {
		checked[keyOf(service.announced())] = service.check != (healthcheck.Check{})
	}
	return checked
}

func (s *serviceSet) failures() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := make(map[string]uint64)
	for _, service := range s.services {
		if service.check != (healthcheck.Check{}) {
			counts[service.name] += service.failures
		}
	}
	return counts
}

// output returns what the check of an instance has said, if that is why the instance is not usable.
func (s *serviceSet) output(name string, port uint16) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, service := range s.services {
		if service.name == name && service.addr.Port() == port && service.state.failure != "" && service.state.failure != notChecked {
			return service.output
		}
	}
	return ""
}

// close stops the checks, and waits for their commands. The services remain announced.
func (s *serviceSet) close() {
	s.mu.Lock()
	s.isClosed = true
	s.switchChecks(nil)
	s.mu.Unlock()
	s.checking.Wait()
}
