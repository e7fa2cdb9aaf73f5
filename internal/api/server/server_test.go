package server

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// serverFor returns the admin endpoint of a node in a network of its own.
func serverFor(t *testing.T, network *mem.Network, at string, cfg Config) (*httptest.Server, *Server) {
	t.Helper()
	s := New(nodetest.Start(t, network, at, nodetest.AtNewAddress), cfg)
	h := httptest.NewServer(s)
	t.Cleanup(h.Close)
	return h, s
}

func TestOnlyHealthIsToldWithoutTheToken(t *testing.T) {
	h, _ := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{Token: "secret"})
	for _, c := range []struct {
		path, token string
		want        int
	}{
		{"/livez", "", http.StatusOK},
		{"/readyz", "", http.StatusOK},
		{"/api/v1/self", "secret", http.StatusOK},
		{"/api/v1/self", "", http.StatusUnauthorized},
		{"/api/v1/members", "Secret", http.StatusUnauthorized},
		{"/api/v1/stats", "secret2", http.StatusUnauthorized},
		{"/api/v1/events", "", http.StatusUnauthorized},
		{"/api/v1/none", "secret", http.StatusNotFound},
	} {
		if got, body := agenttest.Request(t, http.MethodGet, h.URL+c.path, c.token, ""); got != c.want {
			t.Errorf("%s with token %q: %d, want %d: %s", c.path, c.token, got, c.want, body)
		}
	}
}

func TestReadyWhenTheClusterIsFound(t *testing.T) {
	network := mem.NewNetwork()
	nodetest.Start(t, network, "10.0.0.1:1")
	silent := func(ctx context.Context) ([]string, error) { <-ctx.Done(); return nil, ctx.Err() }
	s := New(nodetest.Start(t, network, "10.0.0.2:1", func(c *selkie.Config) {
		c.Sources = []selkie.SeedSource{{Name: "registry", Find: silent}}
	}), Config{Token: "secret"})
	h := httptest.NewServer(s)
	defer h.Close()
	if got, body := agenttest.Request(t, http.MethodGet, h.URL+"/readyz", "", ""); got != http.StatusServiceUnavailable || body != "not ready\n" {
		t.Errorf("alone: %d %q", got, body)
	}
	if got, body := agenttest.Request(t, http.MethodGet, h.URL+"/readyz", "secret", ""); got != http.StatusServiceUnavailable || !strings.HasPrefix(body, "not ready: no seed") || !strings.Contains(body, "registry") {
		t.Errorf("alone, with the token: %d %q", got, body)
	}
	if got, body := agenttest.Request(t, http.MethodPost, h.URL+"/api/v1/join", "secret", `{"seeds":["10.0.0.1:1"],"timeout_seconds":5}`); got != http.StatusOK {
		t.Errorf("join: %d %s", got, body)
	}
	if got, _ := agenttest.Request(t, http.MethodGet, h.URL+"/readyz", "", ""); got != http.StatusOK {
		t.Errorf("joined: %d", got)
	}
}

func TestMissingKeyIsUnknownUntilTheMapsHaveArrived(t *testing.T) {
	network := mem.NewNetwork()
	nodetest.Start(t, network, "10.0.0.1:1")
	silent := func(ctx context.Context) ([]string, error) { <-ctx.Done(); return nil, ctx.Err() }
	node := nodetest.Start(t, network, "10.0.0.2:1", func(c *selkie.Config) {
		c.Sources, c.StrictBootstrap = []selkie.SeedSource{{Name: "registry", Find: silent}}, true
	})
	h := httptest.NewServer(New(node, Config{}))
	defer h.Close()
	wantStatus := func(ofLists, ofKey int) {
		t.Helper()
		for path, want := range map[string]int{"": ofLists, "/m": ofLists, "/m?key=k": ofKey, "/m?key=k&raw": ofKey} {
			if got, body := agenttest.Request(t, http.MethodGet, h.URL+"/api/v1/maps"+path, "", ""); got != want {
				t.Errorf("maps%s: %d, want %d: %s", path, got, want, body)
			}
		}
	}
	wantStatus(http.StatusServiceUnavailable, http.StatusServiceUnavailable)
	if err := errors.Join(node.Join(t.Context(), "10.0.0.1:1"), node.WaitReady(t.Context())); err != nil {
		t.Fatal(err)
	}
	wantStatus(http.StatusOK, http.StatusNotFound)
}

// TestNotReadyWhenCutOff for as long as it lasts, also when the others were declared down.
func TestNotReadyWhenCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var nodes []*selkie.Node
		for i := range 5 {
			conn, err := network.Listen(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + i)}), 1))
			if err != nil {
				t.Fatal(err)
			}
			node, err := selkie.Start(t.Context(), selkie.Config{Transport: conn, Seeds: []string{"10.0.0.1:1"}})
			if err != nil {
				t.Fatal(err)
			}
			defer node.Close()
			nodes = append(nodes, node)
		}
		s := New(nodes[4], Config{})
		want := func(status int, text string) {
			t.Helper()
			w := httptest.NewRecorder()
			s.getReady(w, httptest.NewRequest(http.MethodGet, "/readyz", nil))
			if w.Code != status || !strings.Contains(w.Body.String(), text) {
				t.Errorf("%d %s, want %d %s", w.Code, w.Body, status, text)
			}
		}
		time.Sleep(10 * time.Second)
		want(http.StatusOK, "ready\n")
		lost := func(from, to netip.AddrPort) bool {
			return from == nodes[4].Self().Addr() || to == nodes[4].Self().Addr()
		}
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = lost, lost })
		for range 10 {
			time.Sleep(20 * time.Second)
			want(http.StatusServiceUnavailable, "problem: isolated\n")
		}
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = nil, nil })
		time.Sleep(2 * time.Minute)
		want(http.StatusOK, "ready\n")
	})
}

func TestBadRequestsAreRefusedWithASentence(t *testing.T) {
	h, _ := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	for _, c := range []struct {
		method, path, body string
		want               int
	}{
		{http.MethodPost, "/api/v1/join", "", http.StatusBadRequest},
		{http.MethodPost, "/api/v1/join", `{"seeds":["10.0.0.2:1"]}`, http.StatusBadRequest},
		{http.MethodPost, "/api/v1/join", `{"seeds":["10.0.0.2:1"],"timeout_seconds":1e300}`, http.StatusBadRequest},
		{http.MethodPost, "/api/v1/join", `{"seeds":[],"timeout_seconds":1}`, http.StatusBadRequest},
		{http.MethodPost, "/api/v1/join", `{"seeds":["` + strings.Repeat("x", 2<<20) + `"]}`, http.StatusRequestEntityTooLarge},
		{http.MethodGet, "/api/v1/join", "", http.StatusMethodNotAllowed},
	} {
		if got, body := agenttest.Request(t, c.method, h.URL+c.path, "", c.body); got != c.want || body == "" {
			t.Errorf("%s %s: %d, want %d: %s", c.method, c.path, got, c.want, body)
		}
	}
}

func TestEventStreamsAreLimited(t *testing.T) {
	h, _ := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range defaultMaxRequests / 2 {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, h.URL+"/api/v1/events", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
	}
	if got, body := agenttest.Request(t, http.MethodGet, h.URL+"/api/v1/events", "", ""); got != http.StatusServiceUnavailable {
		t.Errorf("one more: %d %s", got, body)
	}
}

// TestAnswersArePassedOnAsTheyCome: the first one is there before the last member has answered.
func TestAnswersArePassedOnAsTheyCome(t *testing.T) {
	network := mem.NewNetwork()
	other := nodetest.Start(t, network, "10.0.0.2:1")
	h, s := serverFor(t, network, "10.0.0.1:1", Config{})
	asked := s.node
	if err := other.Join(t.Context(), "10.0.0.1:1"); err != nil {
		t.Fatal(err)
	}
	first := make(chan struct{})
	go func() {
		for m := range asked.Receive(t.Context()) {
			_ = m.Respond([]byte("first"))
		}
	}()
	go func() {
		for m := range other.Receive(t.Context()) {
			<-first
			_ = m.Refuse("second")
		}
	}()
	resp, err := http.Post(h.URL+"/api/v1/query", "", strings.NewReader(`{"timeout_seconds": 60}`))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	for _, want := range []string{"10.0.0.1:1 first ", "10.0.0.2:1  refused by 10.0.0.2:1: second"} {
		var r client.Response
		if !lines.Scan() || json.Unmarshal(lines.Bytes(), &r) != nil {
			t.Fatalf("%q, %v", lines.Text(), lines.Err())
		}
		if got := fmt.Sprintf("%s %s %s", r.Addr, r.Payload, r.Error); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if want == "10.0.0.1:1 first " {
			close(first)
		}
	}
	if lines.Scan() {
		t.Errorf("and %q", lines.Text())
	}
}
