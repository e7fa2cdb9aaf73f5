package server

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/escape"
)

// keepAlive is how often a stream without events sends a comment.
const keepAlive = 30 * time.Second

// getEvents streams events to a client, beginning after the one in Last-Event-ID. If some of them
// are no longer available, a snapshot follows the available ones.
func (s *Server) getEvents(w http.ResponseWriter, r *http.Request) {
	s.serveStream(w, r, "text/event-stream", func(out stream) { s.sendEvents(out, r) })
}

// joinPoll is how often a stream that began with an incomplete snapshot looks whether the member
// has joined.
const joinPoll = 100 * time.Millisecond

// incompleteSuffix marks the event ids before a complete snapshot, so that a client that resumes
// still gets the snapshot.
const incompleteSuffix = "-incomplete"

// An eventCursor is a client's position in the event stream.
type eventCursor struct {
	next         uint64 // The client needs the event with this number next.
	isIncomplete bool   // The client's latest snapshot may lack members.
}

func (s *Server) sendEvents(w stream, r *http.Request) {
	var at eventCursor
	var known bool
	id := r.Header.Get("Last-Event-ID")
	id, at.isIncomplete = strings.CutSuffix(id, incompleteSuffix)
	at.next, known = s.events.resume(id)
	keep := time.NewTimer(keepAlive)
	defer keep.Stop()
	for {
		isLast := s.events.hasEnded() // Check before reading the events, or the log could add its last events and end in between.
		events, more, complete := s.events.after(at.next)
		if !known {
			events, complete = nil, false
		}
		for _, e := range events {
			if complete {
				at.next = e.number + 1
			} // otherwise a client that reconnects needs the snapshot, too
			if s.sendEvent(w, at, e.Kind, e.Data) != nil {
				return
			}
			keep.Reset(keepAlive)
		}
		if !complete || (at.isIncomplete && s.isLogComplete()) {
			var err error
			at, err = s.sendSnapshot(w)
			if err != nil {
				return
			}
			known = true
			continue
		}
		if w.flush() != nil || isLast {
			return
		}
		var poll <-chan time.Time
		if at.isIncomplete {
			poll = time.After(joinPoll)
		}
		select {
		case <-more:
		case <-poll:
		case <-keep.C:
			if _, err := io.WriteString(w, ": still here\n\n"); err != nil {
				return
			}
			keep.Reset(keepAlive)
		case <-s.events.ended:
		case <-r.Context().Done():
			return
		}
	}
}

// sendSnapshot writes an event with all members, and returns what the client then has.
func (s *Server) sendSnapshot(w io.Writer) (eventCursor, error) {
	isComplete := s.isLogComplete() // Check before taking the snapshot, so that the snapshot is at least as recent.
	snapshot, next := s.events.snapshot(s.node)
	event, err := api.Merge(snapshot, struct {
		Complete bool `json:"complete"`
	}{isComplete})
	if err != nil {
		return eventCursor{}, err
	}
	data, err := escape.Marshal(event)
	if err != nil {
		return eventCursor{}, err
	}
	at := eventCursor{next, !isComplete}
	return at, s.sendEvent(w, at, snapshot.Kind.String(), data)
}

// isLogComplete reports whether the event log has caught up with a node that knows its cluster. It
// stays true, because later changes have events.
func (s *Server) isLogComplete() bool {
	if !s.hasCompleteLog.Load() && s.node.KnowsCluster() == nil && s.events.hasAll(s.node.Members()) {
		s.hasCompleteLog.Store(true)
	}
	return s.hasCompleteLog.Load()
}

// sendEvent writes one event. Its id encodes the cursor, so that a client can resume there.
func (s *Server) sendEvent(w io.Writer, at eventCursor, kind string, data []byte) error {
	id := s.events.id(at.next)
	if at.isIncomplete {
		id += incompleteSuffix
	}
	_, err := fmt.Fprintf(w, "id: %s\nevent: %s\ndata: %s\n\n", id, kind, data)
	return err
}
