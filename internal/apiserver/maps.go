package apiserver

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/describe"
	"github.com/selkie-go/selkie/internal/escape"
)

// getMap answers with one entry of a map, with all entries, or with a stream of all
// entries and their changes.
func (s *Server) getMap(w http.ResponseWriter, r *http.Request) {
	m, query := s.node.Map(r.PathValue("map")), r.URL.Query()
	switch {
	case query.Has("key"):
		key := query.Get("key")
		value, ok := m.Get(key)
		if !ok {
			Refuse(w, http.StatusNotFound, fmt.Sprintf("there is no key %s", escape.Quote(key)))
			return
		}
		Answer(w, describe.Entry(selkie.Entry{Key: key, Value: value}))
	case query.Has("watch"):
		s.serveStream(w, "application/jsonl", func(out stream) { watchMap(r.Context(), out, m) })
	default:
		entries := []client.Entry{}
		for key, value := range m.All() {
			entries = append(entries, describe.Entry(selkie.Entry{Key: key, Value: value}))
		}
		Answer(w, entries)
	}
}

func watchMap(ctx context.Context, out stream, m *selkie.Map) {
	for e := range m.Watch(ctx) {
		if writeLine(out, describe.Entry(e)) != nil || out.flush() != nil {
			return // the client is gone
		}
	}
}

func (s *Server) postMap(w http.ResponseWriter, r *http.Request) {
	var req api.WriteRequest
	if ReadBody(w, r, maxSend, &req) {
		reply(w, api.Written{Synced: req.Sync}, s.write(r.Context(), s.node.Map(r.PathValue("map")), req))
	}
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
	if err = s.node.Sync(ctx); err == nil {
		return nil
	}
	status := http.StatusBadGateway
	if ctx.Err() != nil {
		status = http.StatusGatewayTimeout
	}
	return withStatus(status, "written, but not safe yet: %w", err)
}
