package logtap

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"sync"

	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/logqueue"
)

const maxLogReaders = 16

// MaxPending limits the bytes buffered for each reader.
const MaxPending = 1 << 20

// A Tap copies the log to clients, as lines of JSON. It never waits for one.
type Tap struct {
	log *slog.Logger

	mu      sync.Mutex
	readers map[*logReader]struct{}
}

// A logReader is a client of a Tap. The mutex of the tap guards it.
type logReader struct {
	level   slog.Level
	pending []byte
	dropped int // lines after pending
	wake    chan struct{}
}

// Wrap returns a logger that writes to log and to the tap, through a queue.
func (t *Tap) Wrap(log *slog.Logger) (_ *slog.Logger, lines *logqueue.Queue) {
	t.readers = make(map[*logReader]struct{})
	t.log, lines = logqueue.Wrap(t.Beside(log))
	return t.log, lines
}

// Beside returns a logger that writes to log and to the tap.
func (t *Tap) Beside(log *slog.Logger) *slog.Logger {
	copies := slog.NewJSONHandler(escape.JSON(t), &slog.HandlerOptions{Level: t})
	return slog.New(slog.NewMultiHandler(copies, log.Handler()))
}

// Level returns the lowest level of any reader.
func (t *Tap) Level() slog.Level {
	t.mu.Lock()
	defer t.mu.Unlock()
	level := slog.Level(math.MaxInt)
	for r := range t.readers {
		level = min(level, r.level)
	}
	return level
}

// Write takes one line.
func (t *Tap) Write(line []byte) (int, error) {
	var record struct{ Level slog.Level }
	if err := json.Unmarshal(line, &record); err != nil {
		return 0, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for r := range t.readers {
		if record.Level >= r.level {
			r.push(line)
		}
	}
	return len(line), nil
}

func (r *logReader) push(line []byte) {
	if r.dropped > 0 || len(r.pending)+len(line) > MaxPending {
		r.dropped++
	} else {
		r.pending = append(r.pending, line...)
	}
	chans.Signal(r.wake)
}

// subscribe returns a new reader, or nil if there are too many.
func (t *Tap) subscribe(level slog.Level) *logReader {
	defer logqueue.LevelChanged(t.log)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.readers) == maxLogReaders {
		return nil
	}
	r := &logReader{level: level, wake: make(chan struct{}, 1)}
	t.readers[r] = struct{}{}
	return r
}

func (t *Tap) unsubscribe(r *logReader) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.readers, r)
}

// take returns the pending lines of a reader. A last line counts those that were dropped.
func (t *Tap) take(r *logReader) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	lines := bytes.NewBuffer(r.pending)
	if r.dropped > 0 {
		slog.New(slog.NewJSONHandler(lines, nil)).Warn("log lines were dropped: this client was too slow", "dropped", r.dropped)
	}
	r.pending, r.dropped = nil, 0
	return lines.Bytes()
}

// Handler streams the log from the time of a request until ended is closed.
func (t *Tap) Handler(ended <-chan struct{}) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { t.serve(w, r, ended) }
}

func (t *Tap) serve(w http.ResponseWriter, r *http.Request, ended <-chan struct{}) {
	var level slog.Level
	if level.UnmarshalText([]byte(cmp.Or(r.URL.Query().Get("level"), "info"))) != nil {
		server.Refuse(w, http.StatusBadRequest, "level must be debug, info, warn or error")
		return
	}
	reader := t.subscribe(level)
	if reader == nil {
		server.Refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("the agent serves its log to no more than %d clients", maxLogReaders))
		return
	}
	defer t.unsubscribe(reader)
	t.log.Debug("a client reads the log")
	server.SetStreamHeaders(w, "application/jsonl")
	if r.Method == http.MethodHead {
		return
	}
	for control := http.NewResponseController(w); control.Flush() == nil; {
		select {
		case <-reader.wake:
			_, _ = w.Write(t.take(reader)) // Flush reports the error.
		case <-ended:
			_, _ = w.Write(t.take(reader)) // The client may be gone.
			return
		case <-r.Context().Done():
			return
		}
	}
}
