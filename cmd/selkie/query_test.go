package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/transport/mem"
)

// servedCluster returns the API of the first of three nodes. Each answers a question with its name.
func servedCluster(t *testing.T) http.Handler {
	t.Helper()
	network := mem.NewNetwork()
	var nodes []*selkie.Node
	for i, role := range []string{"db", "web", "web"} {
		conn, err := network.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:1", i+1)))
		if err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprint(role, i+1)
		node, err := selkie.Start(t.Context(), selkie.Config{Transport: conn, Name: name, Tags: map[string]string{"role": role}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { node.Close() })
		go func() {
			for m := range node.Receive(t.Context()) {
				m.Respond([]byte(name + " "))
			}
		}()
		nodes = append(nodes, node)
	}
	for _, other := range nodes[1:] {
		if err := nodes[0].Join(t.Context(), other.Self().Addr().String()); err != nil {
			t.Fatal(err)
		}
	}
	return admin.New(nodes[0], admin.Options{AllowChanges: true})
}

// asOfTheRelease makes an API behave as that of release 0.2: it ignores tags in a query, takes only
// IP:port for a member, and has no list of maps.
func asOfTheRelease(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/api/v1/maps":
			http.NotFound(w, r)
			return
		case "/api/v1/query":
			var req map[string]any
			json.NewDecoder(r.Body).Decode(&req)
			if _, err := netip.ParseAddrPort(fmt.Sprint(req["to"])); err != nil && req["to"] != nil {
				http.Error(w, `{"error":"the address of the member must be IP:port"}`, http.StatusBadRequest)
				return
			}
			delete(req, "tags")
			body, _ := json.Marshal(req)
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		h.ServeHTTP(w, r)
	})
}

// commandsFor returns a function that runs commands with an API.
func commandsFor(t *testing.T, h http.Handler) func(args ...string) (code int, out, said string) {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return func(args ...string) (int, string, string) { return command(nil, append(args, "--admin", s.URL)...) }
}

func TestQueryAsksOnlyTheChosenMembersAlsoThroughAnOldAgent(t *testing.T) {
	h := servedCluster(t)
	for version, h := range map[string]http.Handler{"current": h, "old": asOfTheRelease(h)} {
		run := commandsFor(t, h)
		for _, c := range []struct {
			args     []string
			code     int
			answered string
		}{
			{[]string{"--tag", "role=web"}, exit.Done, "web2 web3"},
			{[]string{"--all", "--tag", "role=d."}, exit.Done, "db1"},
			{[]string{"--all"}, exit.Done, "db1 web2 web3"},
			{[]string{"10.0.0.3 "}, exit.Done, "web3"},
			{[]string{"--tag", "role=web", "--tag", "zone=.*"}, exit.Nothing, ""},
			{[]string{"--tag", "role=web", "--tag", "role=db"}, exit.Usage, ""},
			{[]string{"--tag", "role=("}, exit.Usage, ""},
			{[]string{"--tag", ""}, exit.Usage, ""},
			{[]string{"--tag", "role=web", "db1"}, exit.Usage, ""},
			{[]string{""}, exit.Usage, ""},
		} {
			code, out, said := run(slices.Concat([]string{"query", "-o", "raw"}, c.args, []string{"who"})...)
			if got := strings.Join(slices.Sorted(strings.FieldsSeq(out)), " "); code != c.code || got != c.answered {
				t.Errorf("%s agent, %q: exit code %d with %q, want %d with %q: %s", version, c.args, code, got, c.code, c.answered, said)
			}
		}
	}
}
