package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// attempts returns a stream that has the number of the attempt, lasts for some time, and ends with
// an error unless that is nil.
func attempts(lasts time.Duration, end error) iter.Seq2[int, error] {
	count := 0
	return func(yield func(int, error) bool) {
		count++
		wantsMore := yield(count, nil)
		if !wantsMore {
			return
		}
		time.Sleep(lasts)
		if end != nil {
			yield(0, end)
		}
	}
}

func TestReconnectGoesOnOnlyAfterTemporaryErrors(t *testing.T) {
	for end, isRetried := range map[error]bool{
		nil: true,
		&url.Error{Op: "Get", Err: assert.ErrTest}:      true,
		brokenOff(t.Context(), assert.ErrTest):          true,
		&Error{Status: http.StatusTooManyRequests}:      true,
		&Error{Status: http.StatusBadGateway}:           true,
		&Error{Status: http.StatusServiceUnavailable}:   true,
		&Error{Status: http.StatusBadRequest}:           false,
		&Error{Status: http.StatusUnauthorized}:         false,
		&Error{Status: http.StatusNotFound}:             false,
		&Error{Status: http.StatusNotImplemented}:       false,
		decode([]byte("<html>"), new(int)):              false,
		fmt.Errorf("client: %w", errors.ErrUnsupported): false,
	} {
		synctest.Test(t, func(t *testing.T) {
			var values []int
			var failures []error
			for value, err := range Reconnect(t.Context(), attempts(0, end)) {
				values, failures = append(values, value), append(failures, err)
				if value == 2 {
					break
				}
			}
			want, failure := []int{1, 0}, end
			if isRetried {
				want = append(want, 2)
			}
			if end == nil {
				failure = io.ErrUnexpectedEOF
			}
			assert.Equal(t, fmt.Sprint("values around ", end), values, want)
			assert.WantError(t, "the interruption", failures[1], failure)
		})
	}
}

// pauses returns the first ten pauses between attempts that last for some time.
func pauses(ctx context.Context, lasts time.Duration) (all []time.Duration) {
	var failed time.Time
	for attempt, err := range Reconnect(ctx, attempts(lasts, nil)) {
		switch {
		case err != nil:
			failed = time.Now()
		case attempt > 11:
			return all
		case attempt > 1:
			all = append(all, time.Since(failed))
		}
	}
	return all
}

func TestReconnectBacksOffToASecondUnlessAStreamHasLasted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		short := pauses(t.Context(), 0)
		if short[0] > 50*time.Millisecond || short[9] < time.Second/2 || slices.Max(short) > time.Second {
			t.Errorf("after attempts that fail at once: %v", short)
		}
		long := pauses(t.Context(), time.Minute)
		if slices.Min(long) == 0 || slices.Max(long) > 50*time.Millisecond {
			t.Errorf("after streams that have lasted: %v", long)
		}
	})
}

func TestReconnectEndsWithItsContextOrItsLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for last := range 2 { // during the stream, and before the pause
			ctx, cancel := context.WithCancel(t.Context())
			began, count := time.Now(), 0
			for range Reconnect(ctx, attempts(0, nil)) {
				if count == last {
					cancel()
				}
				count++
			}
			cancel()
			assert.Equal(t, "elements", count, last+1)
			assert.Equal(t, "time", time.Since(began), 0)
		}
		stream := attempts(0, nil)
		for _, err := range Reconnect(t.Context(), stream) {
			if err != nil {
				break
			}
		}
		for attempt := range stream {
			assert.Equal(t, "the attempt after the loop", attempt, 2)
		}
	})
}

// expecting returns a client of a server that answers one URL.
func expecting(t *testing.T, uri, body string) *Client {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "URL", r.RequestURI, uri)
		w.Header().Set("Content-Type", "application/jsonl")
		fmt.Fprint(w, body)
	}))
	t.Cleanup(s.Close)
	return mustNew(t, s.URL)
}

func collect[T any](t *testing.T, stream iter.Seq2[T, error]) (values []T) {
	t.Helper()
	for value, err := range stream {
		assert.Must(t, err)
		values = append(values, value)
	}
	return values
}

func TestMirroredStreamsSkipEmptyLines(t *testing.T) {
	c := expecting(t, "/api/v1/services/web?watch=true", "[]\n\n"+`[{"service":"web","stale":true}]`+"\n\n")
	assert.Equal(t, "lists", collect(t, c.WatchServices(t.Context(), "web")), [][]Service{{}, {{Name: "web", Stale: true}}})
	c = expecting(t, "/api/v1/maps/a%2Fb?watch=batches", `{"snapshot":true,"entries":[]}`+"\n\n"+`{"snapshot":false,"entries":[{"key":"k","deleted":true}]}`+"\n")
	assert.Equal(t, "batches", collect(t, c.WatchMapBatches(t.Context(), "a/b")), []Batch{{true, []Entry{}}, {false, []Entry{{Key: "k", Deleted: true}}}})
}

func TestOwnersEscapesItsKey(t *testing.T) {
	for service, query := range map[string]string{"": "", "web": "&service=web"} {
		c := expecting(t, "/api/v1/owners?count=2&key=a%26b+c"+query, `[{"name":"ann","addr":"10.0.0.1:1","state":"alive"}]`)
		owners, err := c.Owners(t.Context(), service, "a&b c", 2)
		if err != nil || len(owners) != 1 || owners[0].Name() != "ann" {
			t.Errorf("got %v, %v", owners, err)
		}
	}
}

func TestSnapshotIsIncompleteOnlyIfItSaysSo(t *testing.T) {
	for field, want := range map[string]bool{"": false, `,"complete":true`: false, `,"complete":false`: true} {
		var e, again Event
		assert.Must(t, json.Unmarshal([]byte(`{"kind":"snapshot","addr":"10.0.0.1:1","state":"alive"`+field+"}"), &e))
		e.Raw = nil
		text, err := json.Marshal(e)
		assert.Must(t, err)
		assert.Must(t, json.Unmarshal(text, &again))
		assert.Equal(t, "incomplete with "+field, []bool{e.Incomplete, again.Incomplete}, []bool{want, want})
	}
}
