package server

import (
	"cmp"
	"net/http"
	"strings"
	"sync"
)

// A pool limits how many requests of one kind run at a time. Further ones are refused, not queued.
type pool struct {
	limit int
	what  string // what follows the limit in a refusal.

	mu      sync.Mutex
	running int
}

// enter counts a request until the call of leave, unless it returns an error.
func (p *pool) enter() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running >= p.limit {
		return WithStatus(http.StatusServiceUnavailable, "the agent serves no more than %d %s", p.limit, p.what)
	}
	p.running++
	return nil
}

func (p *pool) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running--
}

// pools keep streams, requests about leases and all other requests from displacing each other.
type pools struct {
	ordinary, streams, leases *pool
}

func newPools(cfg Config) pools {
	p := pools{
		ordinary: &pool{limit: cfg.MaxRequests, what: "requests at a time"},
		streams:  &pool{limit: cmp.Or(cfg.MaxStreams, cfg.MaxRequests/2), what: "event streams"},
		leases:   &pool{limit: cfg.MaxLeaseRequests, what: "requests about leases at a time"},
	}
	if cfg.MaxLeaseRequests == 0 {
		p.leases = p.ordinary
	}
	return p
}

// of returns the pool of a request whose route has a pattern.
func (p pools) of(r *http.Request, pattern string) *pool {
	switch {
	case isStream(r, pattern):
		return p.streams
	case isAboutLeases(r):
		return p.leases
	}
	return p.ordinary
}

func isAboutLeases(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, "/api/v1/leases") || strings.HasPrefix(r.URL.Path, "/api/v1/leader")
}

// isStream reports whether a request asks for a stream. It counts as one from its arrival, because
// all watchers connect at once after a restart.
func isStream(r *http.Request, pattern string) bool {
	switch pattern {
	case "GET /api/v1/events":
		return true
	case "GET /api/v1/maps/{map}", "GET /api/v1/services", "GET /api/v1/services/{name}",
		"GET /api/v1/leases", "GET /api/v1/leases/{name...}":
		// The handler refuses malformed parameters.
		query, _ := readParameters(r, []string{"watch"})
		isWatch, _ := isOn(query, "watch")
		return isWatch || wantsBatches(query)
	}
	return false
}
