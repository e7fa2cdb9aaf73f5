package server

import (
	"context"
	"iter"
	"net/http"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/escape"
)

// IsWatch reports whether a request asks for a stream. If that parameter is malformed, it refuses
// the request instead.
func IsWatch(w http.ResponseWriter, r *http.Request) (isWatch, isValid bool) {
	isWatch, err := isOn(r.URL.Query(), "watch")
	if err != nil {
		refuseInvalid(w, err)
	}
	return isWatch, err == nil
}

// ServeLines answers with a stream that has one line of JSON for each value of a sequence.
func ServeLines[T any](s *Server, w http.ResponseWriter, r *http.Request, watch func(context.Context) iter.Seq[T]) {
	s.serveStream(w, r, "application/jsonl", func(out stream) {
		sendEach(r.Context(), out, watch, func(value T) error {
			line, err := escape.Marshal(value)
			if err != nil {
				return err
			}
			return out.sendLine(line)
		})
	})
}

// sendEach calls send with each value of a sequence, until the sequence ends or a write fails. In
// between it sends empty lines, which show that the stream is alive.
func sendEach[T any](ctx context.Context, out stream, watch func(context.Context) iter.Seq[T], send func(T) error) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	values := make(chan T)
	running.Go(func() {
		defer close(values)
		for value := range watch(ctx) {
			select {
			case values <- value:
			case <-ctx.Done():
			}
		}
	})
	keep := time.NewTicker(keepAlive)
	defer keep.Stop()
	for err := error(nil); err == nil; {
		select {
		case value, isOpen := <-values:
			if !isOpen {
				return
			}
			err = send(value)
		case <-keep.C:
			err = out.sendLine(nil)
		}
	}
}
