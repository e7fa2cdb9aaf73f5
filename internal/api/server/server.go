// Package server serves the admin API and the web UI of a node. Package admin is its public form,
// and the agent adds routes of its own. docs/reference/http-api.md describes the routes.
package server

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/webui"
	"github.com/selkie-go/selkie/internal/insight"
)

// A Config has the settings of a Server. The zero value is valid.
type Config struct {
	Token       string   // Clients must send this token, unless it is empty.
	Hosts       []string // Clients without a token may reach the server by these names.
	ReadOnly    bool     // Requests that change something are refused.
	MaxRequests int      // This limits concurrent requests, except for streams, probes and static files.
	MaxStreams  int      // This limits the streams. Zero stands for half of MaxRequests.
	// MaxLeaseRequests gives the routes for leases a limit of their own, because each holder and
	// contender has a request running much of the time. If it is zero, they count against
	// MaxRequests.
	MaxLeaseRequests int

	Events    *EventLog               // The log must follow the node. If it is nil, the server makes its own.
	Profile   string                  // Profile names the timing profile.
	Transport string                  // Transport is "udp" or "tcp". If empty, it is inferred from the node's counters.
	Problems  func() []client.Problem // Problems returns the problems of the program around the node.
	Warnings  func() []api.Warning    // Warnings returns the warnings of the program.
	Drainer   Drainer                 // If Drainer is nil, drains go straight to the node.
	Services  func() []selkie.Service // Services returns what the program means to offer, even if the node does not.
	HasLeases func() bool             // HasLeases reports whether the overview is to call Leases.
	Routes    Routes                  // These further routes need the token, and override the built-in routes.

	// Leases queries the lease voters. It must return within a few seconds, and is never called
	// concurrently.
	Leases func(context.Context) client.Leader

	// CheckOutput returns what the failing health check of one of the program's services has said.
	CheckOutput func(service string, port uint16) string

	// RefreshTokens is called before a request with an unknown token is refused. It may call
	// [Server.SetTokens], and must return soon.
	RefreshTokens func(context.Context)

	// Changes logs the requests that change something, unless it is nil.
	Changes *ChangeLog

	// Refused is called for each request that is refused or ended because of its token. It must not
	// block.
	Refused func(reason Refusal, remoteAddr string)
}

const defaultMaxRequests = 128

// Routes are handlers by their patterns for an [http.ServeMux].
type Routes map[string]http.HandlerFunc

// A Server is the handler of the API. Its goroutines and streams end when the node is closed.
type Server struct {
	node    *selkie.Node
	insight insight.Node
	cfg     Config
	started time.Time
	events  *EventLog
	guard   *guard
	handler http.Handler

	waiting         pool // waiting has the reads that wait until the node knows more.
	versions        versions
	leaseView       leaseView
	latestInventory atomic.Pointer[inventory]
	surveying       sync.Mutex
	beat            heartbeat

	hasCompleteLog atomic.Bool // isLogComplete remembers its result here.
}

// New returns the server of a node.
func New(node *selkie.Node, cfg Config) *Server {
	cfg.MaxRequests = cmp.Or(cfg.MaxRequests, defaultMaxRequests)
	if cfg.Drainer == nil {
		cfg.Drainer = nodeDrainer{node}
	}
	s := &Server{
		node: node, insight: insight.Of(node),
		cfg: cfg, started: time.Now(), events: cfg.Events, guard: newGuard(cfg),
		waiting: pool{limit: cfg.MaxRequests / 4},
	}
	if s.events == nil {
		s.events = NewEventLog()
		go s.events.Follow(node, slog.New(slog.DiscardHandler))
	}
	s.events.Await()
	guarded := http.NewServeMux()
	for pattern, handler := range s.guardedRoutes() {
		guarded.Handle(pattern, cfg.Changes.wrap(pattern, handler))
	}
	s.guard.patternOf = func(r *http.Request) string {
		_, pattern := guarded.Handler(r)
		return pattern
	}
	mux := http.NewServeMux()
	mux.Handle("/", s.guard.admit(s.whileOpen(guarded)))
	for pattern, handler := range s.probes() {
		mux.Handle(pattern, handler)
	}
	webui.Register(mux)
	s.handler = s.guard.protect(withMapNames(mux))
	return s
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// http.StripPrefix may have taken the first slash, too.
	if !strings.HasPrefix(r.URL.Path, "/") {
		if asked, _, _ := strings.Cut(r.RequestURI, "?"); r.URL.Path == "" && !strings.HasSuffix(asked, "/") {
			// The web UI's links are relative, so its URL has to end with a slash.
			w.Header().Set("Location", "./"+path.Base(asked)+"/")
			w.WriteHeader(http.StatusTemporaryRedirect)
			return
		}
		r = r.Clone(r.Context())
		if r.URL.Path = "/" + r.URL.Path; r.URL.RawPath != "" {
			r.URL.RawPath = "/" + r.URL.RawPath
		}
	}
	s.handler.ServeHTTP(w, r)
}

// Patterns returns the patterns of all routes except the files of the web UI.
func (s *Server) Patterns() []string {
	return slices.AppendSeq(slices.Sorted(maps.Keys(s.guardedRoutes())), maps.Keys(s.probes()))
}

// guardedRoutes returns the routes that need the token.
func (s *Server) guardedRoutes() Routes {
	routes := Routes{
		"GET /api/v1/self":            s.getSelf,
		"GET /api/v1/members":         s.getMembers,
		"GET /api/v1/events":          s.getEvents,
		"GET /api/v1/stats":           s.getStats,
		"GET /api/v1/problems":        s.getProblems,
		"GET /api/v1/warnings":        s.getWarnings,
		"GET /api/v1/tags":            s.getTags,
		"GET /api/v1/maps":            s.getMaps,
		"GET /api/v1/maps/{map}":      s.getMap,
		"GET /api/v1/services":        s.getServices,
		"GET /api/v1/services/{name}": s.getServices,
		"GET /api/v1/owners":          s.getOwners,
		"GET " + prometheusPath:       s.getPrometheusTargets,
		"GET " + traefikPath:          s.getTraefikServices,
		"POST /api/v1/ping":           WithBody(1<<10, s.postPing),
		"POST /api/v1/access":         WithBody(maxAccessRequest, s.postAccess),
		"POST /api/v1/query":          s.postQuery,
		"POST /api/v1/join":           s.changing(WithBody(1<<20, s.postJoin)),
		"POST /api/v1/forget":         s.changing(s.withGoneMember(s.node.Forget)),
		"POST /api/v1/remove":         s.changing(s.withGoneMember(s.node.Remove)),
		"POST /api/v1/drain":          s.changing(s.postDrain),
		"POST /api/v1/resume":         s.changing(s.postResume),
		"POST /api/v1/send":           s.changing(WithBody(maxSend, s.postSend)),
		"POST /api/v1/broadcast":      s.changing(WithBody(maxSend, s.postBroadcast)),
		"POST /api/v1/maps/{map}":     s.changing(s.postMap),
		"POST /api/v1/sync":           s.changing(WithBody(maxSend, s.postSync)),

		"POST /api/v1/maps/{map}/batch": s.changing(s.postBatch),
	}
	maps.Copy(routes, s.pageRoutes())
	maps.Copy(routes, agentRoutes)
	maps.Copy(routes, s.cfg.Routes)
	for pattern, check := range inputChecks {
		routes[pattern] = check(routes[pattern])
	}
	return routes
}

func (s *Server) probes() Routes {
	return Routes{"GET /livez": s.whileOpen(http.HandlerFunc(s.getLive)), "GET /readyz": s.getReady}
}

// whileOpen refuses requests once the node of a program is closed, or they would show its last
// state as the present one. An agent ends with its node.
func (s *Server) whileOpen(h http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.cfg.Events == nil && s.events.hasEnded() {
			Refuse(w, http.StatusServiceUnavailable, "the node is closed")
			return
		}
		h.ServeHTTP(w, r)
	}
}

const readOnly = "this admin API is read-only: its program has not set admin.Options.AllowChanges"

// changing wraps the handler of a mutating route, so that a read-only server answers 403.
func (s *Server) changing(h http.HandlerFunc) http.HandlerFunc {
	if !s.cfg.ReadOnly {
		return h
	}
	return func(w http.ResponseWriter, _ *http.Request) { Refuse(w, http.StatusForbidden, readOnly) }
}

// agentRoutes stand in for the routes that only an agent has.
var agentRoutes = Routes{
	"POST /api/v1/tags":               notAnAgent("it sets its tags itself"),
	"GET /api/v1/keys":                notAnAgent("it manages its keys itself"),
	"POST /api/v1/keys/add":           notAnAgent("it manages its keys itself"),
	"POST /api/v1/keys/use":           notAnAgent("it manages its keys itself"),
	"POST /api/v1/keys/retire":        notAnAgent("it manages its keys itself"),
	"POST /api/v1/leave":              notAnAgent("it decides itself when to leave"),
	"POST /api/v1/leave/restart":      notAnAgent("it decides itself when to leave"),
	"POST /api/v1/register":           notAnAgent("it manages its services itself"),
	"POST /api/v1/deregister":         notAnAgent("it manages its services itself"),
	"POST /api/v1/drain/service":      notAnAgent("it manages its services itself"),
	"POST /api/v1/resume/service":     notAnAgent("it manages its services itself"),
	"POST /api/v1/disk":               notAnAgent("it does not test its disk"),
	"GET /api/v1/log":                 notAnAgent("it does not serve its log"),
	"POST /-/reload":                  notAnAgent("it has no settings to reload"),
	"GET /api/v1/leader":              notAnAgent(usesLeader),
	"POST /api/v1/leader/evict":       notAnAgent(usesLeader),
	"GET /api/v1/leases":              notAnAgent(usesLeader),
	"GET /api/v1/leases/{name...}":    notAnAgent(usesLeader),
	"POST /api/v1/leader/found":       notAnAgent(usesLeader),
	"POST /api/v1/leases/{name...}":   notAnAgent(usesLeader),
	"DELETE /api/v1/leases/{name...}": notAnAgent(usesLeader),
	"GET /metrics":                    notAnAgent("it may serve metrics at another path, with the module selkie/prom"),
}

const usesLeader = "it may use leases itself, with the module selkie/leader"

func notAnAgent(instead string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		Refuse(w, http.StatusNotImplemented, "this is a program that embeds selkie, not an agent: "+instead)
	}
}
