package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A narrowLink sends 16 KiB per second over each connection that it opens.
type narrowLink struct{ selkie.StreamTransport }

func (l narrowLink) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := l.StreamTransport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return narrowConn{conn}, nil
}

type narrowConn struct{ net.Conn }

func (c narrowConn) Write(b []byte) (written int, err error) {
	for n := 0; written < len(b) && err == nil; written += n {
		n, err = c.Conn.Write(b[written:min(written+1024, len(b))])
		time.Sleep(time.Duration(n) * time.Second / (16 << 10))
	}
	return written, err
}

// A stoppingAgent serves requests without a socket, and gives no more answers after some time.
type stoppingAgent struct {
	handler http.Handler
	stopsAt time.Time
}

func (s stoppingAgent) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	if time.Now().After(s.stopsAt) {
		<-r.Context().Done()
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// behindNarrowLink returns an app whose agent answers for some time, and the address of another
// member.
func behindNarrowLink(t *testing.T, answersFor time.Duration) (_ *app, member string) {
	ours, theirs := nodetest.Pair(t, mem.NewNetwork(), func(c *selkie.Config) {
		c.Transport = narrowLink{c.Transport.(selkie.StreamTransport)}
	})
	nodetest.Receive(theirs, func(selkie.Message) {})
	agent := stoppingAgent{admin.New(ours, admin.Options{Public: true, AllowChanges: true}), time.Now().Add(answersFor)}
	c, err := client.New("http://127.0.0.1", client.Options{HTTPClient: &http.Client{Transport: agent}})
	assert.Must(t, err)
	return &app{out: io.Discard, err: io.Discard, ran: true, remote: &remote{Client: c, name: "test"}}, parttest.Addr(1)
}

func wantFailure(t *testing.T, a *app, err error, code int, text string) {
	t.Helper()
	if err == nil || a.code(err, false) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want exit code %d and %q", err, code, text)
	}
}

func TestSendWaitsForASlowTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, member := behindNarrowLink(t, time.Hour)
		assert.Must(t, a.send(t.Context(), member, make([]byte, 1<<20)))
	})
}

func TestSendGivesUpWhenTheAgentStopsAnswering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const answersFor = 25 * time.Second
		a, member := behindNarrowLink(t, answersFor)
		began := time.Now()
		err := a.send(t.Context(), member, make([]byte, 1<<20))
		wantFailure(t, a, err, exit.Unreachable, "does not answer; the message may or may not have arrived")
		assert.AtMost(t, "the wait", time.Since(began), answersFor+2*answerTime)
	})
}

func TestTimeoutOfASlowTransferDoesNotBlameTheAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, member := behindNarrowLink(t, time.Hour)
		q := query{member: &member, payload: make([]byte, 1<<20), timeout: time.Second}
		wantFailure(t, a, a.query(t.Context(), q, &resultList[client.Response]{app: a}), exit.Failed, "no member answered")
		err := a.writeMap(t.Context(), "m", client.Entry{Key: "k", Value: make([]byte, 60_000)}, syncFlags{sync: true, timeout: time.Millisecond})
		wantFailure(t, a, err, exit.Failed, "written, but not safe yet")
	})
}
