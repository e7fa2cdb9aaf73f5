package agent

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

// Limits of a logTap.
const (
	maxLogReaders = 16
	MaxLogPending = 1 << 20 // This limits the bytes buffered for each reader.
)

// A logTap copies the log to clients, as lines of JSON. It never waits for one.
type logTap struct {
	log *slog.Logger

	mu      sync.Mutex
	readers map[*logReader]struct{}
}

// A logReader is a client of a logTap. The mutex of the tap guards it.
type logReader struct {
	level   slog.Level
	pending []byte
	dropped int // lines after pending
	wake    chan struct{}
}

// wrap returns a logger that writes to log and to the tap, through a queue.
func (t *logTap) wrap(log *slog.Logger) (_ *slog.Logger, lines *logqueue.Queue) {
	t.readers = make(map[*logReader]struct{})
	t.log, lines = logqueue.Wrap(t.beside(log))
	return t.log, lines
}

// beside returns a logger that writes to log and to the tap.
func (t *logTap) beside(log *slog.Logger) *slog.Logger {
	copies := slog.NewJSONHandler(escape.JSON(t), &slog.HandlerOptions{Level: t})
	return slog.New(slog.NewMultiHandler(copies, log.Handler()))
}

// Level returns the lowest level of any reader.
func (t *logTap) Level() slog.Level {
	t.mu.Lock()
	defer t.mu.Unlock()
	level := slog.Level(math.MaxInt)
	for r := range t.readers {
		level = min(level, r.level)
	}
	return level
}

// Write takes one line.
func (t *logTap) Write(line []byte) (int, error) {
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
	if r.dropped > 0 || len(r.pending)+len(line) > MaxLogPending {
		r.dropped++
	} else {
		r.pending = append(r.pending, line...)
	}
	chans.Signal(r.wake)
}

// subscribe returns a new reader, or nil if there are too many.
func (t *logTap) subscribe(level slog.Level) *logReader {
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

func (t *logTap) unsubscribe(r *logReader) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.readers, r)
}

// take returns the pending lines of a reader. A last line counts those that were dropped.
func (t *logTap) take(r *logReader) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	lines := bytes.NewBuffer(r.pending)
	if r.dropped > 0 {
		slog.New(slog.NewJSONHandler(lines, nil)).Warn("log lines were dropped: this client was too slow", "dropped", r.dropped)
	}
	r.pending, r.dropped = nil, 0
	return lines.Bytes()
}

// getLog streams the log from now on.
func (g *agent) getLog(w http.ResponseWriter, r *http.Request) {
	var level slog.Level
	if level.UnmarshalText([]byte(cmp.Or(r.URL.Query().Get("level"), "info"))) != nil {
		server.Refuse(w, http.StatusBadRequest, "level must be debug, info, warn or error")
		return
	}
	reader := g.tap.subscribe(level)
	if reader == nil {
		server.Refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("the agent serves its log to no more than %d clients", maxLogReaders))
		return
	}
	defer g.tap.unsubscribe(reader)
	g.tap.log.Debug("a client reads the log")
	server.SetStreamHeaders(w, "application/jsonl")
	for control := http.NewResponseController(w); control.Flush() == nil; {
		select {
		case <-reader.wake:
			_, _ = w.Write(g.tap.take(reader)) // Flush reports the error.
		case <-g.events.Ended():
			_, _ = w.Write(g.tap.take(reader)) // The client may be gone.
			return
		case <-r.Context().Done():
			return
		}
	}
}
