package agent

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/escape"
)

// Limits of a hook.
const (
	hookChanges = 1 << 14 // waiting events about members that come or go
	hookDetails = 256     // other waiting events
	hookBytes   = 16 << 20
	hookTime    = 30 * time.Second
	hookOutput  = 1 << 10         // bytes of the output that are logged
	hookEndTime = 2 * time.Second // for the waiting events when the agent ends
	hookLogRest = time.Minute     // between two log lines about dropped events
)

// A hook runs the command of --on-event for one event at a time. Events about members that come or go
// are first. If the command is too slow, the oldest events are dropped.
type hook struct {
	command string
	env     func() []string
	log     *slog.Logger
	limit   time.Duration

	mu      sync.Mutex
	waiting server.Queues
	closed  bool
	failed  uint64
	slow    time.Time // first of the recently dropped events
	lost    time.Time // latest dropped event
	said    time.Time // latest log line about them
	wake    chan struct{}
	done    chan struct{} // closed when run has returned
}

func newHook(command string, log *slog.Logger, env func() []string) *hook {
	return &hook{command: command, env: env, log: log, limit: hookTime, wake: make(chan struct{}, 1), done: make(chan struct{}),
		waiting: server.NewQueues(hookChanges, hookDetails, hookBytes)}
}

// push queues an event. It does not block.
func (h *hook) push(e server.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return
	}
	dropped := h.waiting.Dropped()
	if h.waiting.Add(e); h.waiting.Dropped() > dropped {
		h.drops(time.Now())
	}
	h.nudge()
}

// drops records that an event was dropped. The mutex is held.
func (h *hook) drops(now time.Time) {
	if now.Sub(h.lost) > lossMemory {
		h.slow = now
	}
	h.lost = now
	if now.Sub(h.said) >= hookLogRest {
		h.said = now
		h.log.Warn("event command too slow: events dropped", "command", h.command, "dropped", h.waiting.Dropped())
	}
}

// problem returns a problem if events were dropped lately.
func (h *hook) problem(now time.Time) (p client.Problem, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lost.IsZero() || now.Sub(h.lost) > lossMemory {
		return p, false
	}
	text := fmt.Sprintf("the command of --on-event is too slow: %d events were dropped since the start: %s", h.waiting.Dropped(), h.command)
	return client.Problem{Kind: string(selkie.ProblemLost), Since: h.slow, Text: text}, true
}

func (h *hook) nudge() {
	select {
	case h.wake <- struct{}{}:
	default: // run has not seen the previous one yet
	}
}

// run handles events until the hook is closed and none waits, or ctx ends.
func (h *hook) run(ctx context.Context) {
	defer close(h.done)
	for {
		h.mu.Lock()
		e, some := h.waiting.Take()
		closed := h.closed
		h.mu.Unlock()
		switch {
		case ctx.Err() != nil || !some && closed:
			return
		case some:
			h.serve(ctx, e)
			continue
		}
		select {
		case <-h.wake:
		case <-ctx.Done():
		}
	}
}

// close makes run return after the waiting events.
func (h *hook) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	h.nudge()
}

// counts returns the numbers of dropped events and of failed commands.
func (h *hook) counts() (dropped, failed uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.waiting.Dropped(), h.failed
}

// serve runs the command for one event.
func (h *hook) serve(ctx context.Context, e server.Event) {
	ctx, cancel := context.WithTimeoutCause(ctx, h.limit, fmt.Errorf("it took more than %v", h.limit))
	defer cancel()
	said := &tail{limit: hookOutput}
	c := shell(ctx, h.command)
	c.Stdin = bytes.NewReader(append(bytes.Clone(e.Data), '\n'))
	c.Stdout, c.Stderr = said, said
	c.Env = append(os.Environ(), "SELKIE_EVENT="+e.Kind, "SELKIE_MEMBER="+e.Addr, "SELKIE_NAME="+escape.Quote(e.Name))
	c.Env = append(c.Env, h.env()...)
	err := c.run(ctx)
	if err == nil {
		return
	}
	h.mu.Lock()
	h.failed++
	h.mu.Unlock()
	h.log.Warn("event command failed", "command", h.command, "event", e.Kind, "member", e.Addr, "error", err, "said", said.String())
}

// A tail keeps the last bytes that are written to it.
type tail struct {
	limit int
	text  []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.text = append(t.text, b...)
	if over := len(t.text) - t.limit; over > 0 {
		t.text = append(t.text[:0], t.text[over:]...)
	}
	return len(b), nil
}

func (t *tail) String() string { return strings.ToValidUTF8(strings.TrimSpace(string(t.text)), "?") }

// lossMemory is how long dropped events count as a problem.
const lossMemory = 10 * time.Minute

// hookProblems returns the current problems of hooks.
func hookProblems(hooks []*hook) (all []client.Problem) {
	for _, h := range hooks {
		if p, ok := h.problem(time.Now()); ok {
			all = append(all, p)
		}
	}
	return all
}
