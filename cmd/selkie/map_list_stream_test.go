package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// A listingAgent answers with a listing, and counts how much of it was read.
type listingAgent struct {
	listing string
	read    atomic.Int64
}

func (l *listingAgent) Write(p []byte) (int, error) {
	l.read.Add(int64(len(p)))
	return len(p), nil
}

func (l *listingAgent) RoundTrip(r *http.Request) (*http.Response, error) {
	var body io.Reader = strings.NewReader("{}")
	if r.URL.Path == "/api/v1/maps/m" {
		body = io.TeeReader(strings.NewReader(l.listing), l)
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(body)}, nil
}

func (l *listingAgent) list(t *testing.T, format string, out io.Writer) error {
	c, err := client.New("http://localhost", client.Options{HTTPClient: &http.Client{Transport: l}})
	assert.Must(t, err)
	a := &app{out: out, err: io.Discard, output: format, remote: &remote{Client: c}}
	return a.listEntries(t.Context(), "m", false)
}

// someEntries returns entries of about a kilobyte, and their listing.
func someEntries(t *testing.T, count int) ([]client.Entry, string) {
	entries := []client.Entry{}
	for i := range count {
		e := client.Entry{Key: fmt.Sprintf("<%04d>\u202e", i), Value: bytes.Repeat([]byte{0xff}, 700)}
		if i%2 == 0 {
			e.ValueText = new(strings.Repeat("a\n", 200))
			e.Value = []byte(*e.ValueText)
		}
		entries = append(entries, e)
	}
	listing, err := json.Marshal(entries)
	assert.Must(t, err)
	return entries, string(listing) + "\n"
}

func TestListingHasTheFormatOfAnyOtherList(t *testing.T) {
	for _, count := range []int{0, 1, 2, 200} {
		entries, listing := someEntries(t, count)
		var marked []markedEntry
		for i, e := range entries {
			marked = append(marked, markEntry(e, i == count-1))
		}
		for _, format := range []string{"json", "jsonl"} {
			var got, want bytes.Buffer
			assert.Must(t, printList(&app{out: &want, output: format}, marked))
			assert.Must(t, (&listingAgent{listing: listing}).list(t, format, &got))
			assert.Equal(t, fmt.Sprint(count, " entries as ", format), got.String(), want.String())
		}
	}
}

func TestListingThatIsCutOffFailsAndCannotBeImported(t *testing.T) {
	_, listing := someEntries(t, 200)
	afterAnEntry := strings.LastIndex(listing, "},") + 1
	synctest.Test(t, func(t *testing.T) {
		s := startFirst(t, nodetest.NewSimulatedLAN())
		for _, end := range []int{0, 1, 3000, afterAnEntry, afterAnEntry + 1, afterAnEntry + 9, len(listing) - len("]\n")} {
			for _, format := range []string{"text", "json", "jsonl"} {
				var out bytes.Buffer
				err := (&listingAgent{listing: listing[:end]}).list(t, format, &out)
				clitest.WantError(t, fmt.Sprint(format, " after ", end), err, "is gone")
				assert.Equal(t, "the exit code", new(app).code(err, false), exit.Unreachable)
				assert.Equal(t, "a mark of the end", strings.Contains(out.String(), "last_entry"), false)
				assert.Equal(t, "there is output", out.Len() > 0 || format == "text", end > 3000 || format == "text")
				if format != "text" && out.Len() > 0 {
					code, _, _ := s.runWith(out.String(), "map", "import", "m")
					assert.Equal(t, "the exit code of an import", code, exit.Usage)
				}
			}
		}
		assert.Equal(t, "the maps with imported keys", len(s.node.Maps()), 0)
	})
}

func TestListingThatIsMalformedFails(t *testing.T) {
	for _, listing := range []string{`{}`, `[1]`, `[{"key":"a"}}`, `[{"key":"a"}][]`, `[{"key":"` + strings.Repeat("a", 9<<20)} {
		clitest.WantError(t, "the listing", (&listingAgent{listing: listing}).list(t, "jsonl", io.Discard), "invalid answer")
	}
}

func TestListingWaitsForItsReaderButDoesNotStallTheAgent(t *testing.T) {
	_, listing := someEntries(t, 1000)
	synctest.Test(t, func(t *testing.T) {
		agent := &listingAgent{listing: listing}
		pager, out := io.Pipe()
		go func() { out.CloseWithError(agent.list(t, "jsonl", out)) }()
		time.Sleep(spoolPatience - time.Second)
		assert.AtMost(t, "the bytes that were read at first", int(agent.read.Load()), 4*chunkBytes)
		time.Sleep(2 * time.Second)
		assert.Equal(t, "the bytes that were read later", int(agent.read.Load()), len(listing))
		time.Sleep(time.Hour)
		printed, err := io.ReadAll(pager)
		assert.Must(t, err)
		assert.Equal(t, "the lines", bytes.Count(printed, []byte("\n")), 1000)
	})
}

func TestListingEndsWithTheErrorOfItsOutput(t *testing.T) {
	for _, count := range []int{1, 500} {
		_, listing := someEntries(t, count)
		synctest.Test(t, func(t *testing.T) {
			full := errors.New("the disk is full")
			reader, out := io.Pipe()
			reader.CloseWithError(full)
			assert.Equal(t, "the error is that of the output", errors.Is((&listingAgent{listing: listing}).list(t, "jsonl", out), full), true)
		})
	}
}
