package main

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// silent returns a client of an agent that accepts connections and never answers, like
// a stopped process.
func silent(t *testing.T) *client {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return newClient(endpoint{"tcp", l.Addr().String()})
}

func TestAgentThatDoesNotAnswerIsUnreachable(t *testing.T) {
	ctx, cancel := withTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	err := silent(t).call(ctx, http.MethodGet, "/api/v1/self", nil, nil)
	exit, ok := errors.AsType[*exitError](err)
	if !ok || exit.code != exitUnreachable || !strings.Contains(err.Error(), "does not answer") {
		t.Errorf("got %v", err)
	}
}

// TestEndlessAnswersAreCutOff: a process in the place of an agent cannot fill our memory.
func TestEndlessAnswersAreCutOff(t *testing.T) {
	hostile := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, err := w.Write([]byte(`data: ["`))
		for err == nil {
			_, err = w.Write(make([]byte, 1<<16))
		}
	}))
	defer hostile.Close()
	agent := newClient(endpoint{"tcp", hostile.Listener.Addr().String()})
	agent.maxAnswer = 1 << 20
	if _, err := (&app{client: agent}).members(t.Context()); err == nil {
		t.Error("an answer without an end was accepted")
	}
	for _, err := range agent.events(t.Context()) {
		if err == nil {
			t.Error("an event without an end was accepted")
		}
	}
}

func TestInvalidLineOfAStreamIsAnError(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "<html>") }))
	defer other.Close()
	var last error
	for _, err := range newClient(endpoint{"tcp", other.Listener.Addr().String()}).query(t.Context(), queryRequest{}) {
		last = err
	}
	if last == nil {
		t.Error("the line was skipped")
	}
}
