package server

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// A heartbeat checks whether the loop of a node answers. Concurrent requests share one check.
type heartbeat struct {
	mu   sync.Mutex
	next chan struct{} // closed when the loop has answered; nil without a running check
}

// of returns a channel that is closed when the loop of node has answered.
func (h *heartbeat) of(node *selkie.Node) <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.next == nil {
		next := make(chan struct{})
		h.next = next
		go func() {
			node.Stats()
			h.mu.Lock()
			defer h.mu.Unlock()
			h.next = nil
			close(next)
		}()
	}
	return h.next
}

// liveTime is the longest time for the answer of the loop.
const liveTime = 2 * time.Second

// getLive reports whether the loop of the node answers.
func (s *Server) getLive(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	if s.refuseIfClosed(w) {
		return
	}
	select {
	case <-s.beat.of(s.node):
		fmt.Fprintln(w, "ok")
	case <-time.After(liveTime):
		http.Error(w, fmt.Sprintf("the protocol did not answer within %v", liveTime), http.StatusServiceUnavailable)
	case <-r.Context().Done():
	}
}

// getReady reports whether the node is ready, and the kinds of its problems. The reasons contain seeds
// and commands, so they need the token.
func (s *Server) getReady(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	text, status := "ready\n", http.StatusOK
	if err := s.node.Ready(); err != nil {
		text, status = "not ready\n", http.StatusServiceUnavailable
		if s.guard.mayRead(r) {
			text = strings.TrimPrefix(err.Error(), "selkie: ") + "\n"
		}
	}
	for _, p := range s.problems() {
		text += "problem: " + p.Kind + "\n"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // the client may be gone
}
