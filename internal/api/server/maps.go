package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/insight"
)

// withMapNames refuses a path in which the name of a map is missing or not escaped. An [http.ServeMux] would
// redirect it to another route, or answer without a reason.
func withMapNames(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		escaped, hasName := strings.CutPrefix(r.URL.EscapedPath(), "/api/v1/maps/")
		var err error
		switch {
		case r.URL.Path == "/api/v1/maps" && r.Method == http.MethodPost:
			err = api.CheckMapName("")
		case hasName && (escaped == "." || escaped == ".."):
			err = errors.New("write the dots in this name of a map as %2E")
		case hasName && strings.Contains(escaped, "/"):
			err = errors.New("the path goes on after the name of the map: write a slash in a name as %2F, and give a key as key")
		case hasName:
			err = api.CheckMapName(strings.TrimPrefix(r.URL.Path, "/api/v1/maps/"))
		}
		if err != nil {
			refuseInvalid(w, err)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// incompleteHeader marks a map listing as possibly incomplete, because this member has not found its cluster.
const incompleteHeader = "Selkie-Incomplete"

// listMaps answers with the result of list, which also reports whether it has found anything. The member refuses while it
// copies the maps. If it has not found its cluster, it lists what it has and says so, but never says that there is nothing.
func (s *Server) listMaps(w http.ResponseWriter, list func(incomplete string) (answer any, isFound bool)) {
	report := insight.Of(s.node) // Ask before reading the maps, so that they are at least as recent.
	if report.LacksMaps {
		refuseUnknown(w, "maps", report.Why)
		return
	}
	if report.Knowledge != insight.Partial {
		answer, _ := list("")
		Answer(w, answer)
		return
	}
	answer, isFound := list(whyIncomplete(report.Why))
	if !isFound {
		refuseUnknown(w, "maps", report.Why)
		return
	}
	w.Header().Set(incompleteHeader, "true")
	Answer(w, answer)
}

func (s *Server) getMaps(w http.ResponseWriter, _ *http.Request) {
	s.listMaps(w, func(string) (any, bool) {
		keys := s.node.Maps()
		all := []client.Map{}
		for _, name := range slices.Sorted(maps.Keys(keys)) {
			all = append(all, client.Map{Name: name, Keys: keys[name]})
		}
		return all, len(all) > 0
	})
}

// getMap answers with one entry of a map or with all, or with a stream of these and their changes.
func (s *Server) getMap(w http.ResponseWriter, r *http.Request) {
	m, query := s.node.Map(r.PathValue("map")), r.URL.Query()
	key := query.Get("key")
	wanted := func(changed string) bool { return changed == key || !query.Has("key") }
	switch watch, err := isOn(query, "watch"); {
	case strings.EqualFold(query.Get("watch"), "batches"):
		s.serveBatches(w, r, m, wanted)
	case err != nil:
		refuseInvalid(w, fmt.Errorf("%w; it may also be batches", err))
	case watch:
		if s.node.KnowsCluster() != nil {
			w.Header().Set(incompleteHeader, "true")
		}
		s.serveStream(w, "application/jsonl", func(out stream) { watchMap(r.Context(), out, m, wanted) })
	case query.Has("key"):
		s.answerEntry(w, m, key)
	default:
		s.answerEntries(w, m)
	}
}

func (s *Server) answerEntry(w http.ResponseWriter, m *selkie.Map, key string) {
	value, isFound := m.Get(key)
	if !isFound { // Only a miss has to wait for the node's loop.
		if report := insight.Of(s.node); report.LacksMaps || report.Knowledge == insight.Partial {
			refuseUnknown(w, "maps", report.Why)
			return
		}
		value, isFound = m.Get(key) // The maps may have arrived meanwhile.
	}
	if !isFound {
		Refuse(w, http.StatusNotFound, fmt.Sprintf("there is no key %s", escape.Quote(key)))
		return
	}
	Answer(w, describe.Entry(selkie.Entry{Key: key, Value: value}))
}

func (s *Server) answerEntries(w http.ResponseWriter, m *selkie.Map) {
	s.listMaps(w, func(string) (any, bool) {
		entries := []client.Entry{}
		for key, value := range m.All() {
			entries = append(entries, describe.Entry(selkie.Entry{Key: key, Value: value}))
		}
		return entries, len(entries) > 0
	})
}

func watchMap(ctx context.Context, out stream, m *selkie.Map, wanted func(key string) bool) {
	for e := range m.Watch(ctx) {
		if wanted(e.Key) && (writeLine(out, describe.Entry(e)) != nil || out.flush() != nil) {
			return // the client is gone
		}
	}
}

func (s *Server) postMap(w http.ResponseWriter, r *http.Request) {
	for _, header := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since", "TTL"} {
		if r.Header.Get(header) != "" {
			refuseInvalid(w, api.CheckWriteOption(header))
			return
		}
	}
	var req api.WriteRequest
	if !ReadBody(w, r, maxSend, &req) {
		return
	}
	m := s.node.Map(r.PathValue("map"))
	written := api.Written{Synced: req.Sync}
	if _, exists := m.Get(req.Key); req.Deleted && !exists {
		written.Warning = api.NoSuchKey(req.Key)
	}
	Reply(w, written, s.write(r.Context(), m, req))
}

func (s *Server) write(ctx context.Context, m *selkie.Map, req api.WriteRequest) error {
	ctx, cancel, err := limited(ctx, cmp.Or(req.TimeoutSeconds, api.SyncTime.Seconds()))
	if err != nil {
		return err
	}
	defer cancel()
	if req.Deleted {
		err = m.Delete(req.Key)
	} else {
		err = m.Set(req.Key, req.Value)
	}
	if err != nil || !req.Sync {
		return err
	}
	return s.sync(ctx)
}

// postSync waits until the writes that the node has made so far are durable, as [selkie.Node.Sync] does.
func (s *Server) postSync(ctx context.Context, req api.SyncRequest) (any, error) {
	ctx, cancel, err := limited(ctx, cmp.Or(req.TimeoutSeconds, api.SyncTime.Seconds()))
	if err != nil {
		return nil, err
	}
	defer cancel()
	return api.Written{Synced: true}, s.sync(ctx)
}

func (s *Server) sync(ctx context.Context) error {
	err := s.node.Sync(ctx)
	if err == nil {
		return nil
	}
	status := http.StatusBadGateway
	if ctx.Err() != nil {
		status = http.StatusGatewayTimeout
	}
	return WithStatus(status, "written, but not safe yet: %w", err)
}
