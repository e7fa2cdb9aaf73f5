package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/lmittmann/tint"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/escape"
)

// harmless reports whether a terminal prints a text, and does nothing else.
func harmless(s string) bool {
	return utf8.ValidString(s) && strings.IndexFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) < 0
}

func TestJSONIsLegibleAndMeansTheSame(t *testing.T) {
	const hostile = "\u009b2J \u202e \u2028 \x7f \U000e0041 \x1b <a> björn 🦊"
	var out bytes.Buffer
	if err := printJSON(&out, map[string]string{hostile: hostile}); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		if !harmless(strings.TrimSuffix(line, "\n")) {
			t.Errorf("not legible: %q", line)
		}
	}
	var back map[string]string
	if err := json.Unmarshal(out.Bytes(), &back); err != nil || back[hostile] != hostile {
		t.Errorf("%s became %v: %v", out.String(), back, err)
	}
}

func TestLogForPeopleIsLegible(t *testing.T) {
	var out bytes.Buffer
	for _, plain := range []bool{false, true} {
		log := slog.New(tint.NewTextHandler(&out, &tint.Options{NoColor: plain, ReplaceAttr: escape.Attr, TimeFormat: "15:04"}))
		log.Warn("a\nb\x1b[2J", "name", "c\x1b[2Jd", "error", errors.New("e\n\x1b[2J"), "bytes", []byte("\x1b[2J"), "list", []string{"\x1b[2J"})
	}
	if text := out.String(); strings.Contains(text, "\x1b[2J") || strings.Count(text, "\n") != 2 {
		t.Errorf("got %q", text)
	}
}

// bad is a text with all kinds of dangerous characters.
const bad = "x\x1b[2J\r\n10.6.6.6:1  alive\t\u202e\u009b$(reboot)"

// hostileAgent returns the socket of an agent with such texts in all answers.
func hostileAgent(t *testing.T) socket.Endpoint {
	t.Helper()
	at := socket.Endpoint{Network: "unix", Addr: filepath.Join(clitest.SocketDir(t), "s")}
	l, err := net.Listen(at.Network, at.Addr)
	if err != nil {
		t.Fatal(err)
	}
	member := map[string]any{"name": bad, "addr": "10.0.0.1:1", "tags": map[string]string{bad: bad}, "cause": map[string]string{"text": bad}}
	named := map[string]any{"name": "web", "addr": "10.0.0.2:1", "state": "alive", "tags": map[string]string{
		bad: bad, "selkie.drained": bad, "selkie.service.web": "10.0.0.2:80 " + bad,
	}}
	with := func(more map[string]any) map[string]any {
		maps.Copy(more, member)
		return more
	}
	refs := []client.MemberRef{{Name: bad, Addr: bad}}
	text := bad
	answers := map[string]any{
		"/api/v1/members":  []any{member, named},
		"/api/v1/self":     with(map[string]any{"wire": bad, "cluster": bad, "profile": bad, "version": bad, "uptime": bad}),
		"/api/v1/stats":    client.Stats{Drops: map[string]uint64{bad: 1}},
		"/api/v1/tags":     map[string]string{bad: bad},
		"/api/v1/keys":     client.Keys{File: bad, Keys: []client.Key{{ID: bad, Missing: refs, Using: refs}}},
		"/api/v1/ping":     api.Pong{RTT: bad, RTTSeconds: 1},
		"/api/v1/send":     struct{}{},
		"/api/v1/query":    client.Response{MemberRef: client.MemberRef{Name: bad, Addr: bad}, PayloadText: &text, Payload: []byte(bad)},
		"/api/v1/leave":    member,
		"/api/v1/services": []client.Service{{Name: bad, Member: bad, Reason: bad}},
		"/api/v1/drain":    named,
		"/api/v1/resume":   member,
		"/api/v1/join":     []any{member},
		"/-/reload":        client.Reloaded{Changed: []string{bad}, Restart: []string{bad}, Warnings: []string{bad}},
	}
	answers["/api/v1/access"] = access.Report{Findings: []access.Finding{{Check: access.CheckKeys, Level: access.Level(bad), Text: bad, Remedy: bad}}}
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if v, ok := answers[r.URL.Path]; ok {
			_ = json.NewEncoder(w).Encode(v)
			return
		}
		w.WriteHeader(http.StatusConflict)
		_ = json.NewEncoder(w).Encode(api.Failure{Error: bad})
	})
	mux.HandleFunc("/api/v1/events", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for _, e := range []map[string]any{
			{"kind": "snapshot", "members": []any{member}},
			{"kind": bad, "self": true},
			{"kind": "down", "state": "down"},
			{"kind": "updated"},
			{"kind": api.KindMessage, "key": bad, "payload_text": bad},
		} {
			data, _ := json.Marshal(with(e))
			_, _ = w.Write([]byte("data: " + string(data) + "\n\n"))
		}
	})
	s := &http.Server{Handler: mux}
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { s.Close() })
	return at
}

func TestNoCommandPassesOnWhatActsOnATerminal(t *testing.T) {
	at := hostileAgent(t).String()
	for command, lines := range map[string]int{ // on standard output
		"members":            4,
		"members -o wide":    4,
		"members -o jsonl":   2,
		"members -o json":    0,
		"info":               18,
		"info -o json":       0,
		"tags":               1,
		"tags set a=b":       1,
		"keys list":          5,
		"keys list -o wide":  5,
		"access":             2,
		"keys use 00000000":  0,
		"watch --all":        5,
		"ping web --count 1": 1,
		"send web hello":     0,
		"query web hello":    1,
		"broadcast hello":    0,
		"join a:1":           0,
		"services --all":     2,
		"drain":              0,
		"resume":             0,
		"leave":              0,
		"reload":             0,
		"__complete ping ":   0,
	} {
		t.Run(command, func(t *testing.T) {
			var out, said bytes.Buffer
			a := &app{in: strings.NewReader(""), out: &out, err: &said}
			args := append(strings.Split(command, " "), "--admin", at)
			if strings.HasPrefix(command, "__complete") {
				t.Setenv("SELKIE_ADMIN", at)
				args = strings.Split(command, " ")
			}
			a.run(args)
			if out.Len()+said.Len() == 0 {
				t.Error("it said nothing")
			}
			for line := range strings.Lines(out.String() + said.String()) {
				if !harmless(strings.TrimSuffix(line, "\n")) {
					t.Errorf("it printed %q", line)
				}
			}
			if got := strings.Count(out.String(), "\n"); lines > 0 && got != lines {
				t.Errorf("%d lines, want %d:\n%s", got, lines, out.String())
			}
		})
	}
}

func TestNamesThatAShellWouldRunAreNotOffered(t *testing.T) {
	t.Setenv("SELKIE_ADMIN", hostileAgent(t).String())
	var out bytes.Buffer
	(&app{in: strings.NewReader(""), out: &out, err: &out}).run([]string{"__complete", "ping", ""})
	if text := out.String(); !strings.Contains(text, "web\n") || strings.Contains(text, "$(") {
		t.Errorf("offered:\n%s", text)
	}
}

func TestTablesAlignWideCharacters(t *testing.T) {
	var out strings.Builder
	if err := printTable(&out, [][]string{{"東京", "a"}, {"paris", "b"}}); err != nil || out.String() != "東京   a\nparis  b\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
