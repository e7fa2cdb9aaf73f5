package server

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/selkie-go/selkie/internal/escape"
)

// keepAlive is how often a stream without events sends a comment.
const keepAlive = 30 * time.Second

// getEvents streams events to a client, beginning after the one in Last-Event-ID. If some of them are no
// longer available, a snapshot follows the available ones.
func (s *Server) getEvents(w http.ResponseWriter, r *http.Request) {
	s.serveStream(w, "text/event-stream", func(out stream) { s.sendEvents(out, r) })
}

func (s *Server) sendEvents(w stream, r *http.Request) {
	next, known := s.events.resume(r.Header.Get("Last-Event-ID"))
	for {
		isLast := s.events.hasEnded() // before, or the last events could come between the two
		events, more, complete := s.events.after(next)
		if !known {
			events, complete = nil, false
		}
		for _, e := range events {
			if complete {
				next = e.number + 1
			} // otherwise a client that reconnects needs the snapshot, too
			if s.sendEvent(w, next, e.Kind, e.Data) != nil {
				return
			}
		}
		if !complete {
			snapshot, number := s.events.snapshot(s.node)
			data, err := escape.Marshal(snapshot)
			if err != nil || s.sendEvent(w, number, snapshot.Kind.String(), data) != nil {
				return
			}
			next, known = number, true
			continue
		}
		if w.flush() != nil || isLast {
			return
		}
		select {
		case <-more:
		case <-time.After(keepAlive):
			if _, err := io.WriteString(w, ": still here\n\n"); err != nil {
				return
			}
		case <-s.events.ended:
		case <-r.Context().Done():
			return
		}
	}
}

// sendEvent writes one event. Its id makes a client continue with the event number.
func (s *Server) sendEvent(w io.Writer, number uint64, kind string, data []byte) error {
	_, err := fmt.Fprintf(w, "id: %s\nevent: %s\ndata: %s\n\n", s.events.id(number), kind, data)
	return err
}
