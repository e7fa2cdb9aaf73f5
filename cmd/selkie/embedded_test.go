package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestCommandsWorkWithAProgramThatEmbedsANode(t *testing.T) {
	network := mem.NewNetwork()
	node := memNode(t, network, "10.0.0.1:1")
	memNode(t, network, "10.0.0.2:1")
	if err := node.Join(t.Context(), "10.0.0.2:1"); err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/selkie/", http.StripPrefix("/selkie", admin.New(node, admin.Options{})))
	program := httptest.NewServer(mux)
	defer program.Close()
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"members", exitDone, "2 alive"},
		{"members -o wide", exitDone, selkie.Version()},
		{"why 10.0.0.2:1", exitDone, "10.0.0.2:1 is alive"},
		{"top", exitDone, "2/2"},
		{"reachability", exitDone, "2 members: each reaches all others"},
		{"info", exitDone, "(set by its program)"},
		{"wait --members 2", exitDone, ""},
		{"ping 10.0.0.2:1 --count 1", exitDone, "1 of 1 answered"},
		{"map set m k v", exitFailed, "read-only"},
		{"query --all hello", exitFailed, "read-only"},
		{"leave", exitFailed, "not an agent"},
		{"keys list", exitFailed, "not an agent"},
		{"watch --log info", exitFailed, "not an agent"},
	} {
		code, out, said := command(nil, append(strings.Fields(c.line), "--admin", program.URL+"/selkie")...)
		if code != c.code || !strings.Contains(out+said, c.want) {
			t.Errorf("%s: exit code %d, want %d with %q: %s%s", c.line, code, c.code, c.want, out, said)
		}
	}
	if code, _, said := command(nil, "members", "--admin", program.URL); code != exitFailed || !strings.Contains(said, "below another path") {
		t.Errorf("without the prefix: exit code %d: %s", code, said)
	}
}
