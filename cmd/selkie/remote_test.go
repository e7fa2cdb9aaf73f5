package main

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
)

// silent returns a client of an agent that accepts connections and never answers, like
// a stopped process.
func silent(t *testing.T) *remote {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return newRemote(socket.Endpoint{Network: "tcp", Addr: l.Addr().String()}.String())
}

func TestAgentThatDoesNotAnswerIsUnreachable(t *testing.T) {
	ctx, cancel := withTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err := (&app{remote: silent(t)}).members(ctx)
	coded, ok := errors.AsType[*exit.Error](err)
	if !ok || coded.Code != exit.Unreachable || !strings.Contains(err.Error(), "does not answer") {
		t.Errorf("got %v", err)
	}
}
