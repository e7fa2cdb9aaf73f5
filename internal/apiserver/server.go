// Package apiserver serves the admin API and the web UI of a node. The agent adds routes of its own to it.
// docs/api.md describes the routes.
package apiserver

import (
	"cmp"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/page"
)

// A Config has the settings of a Server. The zero value is valid.
type Config struct {
	Token       string // required from clients, unless it is empty
	MaxRequests int    // at a time, without probes and the files of the page; half of them may be streams

	Events   *EventLog               // follows the node; without one the server makes its own
	Profile  string                  // the name of the timing profile
	Problems func() []client.Problem // those of the program around the node
	Routes   Routes                  // more routes, which need the token; they replace ours
}

const defaultMaxRequests = 128

// Routes are handlers by their patterns for an [http.ServeMux].
type Routes map[string]http.HandlerFunc

// A Server is the handler of the API. Its goroutines and streams end when the node is closed.
type Server struct {
	node    *selkie.Node
	cfg     Config
	started time.Time
	events  *EventLog
	guard   *guard
	handler http.Handler

	streams   atomic.Int64 // running streams
	versions  versions
	surveying sync.Mutex
	beat      heartbeat
}

// New returns the server of a node.
func New(node *selkie.Node, cfg Config) *Server {
	cfg.MaxRequests = cmp.Or(cfg.MaxRequests, defaultMaxRequests)
	s := &Server{node: node, cfg: cfg, started: time.Now(), events: cfg.Events, guard: newGuard(cfg)}
	if s.events == nil {
		s.events = NewEventLog()
		go s.events.Follow(node, slog.New(slog.DiscardHandler))
	}
	s.events.await()
	guarded := http.NewServeMux()
	for pattern, handler := range s.guardedRoutes() {
		guarded.Handle(pattern, handler)
	}
	mux := http.NewServeMux()
	mux.Handle("/", s.guard.admit(guarded))
	for pattern, handler := range s.probes() {
		mux.Handle(pattern, handler)
	}
	page.Register(mux)
	s.handler = http.NewCrossOriginProtection().Handler(mux)
	return s
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// Patterns returns those of all routes but the files of the page.
func (s *Server) Patterns() []string {
	return slices.AppendSeq(slices.Sorted(maps.Keys(s.guardedRoutes())), maps.Keys(s.probes()))
}

// guardedRoutes returns the routes that need the token.
func (s *Server) guardedRoutes() Routes {
	routes := Routes{
		"GET /api/v1/self":        s.getSelf,
		"GET /api/v1/members":     s.getMembers,
		"GET /api/v1/events":      s.getEvents,
		"GET /api/v1/stats":       s.getStats,
		"GET /api/v1/problems":    s.getProblems,
		"GET /api/v1/tags":        s.getTags,
		"GET /api/v1/maps/{map}":  s.getMap,
		"POST /api/v1/ping":       WithBody(1<<10, s.postPing),
		"POST /api/v1/query":      s.postQuery,
		"POST /api/v1/join":       WithBody(1<<20, s.postJoin),
		"POST /api/v1/forget":     WithBody(1<<10, s.postForget),
		"POST /api/v1/send":       WithBody(maxSend, s.postSend),
		"POST /api/v1/broadcast":  WithBody(maxSend, s.postBroadcast),
		"POST /api/v1/maps/{map}": s.postMap,
	}
	maps.Copy(routes, s.pageRoutes())
	maps.Copy(routes, s.cfg.Routes)
	return routes
}

func (s *Server) probes() Routes {
	return Routes{"GET /livez": s.getLive, "GET /readyz": s.getReady}
}
