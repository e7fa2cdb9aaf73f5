package client

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestEntryFromPlainBytesHasTheFieldsOfItsJSON(t *testing.T) {
	for _, c := range []struct{ key, value, inJSON string }{
		{"k", "{}", `{"key":"k","value":"e30=","value_text":"{}"}`},
		{"", "", `{"key":"","value_text":""}`},
		{"\xff", "\xfe", `{"key":"\ufffd","value":"/g==","key_bytes":"/w=="}`},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", api.RawType)
			fmt.Fprint(w, c.value)
		}))
		t.Cleanup(s.Close)
		var want Entry
		assert.Must(t, json.Unmarshal([]byte(c.inJSON), &want))
		got, err := mustNew(t, s.URL).Entry(t.Context(), "m", c.key)
		assert.Must(t, err)
		assert.Equal(t, "the entry", got, want)
	}
}

func TestAnswerInJSONIsNotTakenForAValue(t *testing.T) {
	e, err := answering(t, http.StatusOK, `{"key":"k","value":"e30="}`).Entry(t.Context(), "m", "k")
	if err == nil {
		t.Errorf("got the value %q, want an error", e.Value)
	}
}

func TestWriteIsRepeatedInJSONOnlyIfPutWasTurnedAway(t *testing.T) {
	for _, c := range []struct {
		status        int
		body, methods string
	}{
		{http.StatusOK, `{}`, "PUT"},
		{http.StatusMethodNotAllowed, "Method Not Allowed", "PUTPOST"},
		{http.StatusForbidden, "a proxy that lists the methods", "PUTPOST"},
		{http.StatusForbidden, `{"error":"the role is too low"}`, "PUT"},
		{http.StatusTooManyRequests, "a proxy that limits the rate", "PUT"},
		{http.StatusGatewayTimeout, "a proxy whose agent may have written", "PUT"},
	} {
		methods := ""
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			methods += r.Method
			w.Header().Set("Content-Type", "application/json")
			if r.Method == http.MethodPut {
				w.WriteHeader(c.status)
				fmt.Fprint(w, c.body)
			}
		}))
		err := mustNew(t, s.URL).Write(t.Context(), "m", Entry{Key: "k", Value: []byte("v")})
		s.Close()
		assert.Equal(t, "the methods after "+c.body, methods, c.methods)
		assert.Equal(t, "success after "+c.body, err == nil, c.status == http.StatusOK || methods == "PUTPOST")
	}
}
