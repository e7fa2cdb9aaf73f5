package main

import (
	"fmt"
	"net/http"

	"github.com/selkie-go/selkie"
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
			refuse(w, http.StatusNotFound, fmt.Sprintf("there is no key %s", quote(key)))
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

func (s *server) postMap(w http.ResponseWriter, r *http.Request) {
	var req entryInfo
	if !readBody(w, r, maxSend, &req) {
		return
	}
	m := s.node.Map(r.PathValue("map"))
	if req.Deleted {
		reply(w, struct{}{}, m.Delete(req.Key))
	} else {
		reply(w, struct{}{}, m.Set(req.Key, req.Value))
	}
}
