package logqueue

import (
	"context"
	"log/slog"
	"maps"
	"time"
)

// Wrap returns a logger that passes records to the handler of log through a queue. If log has a queue
// already, it is returned unchanged.
func Wrap(log *slog.Logger) (*slog.Logger, *Queue) {
	if h, ok := log.Handler().(*handler); ok {
		return log, h.queue
	}
	to := log.Handler()
	q := &Queue{tell: func(dropped uint64) error {
		r := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped: the reader of the log was too slow", 0)
		r.Add("dropped", dropped)
		return handle(to, r)
	}}
	return slog.New(newHandler(q, to)), q
}

// LevelChanged makes a logger of [Wrap] ask again at once which levels are enabled.
func LevelChanged(log *slog.Logger) {
	if h, ok := log.Handler().(*handler); ok {
		h.queue.mu.Lock()
		defer h.queue.mu.Unlock()
		maps.DeleteFunc(h.levels, func(_ slog.Level, a answer) bool { return !a.enabled })
	}
}

// A handler queues records for another handler. Only WithAttrs and WithGroup wait for that one.
type handler struct {
	queue  *Queue
	to     slog.Handler
	levels map[slog.Level]answer // guarded by the mutex of the queue
}

// An answer is whether the other handler has a level enabled.
type answer struct {
	enabled bool
	asked   time.Time
	waiting bool // for the next answer
}

// askAgain is how long an answer is used.
const askAgain = time.Second

func newHandler(q *Queue, to slog.Handler) *handler {
	return &handler{queue: q, to: to, levels: make(map[slog.Level]answer)}
}

// Enabled implements [slog.Handler]. It uses the latest answer of the other handler. Without one, the
// level is enabled.
func (h *handler) Enabled(_ context.Context, level slog.Level) bool {
	h.queue.mu.Lock()
	defer h.queue.mu.Unlock()
	last, known := h.levels[level]
	if now := time.Now(); !known || !last.waiting && now.Sub(last.asked) > askAgain {
		last = answer{enabled: last.enabled || !known, asked: now, waiting: true}
		h.levels[level] = last
		h.queue.add(line{write: func() error { h.ask(level); return nil }})
	}
	return last.enabled
}

// handle logs a record if its level is enabled.
func handle(to slog.Handler, r slog.Record) error {
	if !to.Enabled(context.Background(), r.Level) {
		return nil
	}
	return to.Handle(context.Background(), r)
}

// ask asks the other handler whether a level is enabled.
func (h *handler) ask(level slog.Level) {
	enabled := h.to.Enabled(context.Background(), level)
	h.queue.mu.Lock()
	defer h.queue.mu.Unlock()
	h.levels[level] = answer{enabled: enabled, asked: time.Now()}
}

// Handle implements [slog.Handler].
func (h *handler) Handle(_ context.Context, r slog.Record) error {
	r = r.Clone()
	h.queue.Add(size(r), func() error { return handle(h.to, r) })
	return nil
}

// WithAttrs implements [slog.Handler].
func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return newHandler(h.queue, h.to.WithAttrs(attrs))
}

// WithGroup implements [slog.Handler].
func (h *handler) WithGroup(name string) slog.Handler {
	return newHandler(h.queue, h.to.WithGroup(name))
}

// size estimates the memory of a record.
func size(r slog.Record) int {
	total := 256 + len(r.Message)
	r.Attrs(func(a slog.Attr) bool {
		total += 64 + len(a.Key)
		if a.Value.Kind() == slog.KindString {
			total += len(a.Value.String())
		}
		return true
	})
	return total
}
