package server

import (
	"context"
	"net/http"
	"strings"
)

// A route is a row of [routeTable]. What a row leaves out has a safe default: the route needs the
// admin role, and unless its method is GET, it is logged, and a read-only server refuses to run its
// own handler.
type route struct {
	pattern string // The pattern has the syntax of [http.ServeMux].

	// A route that only an agent has lacks a handler, because the agent supplies one in
	// [Config.Routes]. Other programs answer with standIn, or with 404 if that is nil too.
	handler handler
	standIn http.HandlerFunc

	role   Role // This is the least role that may call the route.
	isOpen bool // The route bypasses the guard, so it needs no token and counts in no pool.

	pool     poolKind
	mayWatch bool // A request that asks to watch counts as a stream instead.

	// check validates the input that [ReadBody] does not, also for a handler of the agent.
	check func(http.HandlerFunc) http.HandlerFunc

	worksReadOnly bool   // A read-only server calls the handler although the method is not GET.
	isUnlogged    bool   // The log of changes omits the route although the method is not GET.
	target        target // If this is nil, the log of changes does not say what was changed.

	isForPage bool // The web UI uses the route, so [PageProxy] passes it on. It must change nothing.
}

// A handler is a method of the server that answers a request.
type handler func(*Server, http.ResponseWriter, *http.Request)

// decoding is [WithBody] for a method of the server.
func decoding[T any](most int64, handle func(*Server, context.Context, T) (any, error)) handler {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		var req T
		if ReadBody(w, r, most, &req) {
			result, err := handle(s, r.Context(), req)
			Reply(w, result, err)
		}
	}
}

func notAnAgent(instead string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		Refuse(w, http.StatusNotImplemented, "this is a program that embeds selkie, not an agent: "+instead)
	}
}

var routesByPattern = indexRoutes()

func indexRoutes() map[string]route {
	index := make(map[string]route)
	for _, row := range routeTable {
		index[row.pattern] = row
	}
	return index
}

// routeOf returns the row that applies to a request, given the pattern that the request matches.
// The pattern is empty if there is no such route.
func routeOf(r *http.Request, pattern string) route {
	if row, isListed := routesByPattern[pattern]; isListed {
		return row
	}
	unlisted := route{pattern: pattern}
	if pattern == "" {
		unlisted.role = RoleRead // A typo must not call for the admin token.
	}
	if strings.HasPrefix(r.URL.Path, "/api/v1/leases") || strings.HasPrefix(r.URL.Path, "/api/v1/leader") {
		unlisted.pool = leasePool
	}
	return unlisted
}

func (row route) leastRole() Role {
	switch {
	case row.isOpen:
		return RoleNone
	case row.role == RoleNone:
		return RoleAdmin
	}
	return row.role
}

func (row route) isGet() bool { return strings.HasPrefix(row.pattern, "GET ") }

// servedRoutes returns the rows for which the server has a handler. A pattern of [Config.Routes]
// that the table lacks gets a row with the defaults.
func (s *Server) servedRoutes() []route {
	var served []route
	for _, row := range routeTable {
		if s.handlerOf(row) != nil {
			served = append(served, row)
		}
	}
	for pattern := range s.cfg.Routes {
		if _, isListed := routesByPattern[pattern]; !isListed {
			served = append(served, route{pattern: pattern})
		}
	}
	return served
}

const readOnly = "this admin API is read-only: its program has not set admin.Options.AllowChanges"

// handlerOf returns what answers the requests of a route on this server, or nil if nothing does.
func (s *Server) handlerOf(row route) http.HandlerFunc {
	supplied := s.cfg.Routes[row.pattern]
	switch {
	case supplied != nil && !row.isOpen:
		return supplied
	case row.handler == nil:
		return row.standIn
	case s.cfg.ReadOnly && !row.isGet() && !row.worksReadOnly:
		return func(w http.ResponseWriter, _ *http.Request) { Refuse(w, http.StatusForbidden, readOnly) }
	}
	return func(w http.ResponseWriter, r *http.Request) { row.handler(s, w, r) }
}

// register adds a route to a mux, together with its input check and its logging.
func (s *Server) register(mux *http.ServeMux, row route) {
	h := s.handlerOf(row)
	if row.check != nil {
		h = row.check(h)
	} else if row.isGet() && !row.isOpen {
		h = withoutFilters()(h)
	}
	mux.Handle(row.pattern, s.cfg.Changes.wrap(row, h))
}
