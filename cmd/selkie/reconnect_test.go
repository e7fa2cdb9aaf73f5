package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/mapstream"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// appOfAnswers returns a command whose agent gives some answers in turn. Each is a status, a space
// and a body.
func appOfAnswers(t *testing.T, answers ...string) (a *app, out, said *strings.Builder) {
	t.Helper()
	var next atomic.Int32
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer := answers[min(int(next.Add(1)), len(answers))-1]
		var status int
		_, _ = fmt.Sscan(answer, &status)
		w.Header().Set("Content-Type", "application/jsonl")
		w.WriteHeader(status)
		fmt.Fprintln(w, answer[4:])
	}))
	t.Cleanup(agent.Close)
	out, said = new(strings.Builder), new(strings.Builder)
	return &app{out: out, err: said, remote: newRemote(agent.URL)}, out, said
}

func eventLine(kind, name string, isComplete bool) string {
	return fmt.Sprintf(`data: {"kind":%q,"name":%q,"addr":"10.0.0.1:1","state":"alive","complete":%t}`+"\n", kind, name, isComplete)
}

// namesOfEvents returns the names of the members in the output of selkie watch.
func namesOfEvents(out *strings.Builder) (names []string) {
	for line := range strings.Lines(out.String()) {
		names = append(names, strings.Fields(line)[3])
	}
	return names
}

func TestWatchOfAJoiningAgentPrintsItsFirstSnapshotsOnlyWithAll(t *testing.T) {
	events := eventLine("snapshot", "alone", false) + eventLine("up", "joiner", true) + eventLine("snapshot", "joined", true) + eventLine("snapshot", "behind", true)
	for all, want := range map[bool][]string{false: {"joiner", "behind"}, true: {"alone", "joiner", "joined", "behind"}} {
		a, out, _ := appOfAnswers(t, "200 "+events)
		clitest.WantError(t, "the end", a.watch(t.Context(), all, false, 0), "is gone")
		assert.Equal(t, "printed events", namesOfEvents(out), want)
	}
}

func TestReconnectingWatchPrintsACompleteSnapshotAfterAnInterruption(t *testing.T) {
	a, out, said := appOfAnswers(t,
		"200 "+eventLine("snapshot", "first", true),
		`503 {"error":"busy"}`, `503 {"error":"busy"}`,
		"200 "+eventLine("snapshot", "alone", false)+eventLine("up", "joiner", true)+eventLine("snapshot", "joined", true),
		"401 {}",
	)
	clitest.WantError(t, "the end", a.watch(t.Context(), false, true, 0), "needs its token")
	assert.Equal(t, "printed events", namesOfEvents(out), []string{"joiner", "joined"})
	for text, want := range map[string]int{"is gone; trying again": 2, "busy; trying again": 1, "connected to": 1, "token": 0} {
		assert.Equal(t, "lines with "+text, strings.Count(said.String(), text), want)
	}
}

// changesOf applies a batch to a digest as a watch does, and returns what that would print.
func changesOf(t *testing.T, digest mapDigest, batch client.Batch) (changes []client.Entry) {
	t.Helper()
	if !batch.Snapshot {
		return digest.update(batch)
	}
	batch.Entries = append([]client.Entry{}, batch.Entries...) // An agent never sends null.
	line, err := json.Marshal(batch)
	assert.Must(t, err)
	s := batchSplitter{printed: digest, holdsBack: true}
	s.yield = func(part client.Batch, _ error) bool {
		changes = append(changes, digest.update(part)...)
		return true
	}
	assert.Must(t, s.readSnapshot(mapstream.NewReader(bytes.NewReader(line))))
	return changes
}

func TestDigestOfAMapReturnsOnlyChanges(t *testing.T) {
	empty, set, deleted := client.Entry{Key: "a"}, client.Entry{Key: "a", Value: []byte("1")}, client.Entry{Key: "a", Deleted: true}
	digest := make(mapDigest)
	for i, step := range []struct {
		isSnapshot    bool
		entries, want []client.Entry
	}{
		{true, []client.Entry{empty}, []client.Entry{empty}},
		{true, []client.Entry{empty}, nil},
		{false, []client.Entry{set}, []client.Entry{set}},
		{false, []client.Entry{deleted}, []client.Entry{deleted}},
		{true, nil, nil},
		{true, []client.Entry{set}, []client.Entry{set}},
		{true, nil, []client.Entry{deleted}},
	} {
		assert.Equal(t, fmt.Sprint("step ", i), changesOf(t, digest, client.Batch{Snapshot: step.isSnapshot, Entries: step.entries}), step.want)
	}
}

func TestDigestOfAMapKeepsBinaryKeysApart(t *testing.T) {
	first := client.Entry{Key: "\ufffd", KeyBytes: []byte{0xfe}}
	second := client.Entry{Key: "\ufffd", KeyBytes: []byte{0xff}}
	digest := make(mapDigest)
	both := []client.Entry{first, second}
	assert.Equal(t, "the first snapshot", changesOf(t, digest, client.Batch{Snapshot: true, Entries: both}), both)
	second.Deleted = true
	assert.Equal(t, "the next one", changesOf(t, digest, client.Batch{Snapshot: true, Entries: both[:1]}), []client.Entry{second})
}
