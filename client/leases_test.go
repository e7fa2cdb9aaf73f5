package client

import (
	"encoding/json"
	"net/http"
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
