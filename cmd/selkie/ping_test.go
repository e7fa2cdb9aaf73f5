package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// The clock of Windows is too coarse to measure a short round trip.
func TestRoundTripOfZeroCountsAsAnAnswer(t *testing.T) {
	answers := map[string]string{
		"/api/v1/members": `[{"name":"web","addr":"10.0.0.2:1","state":"alive"}]`,
		"/api/v1/ping":    `{"rtt":"0s","rtt_seconds":0}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, answers[r.URL.Path])
	}))
	defer server.Close()
	code, out, said := command(nil, "ping", "web", "--count", "1", "--admin", server.URL)
	if code != exit.Done || !strings.Contains(said, "1 of 1 answered") {
		t.Errorf("exit code %d: %s%s", code, out, said)
	}
}
