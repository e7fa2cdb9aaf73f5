package escape

import (
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestQuoteKeepsWords(t *testing.T) {
	for _, s := range []string{"web-3", "db_1.example.org", "10.0.0.5:7946", "[::1]:7946", "/var/lib", "björn", "東京", "אילת", "e\u0301"} {
		if got := Quote(s); got != s {
			t.Errorf("%q became %s", s, got)
		}
	}
	for s, want := range map[string]string{
		"":                        `""`,
		"-":                       `"-"`,
		"--force":                 `"--force"`,
		"a b":                     `"a b"`,
		"a,b":                     `"a,b"`,
		`a"b`:                     `"a\"b"`,
		"a\nb\tc\x00":             `"a\nb\tc\x00"`,
		"\x1b[2J":                 `"\x1b[2J"`,
		"\u202eevil":              `"\u202eevil"`,
		"\u009b2J":                `"\u009b2J"`,
		"a\xffb":                  `"a\xffb"`,
		"a\u00a0b":                `"a\u00a0b"`,
		"a\u3164b":                "\"a\u3164b\"",
		"\u0301a":                 "\"\u0301a\"",
		"$(reboot)":               `"\x24(reboot)"`,
		"`reboot`!":               `"\x60reboot\x60\x21"`,
		"x;y":                     `"x;y"`,
		strings.Repeat("x", 2000): `"` + strings.Repeat("x", 1000) + `"...(2000 bytes)`,
	} {
		if got := Quote(s); got != want {
			t.Errorf("%q became %s, want %s", s, got, want)
		}
	}
}

func FuzzQuote(f *testing.F) {
	f.Add("a b")
	f.Add("\x1b]0;x\a\u2028\xff$\\\"")
	f.Fuzz(func(t *testing.T, s string) {
		got := Quote(s)
		if !harmless(got) {
			t.Errorf("%q became %q", s, got)
		}
		if got == s || len(s) > maxQuoted {
			return
		}
		if back, err := strconv.Unquote(got); err != nil || back != s {
			t.Errorf("%q became %s, which says %q: %v", s, got, back, err)
		}
		if line := Line(s); !harmless(line) {
			t.Errorf("%q became the line %q", s, line)
		}
	})
}

// harmless reports whether a terminal prints a text, and does nothing else.
func harmless(s string) bool {
	return utf8.ValidString(s) && strings.IndexFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) < 0
}
