package faults

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

// A history has the calls and faults of a run, and its first violation. It is safe for concurrent
// use.
type history struct {
	began time.Time

	mu        sync.Mutex
	lines     []line
	violation *line
}

type line struct {
	at      time.Duration
	subject string // such as a key; empty if the line concerns everything
	text    string
}

func (l line) String() string {
	return fmt.Sprintf("%v %s", l.at, strings.TrimSpace(l.subject+" "+l.text))
}

func (h *history) note(subject, format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.violation == nil {
		h.lines = append(h.lines, line{time.Since(h.began), subject, fmt.Sprintf(format, args...)})
	}
}

// A violation is a broken promise.
type violation struct{ subject, text string }

func violated(subject, format string, args ...any) *violation {
	return &violation{subject, fmt.Sprintf(format, args...)}
}

// require fails the run unless v is nil.
func (h *history) require(v *violation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if v != nil && h.violation == nil {
		h.violation = &line{time.Since(h.began), v.subject, v.text}
	}
}

func (h *history) fail(subject, format string, args ...any) {
	h.require(violated(subject, format, args...))
}

func (h *history) hasFailed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.violation != nil
}

// report prints the violation, with the cluster's settings and the last lines that concern it.
func (h *history) report(t *testing.T, seed uint64, isVerbose bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var shown []string
	for _, l := range h.lines {
		if isVerbose || h.violation != nil && (l.subject == "" || l.subject == h.violation.subject) {
			shown = append(shown, l.String())
		}
	}
	const short = 40
	if !isVerbose && len(shown) > short {
		shown = append([]string{shown[0], "..."}, shown[len(shown)-short:]...)
	}
	if h.violation != nil {
		t.Errorf("-seed %d: %v", seed, h.violation)
		shown = append(shown, fmt.Sprint("broken: ", h.violation))
	}
	if len(shown) > 0 {
		t.Log(strings.Join(shown, "\n"))
	}
}
