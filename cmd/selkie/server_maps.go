package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/escape"
)

// getMap answers with one entry of a map, with all entries, or with a stream of all
// entries and their changes.
func (s *server) getMap(w http.ResponseWriter, r *http.Request) {
	m, query := s.node.Map(r.PathValue("map")), r.URL.Query()
	switch {
	case query.Has("key"):
		key := query.Get("key")
		value, ok := m.Get(key)
		if !ok {
			refuse(w, http.StatusNotFound, fmt.Sprintf("there is no key %s", escape.Quote(key)))
			return
		}
		answer(w, describeEntry(selkie.Entry{Key: key, Value: value}))
	case query.Has("watch"):
		s.watchMap(w, r, m)
	default:
		entries := []entryInfo{}
		for key, value := range m.All() {
			entries = append(entries, describeEntry(selkie.Entry{Key: key, Value: value}))
		}
		answer(w, entries)
	}
}

func (s *server) watchMap(w http.ResponseWriter, r *http.Request, m *selkie.Map) {
	defer s.streams.Add(-1)
	if most := maxConnections() / 4; s.streams.Add(1) > int64(most) {
		refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("the agent serves no more than %d event streams", most))
		return
	}
	w.Header().Set("Content-Type", "application/jsonl")
	control := http.NewResponseController(w)
	if control.Flush() != nil {
		return
	}
	for e := range m.Watch(r.Context()) {
		if printLine(w, describeEntry(e)) != nil || control.Flush() != nil {
			return // the client is gone
		}
	}
}

// A writeRequest sets or deletes an entry.
type writeRequest struct {
	entryInfo
	Sync           bool    `json:"sync,omitempty"`
	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"` // of Sync
}

// A writeInfo answers a writeRequest. An agent of dc9418c ignores Sync, and does not set Synced.
type writeInfo struct {
	Synced bool `json:"synced,omitempty"`
}

// syncTime is how long a write waits for the disk and another member by default.
const syncTime = 10 * time.Second

func (s *server) postMap(w http.ResponseWriter, r *http.Request) {
	var req writeRequest
	if readBody(w, r, maxSend, &req) {
		reply(w, writeInfo{req.Sync}, s.write(r.Context(), s.node.Map(r.PathValue("map")), req))
	}
}

func (s *server) write(ctx context.Context, m *selkie.Map, req writeRequest) error {
	ctx, cancel, err := limited(ctx, cmp.Or(req.TimeoutSeconds, syncTime.Seconds()))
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
