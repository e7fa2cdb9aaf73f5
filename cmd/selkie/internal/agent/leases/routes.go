package leases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/leader"
)

// These are the timeouts for reaching a majority of the voters. Each is long enough for an
// election.
const (
	answerTime = 3 * time.Second
	foundTime  = 10 * time.Second
	evictTime  = 40 * time.Second // An eviction may also have to wait for the longest TTL.
)

const maxLeaseRequest = 8 << 10

var (
	errBusy     = errors.New("the agent is busy")
	errTimeIsUp = errors.New("the time is up")
)

func within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, limit, errTimeIsUp)
}

// leaseRoutes serves the lease API. leader.Group batches the requests, so they cannot overload the
// voters.
type leaseRoutes struct {
	node     *selkie.Node
	group    *leader.Group
	local    *localLeases
	services *services.Manager
	server   func() *server.Server
	waits    chan struct{} // waits has a value for each request that waits for a lease.

	openClaims atomic.Int64 // openClaims counts the claims in the open requests for several leases.
}

// Routes returns the lease routes for a server that handles up to maxRequests lease requests at
// once. Requests that wait for a lease may use only three quarters of those slots, so that they
// cannot block renewals. serving returns that server, and is called only during a request.
func (s *Service) Routes(maxRequests int, serving func() *server.Server) server.Routes {
	l := &leaseRoutes{
		node: s.node, group: s.group, local: s.local, services: s.services, server: serving,
		waits: make(chan struct{}, maxRequests*3/4),
	}
	routes := server.Routes{
		"GET /api/v1/leader":              l.getLeader,
		"POST /api/v1/leader/found":       server.WithBody(maxLeaseRequest, l.postFound),
		"POST /api/v1/leader/evict":       server.WithBody(maxLeaseRequest, l.postEvict),
		"GET /api/v1/leases":              l.getHolders,
		"GET /api/v1/leases/{name...}":    l.getHolder,
		"POST /api/v1/leases":             server.WithBody(api.MaxClaimsBytes, l.postClaims),
		"POST /api/v1/leases/{name...}":   l.postLease,
		"DELETE /api/v1/leases/{name...}": withLeaseName(l.deleteLease),
	}
	if s.group == nil {
		for pattern := range routes {
			routes[pattern] = func(w http.ResponseWriter, _ *http.Request) {
				server.Refuse(w, http.StatusNotImplemented, "packets of foca have no place for leases")
			}
		}
	}
	return routes
}

func withLeaseName[T any](handle func(ctx context.Context, name string, req T) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		server.WithBody(maxLeaseRequest, func(ctx context.Context, req T) (any, error) {
			return handle(ctx, r.PathValue("name"), req)
		})(w, r)
	}
}

// withSecret returns the holder of a request in the form that the group takes.
func withSecret(holder, secret string) string {
	if secret == "" {
		return holder
	}
	return leader.WithSecret(holder, secret)
}

// A leaseClaim is a validated request for a lease.
type leaseClaim struct {
	lease, holder string // The holder includes its secret.
	ttl           time.Duration
	services      []selkie.Service
	isGraceful    bool
	waits         bool // The request waits for the lease.
	waitLimit     time.Duration
	asksAgain     bool // Its client repeats it at once when told that the lease has become free.
	// abandoned has the highest tokens of the services, where no running member offered them before
	// the voters were asked. If the voters then renew this lease, it has had no later holder, so
	// any higher token among them is that of another lease.
	abandoned map[string]uint64
}

func claimOf(lease string, req api.AcquireRequest) leaseClaim {
	return leaseClaim{
		lease:      lease,
		holder:     withSecret(req.Holder, req.Secret),
		ttl:        time.Duration(req.TTLSeconds * float64(time.Second)),
		services:   servicesOf(req),
		isGraceful: req.Graceful,
		waits:      req.Wait,
		waitLimit:  time.Duration(req.TimeoutSeconds * float64(time.Second)),
	}
}

func (l *leaseRoutes) postLease(w http.ResponseWriter, r *http.Request) {
	withLeaseName(func(ctx context.Context, name string, req api.AcquireRequest) (any, error) {
		c := claimOf(name, req)
		c.asksAgain = r.Header.Get(api.AskAgainHeader) == "true"
		granted, isChange, err := l.serveClaim(ctx, c)
		if !isChange {
			server.OmitChange(ctx)
		}
		return granted, err
	})(w, r)
}

// serveClaim acquires or renews one lease. isChange says that the request belongs in the log of
// changes. Most do not, because holders and standbys repeat theirs for as long as they run.
func (l *leaseRoutes) serveClaim(ctx context.Context, c leaseClaim) (_ api.Granted, isChange bool, _ error) {
	if err := c.checkNames(); err != nil {
		return api.Granted{}, true, err
	}
	hidesService := l.services.NoteClaim(c.services)
	c.abandoned = l.abandonedTokens(c.services)
	var grant leader.Grant
	var err error
	if c.waits {
		grant, err = l.wait(ctx, c)
	} else {
		grant, err = l.try(ctx, c)
	}
	granted, isNew, err := l.settle(ctx, c, grant, err)
	return granted, isNew || hidesService, err
}

func (c leaseClaim) checkNames() error {
	if err := cmp.Or(checkHolderName(c.holder), checkLeaseName(c.lease)); err != nil {
		return server.WithStatus(http.StatusBadRequest, "%w", err)
	}
	return nil
}

// settle records what the voters have said about a claim, and returns the answer to its holder.
// isNew says that the lease or its services are new. It waits only for a claim with services.
func (l *leaseRoutes) settle(ctx context.Context, c leaseClaim, grant leader.Grant, err error) (granted api.Granted, isNew bool, _ error) {
	switch {
	case err == nil:
		l.services.NoteGrant(c.services)
		granted, isNew = l.local.renew(c, grant, func() bool { return l.offerLease(ctx, c.lease, grant, c.isGraceful) })
	case errors.Is(err, leader.ErrEvicted):
		if !c.isGraceful {
			err = l.explainEviction(c, err)
		}
		l.local.end(c.lease, c.holder, evicted)
	case errors.Is(err, leader.ErrHeld):
		l.local.end(c.lease, c.holder, regranted)
		err = heldBy(grant.HeldBy)
	}
	return granted, isNew, leaseError(err)
}

// abandonedTokens returns the value for [leaseClaim.abandoned].
func (l *leaseRoutes) abandonedTokens(claimed []selkie.Service) map[string]uint64 {
	tokens := make(map[string]uint64, len(claimed))
	for _, s := range claimed {
		tokens[s.Name] = insight.Of(l.node).Fence(s.Name).Abandoned()
	}
	return tokens
}

func (l *leaseRoutes) try(ctx context.Context, c leaseClaim) (leader.Grant, error) {
	ctx, cancel := within(ctx, answerTime)
	defer cancel()
	if err := l.whyStandBack(ctx, c); err != nil {
		return leader.Grant{}, err
	}
	return l.group.TryAcquireFor(ctx, c.lease, c.holder, c.ttl)
}

// wait waits for a lease. If too many requests do so already, it still takes a lease that is free.
func (l *leaseRoutes) wait(ctx context.Context, c leaseClaim) (leader.Grant, error) {
	ctx, cancel := within(ctx, c.waitLimit)
	defer cancel()
	select {
	case l.waits <- struct{}{}:
		defer func() { <-l.waits }()
	default:
		grant, err := l.try(ctx, c)
		if errors.Is(err, leader.ErrHeld) {
			err = fmt.Errorf("%w: it serves no more than %d requests that wait for a lease at a time", errBusy, cap(l.waits))
		}
		return grant, err
	}
	defer l.local.wait(c.lease)()
	if len(c.services) > 0 {
		return l.acquireWhenAble(ctx, c)
	}
	return l.acquire(ctx, c)
}

// acquire waits for a lease. Where it can, it lets the client show that it is still running.
func (l *leaseRoutes) acquire(ctx context.Context, c leaseClaim) (leader.Grant, error) {
	if c.asksAgain {
		return l.group.AcquireOrWait(ctx, c.lease, c.holder, c.ttl)
	}
	return l.group.AcquireFor(ctx, c.lease, c.holder, c.ttl)
}

// servicesOf returns the services of a request that was checked, sorted by name.
func servicesOf(req api.AcquireRequest) (services []selkie.Service) {
	for _, name := range slices.Sorted(maps.Keys(req.Services)) {
		addr, _ := servicetag.ParseAddr(req.Services[name])
		services = append(services, selkie.Service{Name: name, Addr: addr})
	}
	return services
}

// heldBy returns the error for a lease that has another holder, whose name may be unknown.
func heldBy(h leader.Holder) error {
	if h.Name == "" {
		return leader.ErrHeld
	}
	return fmt.Errorf("%w: %s on %s", leader.ErrHeld, escape.Quote(h.Name), escape.Quote(h.Member))
}

func (l *leaseRoutes) deleteLease(ctx context.Context, name string, req api.ReleaseRequest) (any, error) {
	ctx, cancel := within(ctx, answerTime)
	defer cancel()
	holder := withSecret(req.Holder, req.Secret)
	done := l.local.release(name, holder)
	err := l.group.Release(ctx, name, holder)
	done(err)
	return struct{}{}, leaseError(err)
}

func leaseError(err error) error {
	status := http.StatusBadGateway
	switch {
	case err == nil:
		return nil
	case errors.Is(err, leader.ErrFreed):
		return api.ErrAskAgain
	case errors.Is(err, selkie.ErrClosed):
		return server.WithStatus(http.StatusServiceUnavailable, "the agent is shutting down")
	case errors.Is(err, leader.ErrInvalid):
		status = http.StatusBadRequest
	case errors.Is(err, leader.ErrEvicted):
		status = http.StatusGone
	case errors.Is(err, errors.ErrUnsupported):
		status = http.StatusNotImplemented
	case errors.Is(err, leader.ErrHeld):
		status = http.StatusConflict
	case errors.Is(err, leader.ErrUnavailable), errors.Is(err, services.ErrDrained), errors.Is(err, services.ErrUnfit):
		status = http.StatusServiceUnavailable
	case errors.Is(err, selkie.ErrFull), errors.Is(err, errBusy):
		status = http.StatusTooManyRequests
	}
	return server.WithStatus(status, "%s", reasonOf(err))
}

// reasonOf returns the text of an error from package leader, without the prefixes meant for Go
// programmers. It also strips the timeout suffix, so that a client that retries gets the same
// reason.
func reasonOf(err error) string {
	reason := strings.TrimPrefix(strings.TrimPrefix(err.Error(), leader.ErrInvalid.Error()+": "), "leader: ")
	return strings.TrimSuffix(reason, ": "+errTimeIsUp.Error())
}
