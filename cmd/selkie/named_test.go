package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
)

// memberCalled returns a member as the API returns it.
func memberCalled(name, at string, state selkie.State) (m selkie.Member) {
	text, err := json.Marshal(map[string]any{"name": cmp.Or(name, at), "addr": at, "state": state})
	if err = errors.Join(err, json.Unmarshal(text, &m)); err != nil {
		panic(err)
	}
	return m
}

func TestMembersAreNamedByNameOrAddress(t *testing.T) {
	members := []selkie.Member{
		memberCalled("web", "10.0.0.1:1", selkie.Alive),
		memberCalled("web", "10.0.0.2:1", selkie.Down),
		memberCalled("db", "10.0.0.3:1", selkie.Alive),
		memberCalled("db", "10.0.0.4:1", selkie.Suspect),
		memberCalled("old", "10.0.0.5:1", selkie.Left),
		memberCalled("", "[::1]:7", selkie.Alive),
	}
	for _, c := range []struct{ name, want string }{
		{"web", "10.0.0.1:1"},
		{"10.0.0.2:1", "10.0.0.2:1"},
		{"old", "10.0.0.5:1"},
		{"[0:0::1]:7", "[::1]:7"},
		{"db", "2 members are called db: name one by its address: 10.0.0.3:1 10.0.0.4:1"},
		{" web\r", "10.0.0.1:1"},
		{"10.0.0.2", "10.0.0.2:1"},
		{" ::1 ", "[::1]:7"},
		{"", "the name of the member is empty"},
		{"none", "no member is called none"},
		{"10.0.0.9:1", "no member is called"},
	} {
		m, err := findNamed(members, c.name)
		if err != nil && !strings.Contains(err.Error(), c.want) || err == nil && m.Addr().String() != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.name, m, err, c.want)
		}
	}
}

// movingMembers returns a member that has moved twice, and two that ran under one name and are down.
func movingMembers(t *testing.T) (members []selkie.Member) {
	t.Helper()
	for i, m := range []struct {
		name, state string
		began, went int64 // hours
	}{{"web", "down", 1, 2}, {"web", "down", 3, 4}, {"web", "alive", 5, 5}, {"db", "down", 1, 4}, {"db", "down", 2, 4}} {
		text := fmt.Appendf(nil, `{"name":%q,"addr":"10.0.0.%d:1","state":%q,"generation":%d,"since":%q}`,
			m.name, i+1, m.state, m.began*3600_000, time.Unix(m.went*3600, 0).Format(time.RFC3339))
		if members = append(members, selkie.Member{}); json.Unmarshal(text, &members[i]) != nil {
			t.Fatalf("%s", text)
		}
	}
	return members
}

func TestForgetByNameTakesTheRecordsThatAreGone(t *testing.T) {
	members := append(movingMembers(t), memberCalled("pool", "10.0.1.1:1", selkie.Alive), memberCalled("pool", "10.0.1.2:1", selkie.Down))
	for name, want := range map[string]string{
		"web": "10.0.0.1:1 10.0.0.2:1 ", "10.0.0.2": "10.0.0.2:1 ", "10.0.0.3": "10.0.0.3:1 ", "pool": "10.0.1.2:1 ",
		"db": "2 members are called db: name one by its address: 10.0.0.4:1 10.0.0.5:1",
	} {
		gone, err := toForget(members, name)
		got := ""
		for _, m := range gone {
			got += m.Addr().String() + " "
		}
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestNameOfAMemberThatMovedAndIsGoneMeansItsLatestAddress(t *testing.T) {
	if m, err := findNamed(movingMembers(t)[:2], "web"); err != nil || m.Addr().String() != "10.0.0.2:1" {
		t.Errorf("got %v, %v", m, err)
	}
}

func TestListOfMembersSaysWhereOneHasMoved(t *testing.T) {
	members := movingMembers(t)
	run := commandsFor(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { server.Answer(w, members) }))
	if _, out, said := run("members", "--status", " Down"); strings.Count(out, "moved to 10.0.0.3:1") != 2 || strings.Count(out, "moved") != 2 {
		t.Error(out, said)
	}
}
