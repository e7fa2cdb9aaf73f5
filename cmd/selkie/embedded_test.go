package main

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestCommandsWorkWithAProgramThatEmbedsANode(t *testing.T) {
	network := mem.NewNetwork()
	node := nodetest.Start(t, network, "10.0.0.1:1")
	nodetest.Start(t, network, "10.0.0.2:1")
	if err := node.Join(t.Context(), "10.0.0.2:1"); err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/selkie/", http.StripPrefix("/selkie", admin.New(node, admin.Options{Public: true})))
	program := httptest.NewServer(mux)
	defer program.Close()
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"members", exit.Done, "2 alive"},
		{"members -o wide", exit.Done, selkie.Version()},
		{"why 10.0.0.2:1", exit.Done, "10.0.0.2:1 is alive"},
		{"owners user-17", exit.Done, "\n" + node.Owners("user-17", 1)[0].Addr().String()},
		{"top", exit.Done, "2/2"},
		{"reachability", exit.Done, "2 members: each reaches all others"},
		{"info", exit.Done, "(set by its program)"},
		{"wait --members 2", exit.Done, ""},
		{"ping 10.0.0.2:1 --count 1", exit.Done, "1 of 1 answered"},
		{"map set m k v", exit.Failed, "read-only"},
		{"query --all hello", exit.Failed, "read-only"},
		{"leave", exit.Failed, "not an agent"},
		{"keys list", exit.Failed, "not an agent"},
		{"watch --log info", exit.Failed, "not an agent"},
	} {
		code, out, said := command(nil, append(strings.Fields(c.line), "--admin", program.URL+"/selkie")...)
		if code != c.code || !strings.Contains(out+said, c.want) {
			t.Errorf("%s: exit code %d, want %d with %q: %s%s", c.line, code, c.code, c.want, out, said)
		}
	}
	if code, _, said := command(nil, "members", "--admin", program.URL); code != exit.Failed || !strings.Contains(said, "below another path") {
		t.Errorf("without the prefix: exit code %d: %s", code, said)
	}
}

func TestDoctorSaysWhyTheAgentIsNotReady(t *testing.T) {
	silent := func(ctx context.Context) ([]string, error) { <-ctx.Done(); return nil, ctx.Err() }
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1", func(c *selkie.Config) {
		c.Sources = []selkie.SeedSource{{Name: "registry", Find: silent}}
	})
	_, out, _ := commandsFor(t, admin.New(node, admin.Options{Public: true}))("doctor")
	if !strings.Contains(out, "it is not ready") || !strings.Contains(out, "registry") {
		t.Errorf("the output does not name the source of seeds:\n%s", out)
	}
}

func TestEndpointsOfAMemberThatIsDownStayListed(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		assert.Must(t, a.Offer(nodetest.Web))
		assert.Must(t, b.Offer(nodetest.Web))
		nodetest.Settle(t, []*selkie.Node{a}, func(n *selkie.Node) bool { return len(nodetest.Usable(n, "web")) == 2 })
		assert.Must(t, b.Close())
		nodetest.Settle(t, []*selkie.Node{a}, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Down) == 1 })
		w := httptest.NewRecorder()
		admin.New(a, admin.Options{Public: true}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/overview", nil))
		var o explain.Overview
		assert.Must(t, json.Unmarshal(w.Body.Bytes(), &o))
		assert.Equal(t, "rows", serviceSection(o).rows, [][]string{{"web", "1/2", b.Self().Addr().String() + " (down)"}})

		w = httptest.NewRecorder()
		admin.New(a, admin.Options{Public: true}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/services?all=true", nil))
		if body := w.Body.String(); !strings.Contains(body, `"usable":false,"reason":"its member is down"`) {
			t.Errorf("the full list is %s", body)
		}
	})
}
