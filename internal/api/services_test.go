package api

import (
	"strings"
	"testing"
)

func TestAWrongRegistrationIsRefusedWithItsField(t *testing.T) {
	for body, want := range map[string]string{
		`{"addr":"80","ttl_seconds":5}`:                                     "service is missing",
		`{"service":"Web","addr":"80","ttl_seconds":5}`:                     "service: ",
		`{"service":"web","ttl_seconds":5}`:                                 "addr is missing",
		`{"service":"web","addr":80,"ttl_seconds":5}`:                       "addr ",
		`{"service":"web","addr":"0","ttl_seconds":5}`:                      "addr: ",
		`{"service":"web","addr":"example.com:80","ttl_seconds":5}`:         "addr: ",
		`{"service":"web","addr":"224.0.0.1:80","ttl_seconds":5}`:           "addr: ",
		`{"service":"web","addr":"80"}`:                                     "ttl_seconds is missing",
		`{"service":"web","addr":"80","ttl_seconds":"5s"}`:                  "ttl_seconds ",
		`{"service":"web","addr":"80","ttl_seconds":0.5}`:                   "ttl_seconds must be from 1 to 86400",
		`{"service":"web","addr":"80","ttl_seconds":1e300}`:                 "ttl_seconds must be from 1 to 86400",
		`{"service":"web","addr":"80","ttl_seconds":5,"check":"exec=true"}`: "check is not known",
	} {
		if err := Decode([]byte(body), nil, new(RegisterRequest)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", body, err, want)
		}
	}
}
