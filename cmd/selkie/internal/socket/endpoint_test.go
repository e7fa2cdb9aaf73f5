package socket

import (
	"path/filepath"
	"testing"
)

func TestAdminIsReadAsTyped(t *testing.T) {
	for typed, want := range map[string]string{
		"7000": "7000.sock", ":7000": "7000.sock", " 127.0.0.1:7000\r": "7000.sock", "LocalHost:7000": "7000.sock",
		"127.0.0.1": "7946.sock", "::1": "7946.sock", "localhost": "7946.sock",
		`"HTTP://a:1/"`: "a:1", "http://a": "a:80", "http://[::1]": "[::1]:80", "http://:1": ":1",
		// An agent of this machine must not stand in for that of another one.
		"192.0.2.1": "", "192.0.2.1:7946": "", "[2001:db8::1]:7946": "", "web-3": "", "web-3:7946": "",
		"0": "", "79466": "", "http://a:79466": "", "http://": "",
	} {
		e, err := Parse(typed, func(name string) (Endpoint, error) { return Endpoint{Addr: name}, nil })
		if e.Addr != want || (err != nil) != (want == "") {
			t.Errorf("%q: %v, %v", typed, e.Addr, err)
		}
	}
}

func TestParseReadsWhatStringWrites(t *testing.T) {
	for _, name := range []string{"a.sock", "100%", "a%20b", "a#b", "a?b", "a b"} {
		want := Endpoint{Network: "unix", Addr: filepath.Join(t.TempDir(), name)}
		if got, err := Parse(want.String(), nil); got != want || err != nil {
			t.Errorf("%v is read as %v, %v", want, got, err)
		}
	}
}
