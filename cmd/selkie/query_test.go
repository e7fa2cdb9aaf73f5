package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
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
	return admin.New(nodes[0], admin.Options{Public: true, AllowChanges: true})
}

// commandsFor returns a function that runs commands with an API.
func commandsFor(t *testing.T, h http.Handler) func(args ...string) (code int, out, said string) {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return func(args ...string) (int, string, string) { return command(nil, append(args, "--admin", s.URL)...) }
}
