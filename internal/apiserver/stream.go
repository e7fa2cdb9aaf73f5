package apiserver

import (
	"errors"
	"fmt"
	"net/http"
	"time"
)

// writeTime is the longest time that a client of a stream may take to read what was written at once.
const writeTime = time.Minute

// A stream writes an answer that may last long. It replaces the WriteTimeout of the HTTP server, which
// would end that answer or be missing, with a limit for each write.
type stream struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

func newStream(w http.ResponseWriter, contentType string) stream {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Cache-Control", "no-store")
	s := stream{w, http.NewResponseController(w)}
	s.limit(time.Time{})
	return s
}

func (s stream) limit(end time.Time) {
	_ = s.control.SetWriteDeadline(end) // not every writer has a deadline
}

// Write implements [io.Writer].
func (s stream) Write(b []byte) (int, error) {
	s.limit(time.Now().Add(writeTime))
	return s.w.Write(b)
}

// flush sends what was written. The error wraps [http.ErrNotSupported] if the writer cannot do that.
func (s stream) flush() error {
	s.limit(time.Now().Add(writeTime))
	defer s.limit(time.Time{})
	return s.control.Flush()
}

// end limits the time for the last bytes, which the HTTP server writes.
func (s stream) end() { s.limit(time.Now().Add(writeTime)) }

// serveStream runs write for an answer without an end, unless there are too many.
func (s *Server) serveStream(w http.ResponseWriter, contentType string, write func(stream)) {
	defer s.streams.Add(-1)
	if most := s.cfg.MaxRequests / 2; s.streams.Add(1) > int64(most) {
		Refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("the agent serves no more than %d event streams", most))
		return
	}
	out := newStream(w, contentType)
	defer out.end()
	switch err := out.flush(); {
	case err == nil:
		write(out)
	case errors.Is(err, http.ErrNotSupported):
		Refuse(w, http.StatusNotImplemented, "the program cannot serve streams: its middleware hides http.Flusher")
	}
}
