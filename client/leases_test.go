package client

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestUnknownHoldersStayApartFromNoHolders(t *testing.T) {
	for _, body := range []string{
		`{"founded":true,"voters":[],"holders":null,"unavailable":"b is missing"}`,
		`{"founded":true,"voters":[],"holders":[],"grants_in_seconds":1.5}`,
	} {
		status, err := answering(t, http.StatusOK, body).Leader(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if again, err := json.Marshal(status); err != nil || string(again) != body {
			t.Errorf("%s became %s: %v", body, again, err)
		}
	}
}

func TestOnlyAnAnswerWithATokenAndATimeIsAGrant(t *testing.T) {
	for body, want := range map[string]Grant{
		`{"token":7,"valid_seconds":2.4}`:               {Token: 7, ValidFor: 2400 * time.Millisecond},
		`{"token":7,"valid_seconds":4,"give_way":true}`: {Token: 7, ValidFor: 4 * time.Second, GiveWay: true},
		`{"token":7}`:         {},
		`{"valid_seconds":4}`: {},
	} {
		got, err := answering(t, http.StatusOK, body).AcquireLease(t.Context(), "job", "me", 0)
		if got != want || (err == nil) != (want != Grant{}) {
			t.Errorf("%s: got %v, %v", body, got, err)
		}
	}
}

func TestGracefulClaimIsGrantedByAnOlderAgent(t *testing.T) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "graceful") {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"error":"invalid request: the field graceful is not known: the fields are holder, secret"}`)
			return
		}
		fmt.Fprint(w, `{"token":7,"valid_seconds":4}`)
	}))
	defer agent.Close()
	grant, err := mustNew(t, agent.URL).AcquireClaim(t.Context(), Claim{Lease: "job", Holder: "me", Graceful: true}, 0)
	if grant.Token != 7 || err != nil {
		t.Errorf("got %v, %v", grant, err)
	}
}
