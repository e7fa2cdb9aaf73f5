package leases

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/leader"
)

// localLeases records the leases that clients hold or wait for through this agent. It logs each
// grant and end, and offers the services that are tied to a lease. The group's limit on leases and
// the API's limit on requests bound its size. Any goroutine may call it.
type localLeases struct {
	offer func([]selkie.Service) // offer replaces the services of all leases.
	// judge says whether a holder that got its lease at some time should give way.
	judge    func(claimed []selkie.Service, granted time.Time) services.Findings
	noteTurn func(claimed []selkie.Service) // noteTurn takes the end of a hold.
	log      *slog.Logger

	failovers atomic.Uint64

	mu       sync.Mutex
	held     map[string]*heldLease // held is keyed by lease.
	waiting  map[string]int        // waiting counts the requests for each lease.
	isClosed bool
}

// A heldLease is one grant of a lease, and its renewals.
type heldLease struct {
	holder   string // holder includes the secret.
	token    uint64
	services []selkie.Service
	began    time.Time
	lasted   time.Duration // lasted is zero while the lease is held.
	expires  time.Time
	timer    *time.Timer
	handover
}

// isGranted reports whether this process has seen the voters grant or renew the lease. Otherwise
// the record is inherited from before a restart, and only keeps the services offered.
func (h *heldLease) isGranted() bool { return !h.began.IsZero() }

// offeredToken returns the token with which a service of the lease is offered, or zero.
func (h *heldLease) offeredToken(service string) uint64 {
	for _, s := range h.services {
		if s.Name == service {
			return s.Token
		}
	}
	return 0
}

// An ending is the reason why a lease is over.
type ending string

const (
	released    ending = ""
	notRenewed  ending = "it was not renewed through this agent in time"
	evicted     ending = "its holder was evicted"
	regranted   ending = "it was granted again"
	unconfirmed ending = "the voters have not confirmed its release"
)

func newLocalLeases(manager *services.Manager, log *slog.Logger) *localLeases {
	return &localLeases{
		offer:    manager.OfferLeased,
		judge:    manager.JudgeHolder,
		noteTurn: manager.NoteTurn,
		log:      log,
		held:     make(map[string]*heldLease),
		waiting:  make(map[string]int),
	}
}

// wait records a request that waits for a lease, until done is called.
func (t *localLeases) wait(lease string) (done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting[lease]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.waiting[lease]--
		if t.waiting[lease] == 0 {
			delete(t.waiting, lease)
		}
	}
}

// record records a grant or a renewal. The services replace those of the previous request. It
// reports whether the lease or its services are new. The mutex is held.
func (t *localLeases) record(c leaseClaim, g leader.Grant) (_ *heldLease, isNew bool) {
	lease := c.lease
	if old := t.held[lease]; old != nil && old.token != g.Token {
		t.endLocked(lease, regranted)
	}
	current := t.held[lease]
	if current == nil {
		current = &heldLease{holder: c.holder, token: g.Token}
		current.timer = time.AfterFunc(g.ValidFor, func() { t.expire(lease) })
		t.held[lease] = current
		isNew = true
	}
	if !current.isGranted() {
		current.began = time.Now()
		t.log.Info("lease granted", "lease", lease, "holder", leader.WithoutSecret(c.holder), "token", g.Token)
	}
	current.expires = time.Now().Add(g.ValidFor)
	current.timer.Reset(g.ValidFor)
	services := slices.Clone(c.services)
	for i, s := range services {
		// Callers ignore an offer below the highest token that they have seen, even if its lease has
		// ended, so the service takes that token over.
		// TODO: Do the same for leader.Lease.Offer, which needs a public way to read that token.
		services[i].Token = max(g.Token, c.abandoned[s.Name], current.offeredToken(s.Name))
	}
	if !slices.Equal(services, current.services) {
		current.services = services
		t.offerAll()
		isNew = true
	}
	return current, isNew
}

func (t *localLeases) isHeldBy(lease, holder string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	current := t.held[lease]
	return current != nil && current.holder == holder && current.isGranted()
}

// end records that a holder's lease is over, if it was held through this agent.
func (t *localLeases) end(lease, holder string, why ending) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if current := t.held[lease]; current != nil && current.holder == holder {
		t.endLocked(lease, why)
	}
}

func (t *localLeases) expire(lease string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if current := t.held[lease]; current != nil && !time.Now().Before(current.expires) { // A renewal may have just come.
		t.endLocked(lease, notRenewed)
	}
}

// release withdraws the services of a holder's lease at once, and returns a function that logs how
// the release has ended. A holder that is cut off also releases the lease that it has lost.
func (t *localLeases) release(lease, holder string) (done func(error)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if current := t.held[lease]; current == nil || current.holder != holder {
		return func(error) {}
	}
	ended := t.remove(lease)
	return func(err error) {
		if err != nil {
			t.logEnd(lease, ended, unconfirmed)
			return
		}
		t.logEnd(lease, ended, released)
	}
}

func (t *localLeases) endLocked(lease string, why ending) { t.logEnd(lease, t.remove(lease), why) }

func (t *localLeases) remove(lease string) *heldLease {
	ended := t.held[lease]
	ended.timer.Stop()
	ended.lasted = time.Since(ended.began)
	delete(t.held, lease)
	if ended.isGranted() && !ended.isDraining() {
		t.noteTurn(ended.services)
	}
	if len(ended.services) > 0 {
		t.offerAll()
	}
	return ended
}

func (t *localLeases) logEnd(lease string, ended *heldLease, why ending) {
	if !ended.isGranted() {
		return
	}
	attrs := []any{"lease", lease, "holder", leader.WithoutSecret(ended.holder), "token", ended.token, "held", ended.lasted.Round(time.Millisecond)}
	if why == released {
		t.log.Info("lease released", attrs...)
	} else {
		t.log.Warn("lease lost", append(attrs, "reason", string(why))...)
	}
}

func (t *localLeases) offerAll() {
	var all []selkie.Service
	for _, current := range t.held {
		for _, s := range current.services {
			s.Failure = current.failureOf(s)
			all = append(all, s)
		}
	}
	t.offer(all)
}

// list returns the leases that are held or waited for, and whether each is held.
func (t *localLeases) list() map[string]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	leases := make(map[string]bool, len(t.held)+len(t.waiting))
	for lease := range t.waiting {
		leases[lease] = false
	}
	for lease, current := range t.held {
		if current.isGranted() {
			leases[lease] = true
		}
	}
	return leases
}

// close stops the timers. The services stay, because their holders keep their leases if the agent
// is back in time. It returns the leases that have services.
func (t *localLeases) close() (offering []Saved) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isClosed = true
	for lease, current := range t.held {
		current.timer.Stop()
		t.log.Info("a lease is lost unless this agent is back in time", "lease", lease, "holder", leader.WithoutSecret(current.holder), "token", current.token)
		if len(current.services) > 0 {
			offering = append(offering, savedLeaseOf(lease, current))
		}
	}
	clear(t.held)
	return offering
}
