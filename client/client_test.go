package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
)

func mustNew(t *testing.T, endpoint string) *Client {
	t.Helper()
	c, err := New(endpoint, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// answering returns a client of a server that always gives the same answer.
func answering(t *testing.T, status int, body string) *Client {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(s.Close)
	return mustNew(t, s.URL)
}

func TestInvalidEndpointsAreRefused(t *testing.T) {
	for _, endpoint := range []string{"", "7946", "host:7946", "unix://", "ftp://host", "http://", "http://host/a?b", "http://host/#token=a"} {
		if _, err := New(endpoint, Options{}); err == nil {
			t.Errorf("%q was accepted", endpoint)
		}
	}
}

func TestRefusalHasItsStatusAndReason(t *testing.T) {
	for body, want := range map[string]string{`{"error":"selkie: no\u001b[2J"}`: "no\x1b[2J", "<html>": ""} {
		_, err := answering(t, http.StatusConflict, body).Members(t.Context())
		refused, ok := errors.AsType[*Error](err)
		if !ok || *refused != (Error{http.StatusConflict, want}) || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("%s: got %#v", body, err)
		}
	}
}

func TestStreamThatBreaksOffIsAnError(t *testing.T) {
	var last error
	for _, err := range answering(t, http.StatusOK, "{\"key\":\"a\"}\n{\"key\"").WatchMap(t.Context(), "m") {
		last = err
	}
	if !errors.Is(last, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", last)
	}
}

func TestKeyIsNotSentOverTCP(t *testing.T) {
	if _, err := answering(t, http.StatusOK, "{}").AddKey(t.Context(), selkie.NewKey()); err == nil {
		t.Error("it was sent")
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
	agent := mustNew(t, hostile.URL)
	agent.maxAnswer = 1 << 20
	if _, err := agent.Members(t.Context()); err == nil {
		t.Error("an answer without an end was accepted")
	}
	for _, err := range agent.Events(t.Context()) {
		if err == nil {
			t.Error("an event without an end was accepted")
		}
	}
}

func TestInvalidLineOfAStreamIsAnError(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "<html>") }))
	defer other.Close()
	var last error
	for _, err := range mustNew(t, other.URL).Query(t.Context(), "", nil, time.Second) {
		last = err
	}
	if last == nil {
		t.Error("the line was skipped")
	}
}

func TestSuccessOfSomethingElseIsAnError(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "the program's own page") })
	mux.Handle("/moved/", http.RedirectHandler("/entries", http.StatusMovedPermanently))
	mux.HandleFunc("/entries", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Type", "application/json") })
	s := httptest.NewServer(mux)
	defer s.Close()
	for prefix, want := range map[string]string{"": "another path", "/moved": "redirected"} {
		if err := mustNew(t, s.URL+prefix).Write(t.Context(), "m", Entry{Key: "k"}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("a write below %q: %v", prefix, err)
		}
	}
	var failed error
	for _, failed = range mustNew(t, s.URL).Events(t.Context()) {
	}
	if failed == nil {
		t.Error("the events of a page end without an error")
	}
}

func TestKeysThatJSONWouldChangeAreRefused(t *testing.T) {
	c, bad := answering(t, http.StatusOK, `{"synced":true}`), Entry{Key: "\xff"}
	_, tags := c.ChangeTags(t.Context(), map[string]string{"k": bad.Key}, nil)
	for _, err := range []error{c.Write(t.Context(), "m", bad), c.WriteSync(t.Context(), "m", bad, 0), tags} {
		if !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("got %v", err)
		}
	}
}

func TestEventKeepsItsMemberInJSON(t *testing.T) {
	var e Event
	err := json.Unmarshal([]byte(`{"kind":"up","addr":"10.0.0.1:1","generation":1,"state":"alive"}`), &e)
	for range 2 {
		var again Event
		text, failed := json.Marshal(e)
		if err := errors.Join(err, failed, json.Unmarshal(text, &again)); err != nil || again.Member.ID != e.Member.ID || again.Kind != "up" {
			t.Errorf("%s: %v", text, err)
		}
		e.Raw = nil
	}
}
