package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A pipeListener accepts the connections in its channel.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}
func (l pipeListener) Close() error { close(l); return nil }
func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// sendOverPipe sends the text of a request to a guarded handler, and returns the client's end of
// the connection.
func sendOverPipe(t *testing.T, s *Server, h http.HandlerFunc, text string) *bufio.Reader {
	ours, theirs := net.Pipe()
	listener, server := make(pipeListener, 1), &http.Server{Handler: s.guard.admit(h), ReadTimeout: time.Hour}
	closed := make(chan struct{})
	server.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			close(closed)
		}
	}
	listener <- theirs
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() {
		_ = ours.Close()
		_ = server.Close()
		// The server may sleep before it closes a connection with an unread body, and the clock of
		// a bubble stops when its test ends.
		<-closed
	})
	_, err := io.WriteString(ours, text)
	assert.Must(t, err)
	synctest.Wait()
	return bufio.NewReader(ours)
}

func guardedBy(token string) *Server {
	return &Server{guard: newGuard(Config{Token: token, MaxRequests: 8})}
}

func headOf(route, token string) string {
	return route + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + token + "\r\n"
}

func readAnswer(t *testing.T, from *bufio.Reader) (status int, header http.Header, body string) {
	t.Helper()
	answer, err := http.ReadResponse(from, nil)
	assert.Must(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	assert.Must(t, err)
	return answer.StatusCode, answer.Header, string(text)
}

func TestWaitingRequestGets401WhenItsTokenIsRevoked(t *testing.T) {
	for route, token := range map[string]string{"POST /api/v1/ping": "admin", "GET /metrics": "metrics", "POST /-/reload": "reload"} {
		synctest.Test(t, func(t *testing.T) {
			s := guardedBy("admin")
			tokens := Tokens{ByRole: [NumRoles][]string{RoleMetrics: {"metrics"}, RoleAdmin: {"admin"}}, Reload: []string{"reload"}}
			s.SetTokens(tokens)
			client := sendOverPipe(t, s, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Encoding", "gzip")
				<-r.Context().Done()
				fmt.Fprint(w, "secret")
			}, headOf(route, token)+"\r\n")
			lists := map[string]*[]string{"admin": &tokens.ByRole[RoleAdmin], "metrics": &tokens.ByRole[RoleMetrics], "reload": &tokens.Reload}
			for _, list := range lists {
				*list = []string{"other"}
			}
			*lists[token] = []string{"next", token}
			s.SetTokens(tokens)
			synctest.Wait()
			assert.Equal(t, "requests while the token is still valid", running(s.guard.pools.ordinary), 1)
			*lists[token] = []string{"next"}
			s.SetTokens(tokens)
			status, header, body := readAnswer(t, client)
			assert.Equal(t, route, status, http.StatusUnauthorized)
			assert.Equal(t, "the encoding", header.Get("Content-Encoding"), "")
			assert.Equal(t, "the handler's answer was sent", strings.Contains(body, "secret"), false)
		})
	}
}

func TestRevocationEndsARequestWhoseBodyIsHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := guardedBy("old"), time.Now()
		client := sendOverPipe(t, s, func(w http.ResponseWriter, r *http.Request) {
			ReadBody(w, r, 100, new(api.ForgetRequest))
		}, headOf("POST /", "old")+"Content-Length: 20\r\n\r\n{")
		s.SetTokens(adminTokens("new"))
		status, _, _ := readAnswer(t, client)
		assert.Equal(t, "the status", status, http.StatusUnauthorized)
		assert.AtMost(t, "the wait", time.Since(began), time.Second)
	})
}

func TestBodyThatArrivesAfterTheRevocationHasNoEffect(t *testing.T) {
	s := guardedBy("old")
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(`{"addr":"10.0.0.1:1"}`))
	r.Header.Set("Authorization", "Bearer old")
	s.guard.admit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.SetTokens(adminTokens("new"))
		assert.Equal(t, "the body is accepted", ReadBody(w, r, 100, new(api.ForgetRequest)), false)
		assert.Equal(t, "the request can be exempted", Exempt(r), false)
	})).ServeHTTP(httptest.NewRecorder(), r)
}

func TestRevocationEndsAStreamThatNobodyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := guardedBy("old")
		sendOverPipe(t, s, func(w http.ResponseWriter, _ *http.Request) {
			out := newStream(w, "text/plain")
			defer out.end()
			assert.Equal(t, "the flush fails", out.flush() != nil, true)
		}, headOf("GET /", "old")+"\r\n")
		s.SetTokens(adminTokens("new"))
		synctest.Wait()
		assert.Equal(t, "requests", running(s.guard.pools.ordinary), 0)
		assert.Equal(t, "admissions", len(s.guard.admitted), 0)
	})
}

func TestAnswerThatARevocationCutsOffDoesNotLookComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := guardedBy("old")
		answer, err := http.ReadResponse(sendOverPipe(t, s, func(w http.ResponseWriter, r *http.Request) {
			out := newStream(w, "text/plain")
			defer out.end()
			_ = out.flush()
			<-r.Context().Done()
		}, headOf("POST /", "old")+"\r\n"), nil)
		assert.Must(t, err)
		defer answer.Body.Close()
		s.SetTokens(adminTokens("new"))
		_, err = io.ReadAll(answer.Body)
		assert.Equal(t, "the error", err, io.ErrUnexpectedEOF)
	})
}

func TestExemptAndTrustedRequestsOutlastTheToken(t *testing.T) {
	for _, isTrusted := range []bool{false, true} {
		s, w := guardedBy("old"), httptest.NewRecorder()
		s.handler = s.guard.admit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isTrusted || Exempt(r) {
				s.SetTokens(adminTokens("new"))
				Reply(w, "done", r.Context().Err())
			}
		}))
		h := http.Handler(s)
		if isTrusted {
			h = s.Trusted()
		}
		h.ServeHTTP(w, requestWith("Bearer old"))
		assert.Equal(t, "the answer", w.Body.String(), "\"done\"\n")
	}
}
