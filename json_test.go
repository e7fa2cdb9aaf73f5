package selkie

import (
	"encoding/json"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

// memberForJSON returns a member that was declared down, and its text.
func memberForJSON(t *testing.T) (Member, string) {
	id, err := swim.NewID(netip.MustParseAddrPort("10.0.0.1:7946"), 7)
	if err != nil {
		t.Fatal(err)
	}
	since := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	described := metadata.Encode("web-1", nil, map[string]string{"zone": "north"})
	m := Member{ID: id, Incarnation: 2, State: Down, Since: since, metadata: described,
		Cause: &Cause{State: Down, Proof: swim.ProofRefused, Accuser: id, LastHeard: since}}
	return m, `"name":"web-1","addr":"10.0.0.1:7946","state":"down","generation":7,"incarnation":2,` +
		`"since":"2030-01-02T03:04:05Z","self":false,"tags":{"zone":"north"},` +
		`"cause":{"state":"down","proof":"refused","accuser":"10.0.0.1:7946","confirmed":0,"gossiped":false,` +
		`"last_heard":"2030-01-02T03:04:05Z","text":"its process is gone: its machine refuses connections"}`
}

func TestMembersAndEventsInJSON(t *testing.T) {
	m, text := memberForJSON(t)
	nobody := Member{ID: m.ID}
	for _, test := range []struct {
		value any
		want  string
	}{
		{m, "{" + text + "}"},
		{nobody, `{"name":"10.0.0.1:7946","addr":"10.0.0.1:7946","state":"alive","generation":7,"incarnation":0,` +
			`"since":"0001-01-01T00:00:00Z","self":false,"tags":{}}`},
		{Event{Time: m.Since, Kind: EventRestarted, Member: m, Old: m.ID, Members: []Member{m}},
			`{"time":"2030-01-02T03:04:05Z","kind":"restarted",` + text + `,"old_generation":7,"members":[{` + text + `}]}`},
	} {
		if got, err := json.Marshal(test.value); err != nil || string(got) != test.want {
			t.Errorf("%v becomes\n%s, %v, want\n%s", test.value, got, err, test.want)
		}
	}
}

func TestMembersAreReadFromJSON(t *testing.T) {
	m, text := memberForJSON(t)
	for _, test := range []struct{ text, want string }{
		{"{" + text + "}", m.Name()},
		{`{"name":"10.0.0.1:7946","addr":"10.0.0.1:7946"}`, ""},
	} {
		var got Member
		if err := json.Unmarshal([]byte(test.text), &got); err != nil || got.Name() != test.want {
			t.Errorf("%s becomes %v, %v", test.text, got, err)
		}
		again, err := json.Marshal(got)
		if err != nil || got.Name() != "" && string(again) != test.text {
			t.Errorf("%s becomes %s, %v", test.text, again, err)
		}
	}
	before := m
	for _, text := range []string{`{}`, `{"addr":"10.0.0.1:7946","state":"asleep"}`, `{"addr":"0.0.0.0:1"}`, `[]`} {
		if err := json.Unmarshal([]byte(text), &m); err == nil || m != before {
			t.Errorf("%s becomes %v, %v", text, m, err)
		}
	}
	var kind EventKind
	if err := kind.UnmarshalText([]byte("restarted")); err != nil || kind != EventRestarted {
		t.Errorf("got %v, %v", kind, err)
	}
	if err := kind.UnmarshalText([]byte("renamed")); err == nil || kind != EventRestarted {
		t.Errorf("got %v, %v", kind, err)
	}
}
