package server

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestPlainBytesAreReadAsTheyWereWritten(t *testing.T) {
	h, s := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	for key, value := range map[string]string{
		"empty": "", "": "no key", "\xff\x00 +&;=%/": "\xff\xfe\x00\r\n", "page": "<html>",
		"largest": strings.Repeat("x", replica.MaxValue),
	} {
		for _, name := range []string{"value", "batch", "a/b", ".."} {
			target := h.URL + api.MapPath(name) + "?raw&key=" + url.QueryEscape(key)
			status, _ := agenttest.Request(t, http.MethodPut, target, "", value)
			assert.Equal(t, "the status of the write", status, http.StatusOK)
			stored, exists := s.node.Map(name).Get(key)
			assert.Equal(t, "the map has the value", exists && string(stored) == value, true)

			for method, want := range map[string]string{http.MethodGet: value, http.MethodHead: ""} {
				request, err := http.NewRequestWithContext(t.Context(), method, target, nil)
				assert.Must(t, err)
				answer, err := h.Client().Do(request)
				assert.Must(t, err)
				got, err := io.ReadAll(answer.Body)
				answer.Body.Close()
				assert.Must(t, err)
				assert.Equal(t, "the body", string(got), want)
				assert.Equal(t, "the length", answer.ContentLength, int64(len(value)))
				assert.Equal(t, "the type", answer.Header.Get("Content-Type"), api.RawType)
				assert.Equal(t, "the type options", answer.Header.Get("X-Content-Type-Options"), "nosniff")
			}
		}
	}
}

func TestRawReadNeedsOneKey(t *testing.T) {
	h, _ := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	agenttest.Request(t, http.MethodPut, h.URL+"/api/v1/maps/m?key=k", "", "v")
	for query, want := range map[string]int{
		"raw": 400, "raw&key=k&watch": 400, "raw&key=k&watch=batches": 400, "raw=maybe&key=k": 400,
		"raw=false": 200, "random=1": 200,
	} {
		status, _ := agenttest.Request(t, http.MethodGet, h.URL+"/api/v1/maps/m?"+query, "", "")
		assert.Equal(t, query, status, want)
	}
}

func TestRefusedPutWritesNothing(t *testing.T) {
	_, s := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	// A write that reads this body gets 400 with another reason.
	unread := iotest.ErrReader(io.ErrUnexpectedEOF)
	for _, c := range []struct {
		query, header string
		body          io.Reader
		length        int64
		status        int
		reason        string
	}{
		{"", "", unread, 1, 400, "key is missing"},
		{"key=a&b", "", unread, 1, 400, "not known"},
		{"key=a&key=b", "", unread, 1, 400, "twice"},
		{"key=%zz", "", unread, 1, 400, "hexadecimal"},
		{"key=a&deleted=true", "", unread, 1, 400, "not known"},
		{"key=a&ttl=5", "", unread, 1, 400, "do not expire"},
		{"key=a&sync=maybe", "", unread, 1, 400, "true or false"},
		{"key=a&timeout_seconds=5s", "", unread, 1, 400, "a number"},
		{"key=a", "If-None-Match: *", unread, 1, 400, "no condition"},
		{"key=a", "Content-Range: bytes 1-1/2", unread, 1, 400, "whole value"},
		{"key=a", "Content-Encoding: gzip", unread, 1, 400, "whole value"},
		{"key=a", "Sec-Fetch-Site: cross-site", unread, 1, 403, "cross-origin"},
		{"key=a", "", unread, replica.MaxValue + 1, 413, "at most 65536"},
		{"key=a", "", strings.NewReader(strings.Repeat("x", replica.MaxValue+1)), -1, 413, "65536"},
		{"key=a", "", io.MultiReader(strings.NewReader("half"), unread), 8, 400, "unexpected EOF"},
		{"key=a&timeout_seconds=NaN", "", nil, 0, 400, "timeout_seconds"},
		{"key=" + strings.Repeat("k", replica.MaxName+1), "", nil, 0, 413, "the key has"},
	} {
		r := httptest.NewRequest(http.MethodPut, "http://localhost/api/v1/maps/m?"+c.query, c.body)
		r.ContentLength = c.length
		if name, value, ok := strings.Cut(c.header, ": "); ok {
			r.Header.Set(name, value)
		}
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.reason) {
			t.Errorf("%s %s: %d %s, want %d %s", c.query, c.header, w.Code, w.Body, c.status, c.reason)
		}
	}
	assert.Equal(t, "the maps", len(s.node.Maps()), 0)
}

func TestPutWaitsUntilTheWriteIsSafe(t *testing.T) {
	network := mem.NewNetwork()
	h, _ := serverFor(t, network, "10.0.0.1:1", Config{})
	other := nodetest.Start(t, network, "10.0.0.2:1")
	assert.Must(t, other.Join(t.Context(), "10.0.0.1:1"))
	target := h.URL + "/api/v1/maps/m?key=k"
	_, answer := agenttest.Request(t, http.MethodPut, target+"&sync=true", "", "v")
	assert.Equal(t, "the answer", strings.TrimSpace(answer), `{"synced":true}`)
	value, _ := other.Map("m").Get("k")
	assert.Equal(t, "the value of the other member", string(value), "v")

	all := func(_, _ netip.AddrPort) bool { return true }
	network.Change(func(n *mem.Network) { n.Lost, n.CutStream = all, all })
	for _, sync := range []string{"true", "false"} {
		status, _ := agenttest.Request(t, http.MethodPut, target+"&timeout_seconds=0.01&sync="+sync, "", sync)
		assert.Equal(t, "the status with sync="+sync, status, http.StatusGatewayTimeout)
	}
}
