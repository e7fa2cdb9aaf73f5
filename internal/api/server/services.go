package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/internal/status"
)

type serviceQuery struct {
	name       string // The name is NAME or LABEL.NAME, or empty for all services.
	all, watch bool
	key        *string // If there is a key, the endpoints are listed in its order of preference.
}

func readServiceQuery(r *http.Request) (q serviceQuery, err error) {
	query := r.URL.Query()
	var badAll, badWatch, badName error
	q.name = r.PathValue("name")
	q.all, badAll = isOn(query, "all")
	q.watch, badWatch = isOn(query, "watch")
	if q.name != "" {
		badName = servicetag.CheckSelector(q.name)
	}
	if query.Has("key") {
		q.key = new(query.Get("key"))
	}
	err = cmp.Or(badAll, badWatch, badName)
	if err == nil && q.key != nil && (q.all || q.name == "") {
		err = errors.New("key orders the endpoints of one service, so it needs a name and cannot be combined with all")
	}
	return q, err
}

// getServices answers with the offers of one service or of all, or with a stream of these lists.
func (s *Server) getServices(w http.ResponseWriter, r *http.Request) {
	q, err := readServiceQuery(r)
	if err != nil {
		refuseInvalid(w, err)
		return
	}
	if offers := s.listFirstServices(q); offers != nil {
		w.Header().Set(incompleteHeader, "true")
		Answer(w, offers)
		return
	}
	offers, err := s.awaitServices(r, q)
	switch {
	case err != nil:
		refuseUnknown(w, "services", err)
	case q.watch:
		s.serveStream(w, r, "application/jsonl", func(out stream) { s.watchServices(r.Context(), out, q) })
	default:
		Answer(w, offers)
	}
}

// listFirstServices answers a single request for all services with what a member has that may be
// the first of its cluster. It returns nil for other queries and members, and instead of a list
// without an endpoint, which would be a denial.
func (s *Server) listFirstServices(q serviceQuery) []client.Service {
	if q.name != "" || q.watch || s.insight.Status().Members.Reason != status.MayBeFirst {
		return nil
	}
	offers, err := s.readServices(q)
	if err != nil || !slices.ContainsFunc(offers, describe.IsEndpoint) {
		return nil
	}
	return offers
}

// awaitServices is like listServices, but waits instead of failing if the member is about to know.
func (s *Server) awaitServices(r *http.Request, q serviceQuery) ([]client.Service, error) {
	offers, err := s.listServices(q)
	if err == nil || !s.bestStatus(r).Members.IsComplete() {
		return offers, err
	}
	return s.listServices(q)
}

// listServices returns the answer to a query, or why the member does not know it.
func (s *Server) listServices(q serviceQuery) ([]client.Service, error) {
	members := s.insight.Status().Members // Ask before reading the endpoints, so that they are at least as recent.
	needsAll := q.name == "" || q.watch   // A mirroring client would mistake our own offers for the full list.
	if members.Extent == status.Absent || (needsAll && !members.IsComplete()) {
		return nil, members.Why
	}
	offers, err := s.readServices(q)
	if err != nil {
		return nil, cmp.Or(members.Why, err)
	}
	return offers, nil
}

// readServices returns what the member has for a query. It fails if the endpoints of a service in
// the answer are unknown.
func (s *Server) readServices(q serviceQuery) ([]client.Service, error) {
	var inv *inventory
	if q.all || q.name == "" {
		inv = s.inventory()
	}
	names := []string{q.name}
	if q.name == "" {
		names = namesOf(inv.offers)
	}
	sets := make(map[string]selkie.EndpointSet, len(names))
	for _, name := range names {
		set, err := describe.ResolveNow(s.node, name)
		if err != nil && !s.meansToOffer(name) {
			return nil, err
		}
		sets[servicetag.ServiceOf(name)] = set
	}
	switch {
	case q.all && q.name == "":
		return slices.Clone(inv.offers), nil
	case q.all: // The rules for endpoints apply to the selected instances alone.
		return describe.Resolved(s.insight, inv.selected(q.name), sets), nil
	}
	endpoints := []client.Service{}
	for _, name := range names {
		name = servicetag.ServiceOf(name)
		chosen := sets[name].All()
		if q.key != nil {
			chosen = sets[name].ForKey(*q.key, math.MaxInt)
		}
		for _, e := range chosen {
			endpoints = append(endpoints, describe.Endpoint(name, e))
		}
	}
	return endpoints, nil
}

func (s *Server) meantServices() []selkie.Service {
	if s.cfg.Services == nil {
		return nil
	}
	return s.cfg.Services()
}

// meansToOffer reports whether the program is configured to offer a service, even if it does not
// fit into the member's tags.
func (s *Server) meansToOffer(name string) bool {
	return slices.ContainsFunc(s.meantServices(), func(meant selkie.Service) bool { return meant.Name == name })
}

// namesOf returns the distinct names of some sorted offers.
func namesOf(offers []client.Service) (names []string) {
	for _, o := range offers {
		names = append(names, o.Name)
	}
	return slices.Compact(names)
}

const (
	// reviewInterval is how often a stream of services looks for changes that only the passing of
	// time causes.
	reviewInterval = time.Second
	// listPause is the minimum time between two updates on one stream, so that a burst of changes
	// is coalesced.
	listPause = 20 * time.Millisecond
)

// watchServices writes the answer to a query whenever it changes, and nothing while the member does
// not know the answer.
func (s *Server) watchServices(ctx context.Context, out stream, q serviceQuery) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	changed := make(chan struct{}, 1)
	running.Go(func() {
		defer cancel()
		for range s.node.Watch(ctx) {
			chans.Signal(changed)
		}
	})
	review, keep := time.NewTicker(reviewInterval), time.NewTicker(keepAlive)
	defer review.Stop()
	defer keep.Stop()
	updates := serviceUpdates{server: s, query: q}
	pinged := s.insight.NextEndpoints()
	for {
		var line []byte // An empty line shows that the stream is alive.
		select {
		case <-changed:
			line = updates.next()
		case <-pinged:
			pinged = s.insight.NextEndpoints()
			line = updates.next()
		case <-review.C:
			line = updates.next()
		case <-keep.C:
			line = []byte{}
		case <-ctx.Done():
			return
		}
		if line != nil && out.sendLine(line) != nil {
			return
		}
		_ = chans.Sleep(ctx, listPause) // The next iteration notices the end of the context.
	}
}

// serviceUpdates makes the lines of one stream of services.
type serviceUpdates struct {
	server *Server
	query  serviceQuery

	// The latest answer, and what it was made from.
	line    []byte
	version insight.EndpointsVersion
	meant   []selkie.Service
}

// next returns the answer to the query in JSON, or nil if it is unknown or the same as the last
// one.
func (u *serviceUpdates) next() []byte {
	version := u.server.insight.EndpointsVersion() // Ask first, so that the answer is at least as recent.
	var meant []selkie.Service
	if u.query.all { // Offers that do not fit into the tags change without the member.
		meant = u.server.meantServices()
	}
	if version.Matches(u.version) && slices.Equal(meant, u.meant) {
		return nil
	}
	offers, err := u.server.listServices(u.query)
	if err != nil {
		return nil
	}
	line, err := escape.Marshal(offers)
	if err != nil {
		return nil
	}
	u.version = version
	u.meant = meant
	if bytes.Equal(line, u.line) {
		return nil
	}
	u.line = line
	return line
}
