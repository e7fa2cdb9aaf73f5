package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// cannedBodies answers requests in turn without a network, and refuses all further ones.
type cannedBodies struct{ rest []string }

func (c *cannedBodies) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/jsonl")
	if len(c.rest) == 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		return w.Result(), nil
	}
	io.WriteString(w, c.rest[0])
	c.rest = c.rest[1:]
	return w.Result(), nil
}

// A slowOutput takes some time for each line.
type slowOutput struct {
	text  string
	delay time.Duration
}

func (o *slowOutput) Write(p []byte) (int, error) {
	time.Sleep(o.delay * time.Duration(strings.Count(string(p), "\n")))
	o.text += string(p)
	return len(p), nil
}

func TestMapWatchCatchesUpAfterItsSlowReaderHasCostItTheStream(t *testing.T) {
	const cutSnapshot = `{"snapshot":true,"entries":[` + entryA + `,{"ke`
	const cutImport = snapshotOfA + `{"snapshot":false,"entries":[` + entryB + `,{"ke`
	both, onlyB := batchLine(true, entryA, entryB), batchLine(true, entryB)
	large := `{"key":"c","value":"` + strings.Repeat("AAAA", 350_000) + `"}`
	withLarge := batchLine(true, entryA, large)
	for name, c := range map[string]struct {
		delay   time.Duration
		streams []string
		want    string
	}{
		"a stalled reader":      {70 * time.Second, []string{cutSnapshot, both}, "a=1\nb=2\n"},
		"a slow reader":         {20 * time.Second, []string{cutImport, onlyB, both}, "a=1\nb=2\na was deleted\n"},
		"much that was missed":  {70 * time.Second, []string{cutSnapshot, withLarge, withLarge}, "a=1\nc=1050000 bytes\n"},
		"an agent that is gone": {70 * time.Second, []string{cutSnapshot}, "a=1\n"},
		"a fast reader":         {0, []string{cutSnapshot, both}, "a=1\n"},
	} {
		synctest.Test(t, func(t *testing.T) {
			bodies := &cannedBodies{rest: append([]string{"{}"}, c.streams...)}
			agent, err := client.New("http://127.0.0.1:1", client.Options{HTTPClient: &http.Client{Transport: bodies}})
			assert.Must(t, err)
			out := &slowOutput{delay: c.delay}
			a := &app{out: out, err: io.Discard, remote: &remote{Client: agent}}
			clitest.WantError(t, "the end with "+name, a.watchMap(t.Context(), "m"), "is gone")
			assert.Equal(t, "the output with "+name, out.text, c.want)
		})
	}
}
