package admin_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/transport/mem"
)

const here, there = "10.0.0.1:1", "10.0.0.2:1"

// pair returns the nodes of a cluster of two.
func pair(t *testing.T) (ours, other *selkie.Node) {
	t.Helper()
	network := mem.NewNetwork()
	start := func(name, at string) *selkie.Node {
		conn, err := network.Listen(netip.MustParseAddrPort(at))
		assert.Must(t, err)
		node, err := selkie.Start(t.Context(), selkie.Config{Transport: conn, Name: name, Cluster: "shop", Tags: map[string]string{"zone": "a"}})
		assert.Must(t, err)
		t.Cleanup(func() { node.Close() })
		return node
	}
	ours, other = start("ann", here), start("bob", there)
	assert.Must(t, ours.Join(t.Context(), there))
	return ours, other
}

// mount serves a handler below a prefix, and returns a client of it.
func mount(t *testing.T, h http.Handler, token string) *client.Client {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle("/selkie/", http.StripPrefix("/selkie", h))
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	c, err := client.New(s.URL+"/selkie/", client.Options{Token: token})
	assert.Must(t, err)
	return c
}

// serve returns the answer to a request. headers are names and values in turn.
func serve(h http.Handler, method, url, body string, headers ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, url, strings.NewReader(body))
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	h.ServeHTTP(w, r)
	return w
}

// first returns the first element of a stream.
func first[T any](stream iter.Seq2[T, error]) (value T, err error) {
	for value, err = range stream {
		return value, err
	}
	return value, io.EOF
}

func second[T any](_ T, err error) error { return err }

func wantRefusal(t *testing.T, err error, status int, reason string) {
	t.Helper()
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Status != status || !strings.Contains(e.Reason, reason) {
		t.Errorf("got %v, want %d with %q", err, status, reason)
	}
}

func TestReadOnlyHandlerShowsTheCluster(t *testing.T) {
	node, _ := pair(t)
	assert.Must(t, node.Map("a/b").Set("k&", []byte("v")))
	c, ctx := mount(t, admin.New(node, admin.Options{Public: true}), ""), t.Context()
	self, err := c.Self(ctx)
	if err != nil || self.Member.Name() != "ann" || self.Cluster != "shop" || self.Wire != "compact" || self.Encrypted || self.Uptime <= 0 {
		t.Errorf("self: %+v, %v", self, err)
	}
	if members, err := c.Members(ctx); err != nil || len(members) != 2 || members[1].Name() != "bob" {
		t.Errorf("members: %v, %v", members, err)
	}
	if tags, err := c.Tags(ctx); err != nil || tags["zone"] != "a" {
		t.Errorf("tags: %v, %v", tags, err)
	}
	if versions, err := c.Versions(ctx); err != nil || versions[there] != selkie.Version() {
		t.Errorf("versions: %v, %v", versions, err)
	}
	if stats, err := c.Stats(ctx); err != nil || stats.PacketsSent == 0 {
		t.Errorf("stats: %v, %v", stats, err)
	}
	if problems, err := c.Problems(ctx); err != nil || len(problems) > 0 {
		t.Errorf("problems: %v, %v", problems, err)
	}
	if e, err := c.Entry(ctx, "a/b", "k&"); err != nil || string(e.Value) != "v" {
		t.Errorf("entry: %v, %v", e, err)
	}
	if e, err := first(c.WatchMap(ctx, "a/b")); err != nil || e.Key != "k&" {
		t.Errorf("watched entry: %v, %v", e, err)
	}
	assert.Must(t, second(c.Ping(ctx, there, time.Minute)))
}

func TestReadOnlyHandlerChangesNothing(t *testing.T) {
	node, _ := pair(t)
	c, ctx := mount(t, admin.New(node, admin.Options{Public: true}), ""), t.Context()
	for _, err := range []error{
		second(c.Join(ctx, []string{there}, time.Second)),
		c.Forget(ctx, there),
		c.Send(ctx, there, nil),
		c.Broadcast(ctx, []byte("all")),
		c.Write(ctx, "m", client.Entry{Key: "k"}),
		second(first(c.Query(ctx, "", []byte("question"), time.Second))),
	} {
		wantRefusal(t, err, http.StatusForbidden, "AllowChanges")
	}
	if s := node.Stats(); s.MapEntries > 0 {
		t.Errorf("%d entries were written", s.MapEntries)
	}
}

func TestChangesWorkWhenAllowed(t *testing.T) {
	node, other := pair(t)
	c, ctx := mount(t, admin.New(node, admin.Options{AllowChanges: true, Token: "secret"}), "secret"), t.Context()
	assert.Must(t, c.WriteSync(ctx, "m", client.Entry{Key: "k", Value: []byte("v")}, time.Minute))
	if value, _ := other.Map("m").Get("k"); string(value) != "v" {
		t.Errorf("the other member has %q", value)
	}
	go func() {
		for m := range other.Receive(ctx) {
			m.Respond(bytes.ToUpper(m.Payload))
		}
	}()
	if r, err := first(c.Query(ctx, there, []byte("hello"), time.Minute)); err != nil || r.Name != "bob" || string(r.Payload) != "HELLO" {
		t.Errorf("query: %+v, %v", r, err)
	}
	wantRefusal(t, c.Forget(ctx, there), http.StatusConflict, "")
}

func TestRoutesOfAnAgentSayThatThereIsNone(t *testing.T) {
	node, _ := pair(t)
	c, ctx := mount(t, admin.New(node, admin.Options{Public: true, AllowChanges: true}), ""), t.Context()
	for _, err := range []error{
		second(c.Leave(ctx)), second(c.Reload(ctx)), second(c.Keys(ctx)), second(c.Log(ctx, slog.LevelInfo)),
		second(c.ChangeTags(ctx, nil, []string{"zone"})), second(c.UseKey(ctx, selkie.NewKey().ID(), true)),
		second(c.Leader(ctx)), c.FoundLeader(ctx, nil, false), second(c.AcquireLease(ctx, "a/b", "me", 0)), c.ReleaseLease(ctx, "a/b", "me"),
	} {
		wantRefusal(t, err, http.StatusNotImplemented, "not an agent")
	}
}

// synctest also fails if a goroutine of the handler outlives the node.
func TestHandlerLeavesMessagesToTheProgramAndEndsWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, other := pair(t)
		h := admin.New(node, admin.Options{Public: true})
		streamed := make(chan string)
		for _, path := range []string{"events", "maps/m?watch=true"} {
			go func() { streamed <- serve(h, "GET", "http://localhost/api/v1/"+path, "").Body.String() }()
		}
		const count = 20
		for range count {
			assert.Must(t, other.Broadcast([]byte("mine")))
		}
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got := len(slices.Collect(node.Receive(ctx))); got != count {
			t.Errorf("the program got %d of %d broadcasts", got, count)
		}
		assert.Must(t, node.Close())
		if text := <-streamed + <-streamed; !strings.Contains(text, "event: snapshot") || strings.Contains(text, "mine") {
			t.Errorf("the streams had %s", text)
		}
	})
}

func TestHistorySaysWhyAMemberIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, other := pair(t)
		h := admin.New(node, admin.Options{Public: true})
		assert.Must(t, other.Close())
		time.Sleep(time.Minute)
		if got := serve(h, "GET", "http://localhost/api/v1/why?member="+there, "").Body.String(); !strings.Contains(got, `"word":"down"`) {
			t.Error(got)
		}
	})
}

func TestPrefixMayEndWithASlashOrNot(t *testing.T) {
	node, _ := pair(t)
	h := admin.New(node, admin.Options{Public: true})
	for _, prefix := range []string{"/a/b", "/a/b/"} {
		for _, path := range []string{"", "page/page.js", "livez", "api/v1/members", "api/v1/maps/x%2Fy"} {
			if w := serve(http.StripPrefix(prefix, h), "GET", "http://localhost/a/b/"+path, ""); w.Code != http.StatusOK {
				t.Errorf("%q below %s: %d", path, prefix, w.Code)
			}
		}
	}
	if to := serve(http.StripPrefix("/a/b", h), "GET", "http://localhost/a/b", "").Header().Get("Location"); to != "./b/" {
		t.Errorf("the prefix alone leads to %q", to)
	}
}

func TestStreamOutlastsTheWriteTimeoutOfTheServer(t *testing.T) {
	node, _ := pair(t)
	s := httptest.NewUnstartedServer(admin.New(node, admin.Options{Public: true}))
	s.Config.WriteTimeout = time.Nanosecond
	s.Start()
	defer s.Close()
	c, err := client.New(s.URL, client.Options{})
	assert.Must(t, err)
	if e, err := first(c.Events(t.Context())); err != nil || e.Kind != "snapshot" {
		t.Errorf("got %+v, %v", e, err)
	}
}

func TestMiddlewareThatCannotFlushLosesNoAnswer(t *testing.T) {
	node, _ := pair(t)
	h := admin.New(node, admin.Options{Public: true})
	c := mount(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(struct{ http.ResponseWriter }{w}, r)
	}), "")
	wantRefusal(t, second(first(c.Events(t.Context()))), http.StatusNotImplemented, "http.Flusher")
	answers := 0
	for _, err := range c.Query(t.Context(), "", []byte(inspect.SurveyQuestion), time.Minute) {
		assert.Must(t, err)
		answers++
	}
	if answers != 2 {
		t.Errorf("%d of 2 members answered", answers)
	}
}

func TestClosedNodeDoesNotLookHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := pair(t)
		h := admin.New(node, admin.Options{Public: true})
		assert.Must(t, node.Close())
		synctest.Wait()
		for _, path := range []string{"/livez", "/readyz", "/api/v1/self", "/api/v1/overview"} {
			if got := serve(h, "GET", "http://localhost"+path, "").Code; got != http.StatusServiceUnavailable {
				t.Errorf("%s: %d", path, got)
			}
		}
	})
}

// A stalled client reads nothing until the deadline of the write, or until it is told to go on.
type stalled struct {
	*httptest.ResponseRecorder
	deadline atomic.Pointer[time.Time]
	goesOn   atomic.Bool
}

func (s *stalled) SetWriteDeadline(at time.Time) error {
	s.deadline.Store(&at)
	return nil
}

func (s *stalled) Write(b []byte) (int, error) {
	for !s.goesOn.Load() {
		if time.Sleep(time.Millisecond); time.Now().After(*s.deadline.Load()) {
			return 0, os.ErrDeadlineExceeded
		}
	}
	return s.ResponseRecorder.Write(b)
}

func TestStreamHasTheLastEventsOrEndsSoonAfterClose(t *testing.T) {
	for _, goesOn := range []bool{false, true, true, true, true, true} {
		synctest.Test(t, func(t *testing.T) {
			node, _ := pair(t)
			h, w, began := admin.New(node, admin.Options{Public: true}), &stalled{ResponseRecorder: httptest.NewRecorder()}, time.Now()
			time.AfterFunc(time.Second, func() {
				assert.Must(t, errors.Join(node.SetTag("state", "last"), node.Close()))
				time.Sleep(time.Second / 10)
				w.goesOn.Store(goesOn)
			})
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/v1/events", nil))
			if took := time.Since(began); took > 3*time.Second || strings.Contains(w.Body.String(), "last") != goesOn {
				t.Errorf("after %v: %s", took, w.Body)
			}
		})
	}
}

func TestClientCarriesTheNameOfAMapOrSaysWhyNot(t *testing.T) {
	node, _ := pair(t)
	c, ctx := mount(t, admin.New(node, admin.Options{Public: true, AllowChanges: true}), ""), t.Context()
	names := []string{".", "..", "../a", "a?b"}
	for _, name := range names {
		assert.Must(t, c.Write(ctx, name, client.Entry{Key: "k", ValueText: &name}))
		if e, err := c.Entry(ctx, name, "k"); err != nil || string(e.Value) != name {
			t.Errorf("%s: %+v, %v", name, e, err)
		}
	}
	assert.Must(t, c.Write(ctx, "a?b", client.Entry{Key: "k", Value: []byte("as it was read"), Deleted: true}))
	if all, err := c.Maps(ctx); err != nil || !slices.Equal(all, []client.Map{{Name: ".", Keys: 1}, {Name: "..", Keys: 1}, {Name: "../a", Keys: 1}}) {
		t.Errorf("maps: %v, %v", all, err)
	}
	for _, name := range []string{"", "/"} {
		for _, err := range []error{
			c.Write(ctx, name, client.Entry{}), second(c.Entries(ctx, name)), second(c.Entry(ctx, name, "k")), second(first(c.WatchMap(ctx, name))),
		} {
			if !errors.Is(err, errors.ErrUnsupported) {
				t.Errorf("%q: %v", name, err)
			}
		}
	}
}

func TestQueryWithoutTagsDoesNotAskEverybody(t *testing.T) {
	node, _ := pair(t)
	c := mount(t, admin.New(node, admin.Options{Public: true, AllowChanges: true}), "")
	if r, err := first(c.QueryTagged(t.Context(), nil, []byte(inspect.VersionQuestion), time.Minute)); err == nil {
		t.Errorf("%s was asked", r.Name)
	}
}
