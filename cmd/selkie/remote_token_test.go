package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A tokenAgent accepts one token, and records the tokens and bodies of all requests.
type tokenAgent struct {
	t         *testing.T
	app       *app
	out, said strings.Builder

	mu       sync.Mutex
	accepted string
	requests []string
}

// newTokenAgent returns an agent and a command that both have the token "first". The handlers
// answer the accepted requests in turn, and the last one answers the rest.
func newTokenAgent(t *testing.T, handlers ...func(*tokenAgent, http.ResponseWriter)) *tokenAgent {
	t.Helper()
	g := &tokenAgent{t: t, accepted: "first"}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		g.mu.Lock()
		defer g.mu.Unlock()
		g.requests = append(g.requests, token+string(body))
		if token != g.accepted {
			server.RefuseToken(w)
			return
		}
		handle := handlers[0]
		if len(handlers) > 1 {
			handlers = handlers[1:]
		}
		w.Header().Set("Content-Type", "application/jsonl")
		handle(g, w)
	}))
	t.Cleanup(s.Close)
	g.app = &app{out: &g.out, err: &g.said, admin: s.URL, tokenFile: clitest.PrivateFile(t, "token", []byte("first"))}
	return g
}

// change gives the agent a token, and the command's file a text. Only handlers call it.
func (g *tokenAgent) change(accepted, text string) {
	g.accepted = accepted
	if err := os.WriteFile(g.app.tokenFile, []byte(text), 0o600); err != nil {
		g.t.Error(err)
	}
}

func (g *tokenAgent) wantRequests(want ...string) {
	g.t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	assert.Equal(g.t, "the requests", g.requests, want)
}

func exitCodeOf(err error) int {
	if coded, ok := errors.AsType[*exit.Error](err); ok {
		return coded.Code
	}
	return -1
}

func answering(text string) func(*tokenAgent, http.ResponseWriter) {
	return func(_ *tokenAgent, w http.ResponseWriter) { io.WriteString(w, text) }
}

// changingAfter returns a handler that answers, and then changes the tokens.
func changingAfter(answer, accepted, text string) func(*tokenAgent, http.ResponseWriter) {
	return func(g *tokenAgent, w http.ResponseWriter) {
		io.WriteString(w, answer)
		g.change(accepted, text)
	}
}

// revokingAfter is like changingAfter, but cuts the answer off as a revocation does.
func revokingAfter(answer, accepted, text string) func(*tokenAgent, http.ResponseWriter) {
	return func(g *tokenAgent, w http.ResponseWriter) {
		changingAfter(answer, accepted, text)(g, w)
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
}

func TestOverviewKeepsItsTokenUntilTheAgentRefusesIt(t *testing.T) {
	g := newTokenAgent(t, changingAfter("{}", "first", "second"), changingAfter("{}", "second", "second"), answering("{}"))
	for range 4 {
		_, err := g.app.overview(t.Context())
		assert.Must(t, err)
	}
	g.wantRequests("first", "first", "first", "second", "second")
}

func TestRefusedTokenFailsAtOnceUnlessTheFileHasABetterOne(t *testing.T) {
	for text, want := range map[string][]string{
		"first":   {"first", "first"},
		"":        {"first", "first"},
		"another": {"first", "first", "another"},
	} {
		g := newTokenAgent(t, changingAfter("{}", "second", text))
		_, err := g.app.overview(t.Context())
		assert.Must(t, err)
		_, err = g.app.overview(t.Context())
		clitest.WantError(t, "the file has "+text, err, "the token is wrong")
		assert.Equal(t, "the exit code", exitCodeOf(err), exit.Usage)
		g.wantRequests(want...)
	}
}

func TestOnlyHarmlessRequestsAreRepeatedWithANewToken(t *testing.T) {
	g := newTokenAgent(t, changingAfter("{}", "second", "second"), answering("{}"))
	post := func(c *client.Client, ctx context.Context) error {
		return c.Call(ctx, http.MethodPost, "/api/v1/x", 7, nil)
	}
	assert.Must(t, g.app.tell(t.Context(), time.Minute, post))
	clitest.WantError(t, "an ordinary POST", g.app.tell(t.Context(), time.Minute, post), "the token is wrong")
	assert.Must(t, g.app.tell(repeatable(t.Context()), time.Minute, post))
	g.wantRequests("first7", "first7", "first7", "second7")
}

func TestSeeOutlivesAChangeOfItsToken(t *testing.T) {
	g := newTokenAgent(t, changingAfter("{}", "second", "second"), answering("{}"))
	agent, err := g.app.dial()
	assert.Must(t, err)
	for range 2 {
		w := httptest.NewRecorder()
		agent.pass(w, httptest.NewRequest(http.MethodPost, "/api/v1/survey", nil))
		assert.Equal(t, "the status", w.Code, http.StatusOK)
	}
}

func TestSeeTellsThePageThatTheAgentRefusesItsToken(t *testing.T) {
	g := newTokenAgent(t, changingAfter("{}", "second", "first"))
	agent, err := g.app.dial()
	assert.Must(t, err)
	_, err = g.app.overview(t.Context())
	assert.Must(t, err)
	w := httptest.NewRecorder()
	agent.pass(w, httptest.NewRequest(http.MethodGet, "/api/v1/overview", nil))
	assert.Equal(t, "the status", w.Code, http.StatusBadGateway)
	assert.Equal(t, "the header", w.Header().Get("Proxy-Status"), "selkie; received-status=401")
}

func TestWatchPrintsASnapshotAfterAChangeOfItsToken(t *testing.T) {
	for _, reconnects := range []bool{false, true} {
		before := eventLine("snapshot", "start", true) + eventLine("up", "before", true)
		after := eventLine("snapshot", "again", true) + eventLine("up", "after", true)
		g := newTokenAgent(t, revokingAfter(before, "second", "second"), answering(after))
		assert.Must(t, g.app.watch(t.Context(), false, reconnects, 3))
		assert.Equal(t, "printed events", namesOfEvents(&g.out), []string{"before", "again", "after"})
	}
}

func TestWatchEndsIfItsTokenIsRevokedAndNotReplaced(t *testing.T) {
	for reconnects, want := range map[bool]int{false: exit.Unreachable, true: exit.Usage} {
		g := newTokenAgent(t, revokingAfter(eventLine("snapshot", "start", true), "second", "first"))
		assert.Equal(t, "the exit code", exitCodeOf(g.app.watch(t.Context(), false, reconnects, 0)), want)
	}
}

func TestMapWatchPrintsWhatItMissedDuringAChangeOfItsToken(t *testing.T) {
	const (
		kept    = `{"key":"kept","value":"MQ==","value_text":"1"}`
		deleted = `{"key":"deleted","value":"MQ==","value_text":"1"}`
		added   = `{"key":"added","value":"Mg==","value_text":"2"}`
	)
	g := newTokenAgent(t,
		answering("{}"),
		revokingAfter(batchLine(true, kept, deleted)+batchLine(false, kept), "second", "second"),
		answering(`{"snapshot":true,"entries":[`+kept+","+added+"]}\n"),
	)
	clitest.WantError(t, "the end", g.app.watchMap(t.Context(), "m"), "is gone")
	assert.Equal(t, "the output", g.out.String(), "kept=1\ndeleted=1\nkept=1\ndeleted was deleted\nadded=2\n")
}

func TestWatchOfTheLogOutlivesAChangeOfItsToken(t *testing.T) {
	g := newTokenAgent(t, revokingAfter(`{"msg":"before"}`+"\n", "second", "second"), answering(`{"msg":"after"}`+"\n"))
	g.app.output = "jsonl"
	assert.Must(t, g.app.watchLog(t.Context(), "info", 2))
	assert.Equal(t, "the output", g.out.String(), `{"msg":"before"}`+"\n"+`{"msg":"after"}`+"\n")
}

func TestRedirectToAnotherHostGetsNoToken(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "the header", r.Header.Get("Authorization"), "")
		server.RefuseToken(w)
	}))
	defer other.Close()
	g := newTokenAgent(t, func(g *tokenAgent, w http.ResponseWriter) {
		g.change("second", "second")
		w.Header().Set("Location", strings.Replace(other.URL, "127.0.0.1", "localhost", 1))
		w.WriteHeader(http.StatusTemporaryRedirect)
	})
	_, err := g.app.overview(t.Context())
	assert.Equal(t, "the exit code", exitCodeOf(err), exit.Usage)
}

// membersLine returns a snapshot with a number of alive members.
func membersLine(count int) string {
	members := []string{`{"addr":"10.0.0.1:1","state":"alive"}`, `{"addr":"10.0.0.2:1","state":"alive"}`}
	return `data: {"kind":"snapshot","addr":"10.0.0.1:1","state":"alive","members":[` + strings.Join(members[:count], ",") + "]}\n"
}

func TestWaitOutlivesAChangeOfItsToken(t *testing.T) {
	g := newTokenAgent(t, revokingAfter(membersLine(1), "second", "second"), answering(membersLine(2)))
	assert.Must(t, g.app.wait(t.Context(), &waiter{members: 2, timeout: time.Minute}))
}

const watchGreeting = "watching from 10.0.0.1:1: 0 alive, 0 suspect, 0 down, 0 left\n"

func TestReconnectingWatchDoesNotTakeANewTokenForALostAgent(t *testing.T) {
	snapshot := eventLine("snapshot", "start", true)
	g := newTokenAgent(t, revokingAfter(snapshot, "second", "second"), answering(snapshot))
	assert.Must(t, g.app.watch(t.Context(), false, true, 1))
	assert.Equal(t, "the messages", g.said.String(), watchGreeting+
		"selkie: the token has changed; connecting again\n"+
		"connected to the agent at "+g.app.admin+"\n")
}

func TestReconnectingWatchKeepsItsTokenUntilTheAgentRefusesIt(t *testing.T) {
	snapshot := eventLine("snapshot", "start", true)
	g := newTokenAgent(t, revokingAfter(snapshot, "first", "second"), answering(snapshot))
	assert.Must(t, g.app.watch(t.Context(), false, true, 1))
	assert.Equal(t, "reports of a lost agent", strings.Count(g.said.String(), "is gone"), 1)
	g.wantRequests("first", "first")
}

func TestWatchDoesNotTakeARevokedTokenForALostAgent(t *testing.T) {
	for reconnects, want := range map[bool]string{false: "no longer accepts the token", true: "the token is wrong"} {
		g := newTokenAgent(t, revokingAfter(eventLine("snapshot", "start", true), "second", "first"))
		clitest.WantError(t, "the end", g.app.watch(t.Context(), false, reconnects, 0), want)
		assert.Equal(t, "the messages", g.said.String(), watchGreeting)
	}
}
