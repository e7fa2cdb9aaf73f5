package servicetag

import (
	"net/netip"
	"strings"
	"testing"
	"unicode/utf8"
)

var host = netip.MustParseAddr("10.0.0.7")

func TestNames(t *testing.T) {
	for name, want := range map[string]bool{
		"web": true, "9": true, "a-1": true, strings.Repeat("a", 62): true,
		"": false, "Web": false, "-a": false, "a-": false, "a.b": false, "a_b": false, "é": false, "a\n": false, strings.Repeat("a", 63): false,
	} {
		if err := CheckName(name); (err == nil) != want {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestParse(t *testing.T) {
	for value, want := range map[string]string{
		"0.0.0.0:80":            "10.0.0.7:80|",
		"[::]:80 status 503":    "10.0.0.7:80|status 503",
		"[::ffff:0.0.0.0]:80":   "10.0.0.7:80|",
		"[::ffff:10.0.0.1]:80 ": "10.0.0.1:80|",
		"[fd00::1]:443  ":       "[fd00::1]:443| ",

		"": "", "80": "", ":80": "", "10.0.0.1": "", "10.0.0.1:0": "", "10.0.0.1:65536": "", "web:80": "",
		" 10.0.0.1:80": "", "[fe80::1%eth0]:80": "", "224.0.0.1:80": "", "10.0.0.1:80\tbad": "",
	} {
		got := ""
		if at, failure, ok := Parse("web", value, host); ok {
			got = at.String() + "|" + failure
		}
		if got != want {
			t.Errorf("%q is read as %q, want %q", value, got, want)
		}
	}
}

func FuzzTag(f *testing.F) {
	f.Add("web", "0.0.0.0:80 "+strings.Repeat("€", 100))
	f.Add("a", "[fd00::1]:1 "+strings.Repeat("\x80", 300))
	f.Fuzz(func(t *testing.T, name, value string) {
		at, failure, ok := Parse(name, value, host)
		if !ok {
			return
		}
		_, whole, _ := strings.Cut(value, " ")
		if len(failure) > MaxReason || (failure == "") != (whole == "") || utf8.ValidString(whole) && !utf8.ValidString(failure) {
			t.Errorf("%q is cut to %q", whole, failure)
		}
		if again, same, _ := Parse(name, Format(at, failure), netip.Addr{}); again != at || same != failure || CheckAddr(at) != nil {
			t.Errorf("%v %q is read back as %v %q", at, failure, again, same)
		}
	})
}
