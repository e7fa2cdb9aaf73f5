package escape

import (
	"os/exec"
	"runtime"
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
}

var quotedTexts = map[string]string{
	"":               `''`,
	"--force":        `'--force'`,
	"Sale! Now $5":   `'Sale! Now $5'`,
	"`id` $(id); id": "'`id` $(id); id'",
	`{"rate": 100}`:  `'{"rate": 100}'`,
	"Bob's laptop":   `"Bob's laptop"`,
	"'; echo $0; '":  `$'\x27; echo $0; \x27'`,
	`\'; id; "`:      `$'\\\x27; id; "'`,
	`a\nb`:           `$'a\\nb'`,
	"a\nb!":          `$'a\nb!'`,
	`dir\`:           `$'dir\\'`,
	"\x1b[2J":        `$'\x1b[2J'`,
	"a\xffz":         `$'a\xffz'`,
	"\u202eevil":     `$'\u202eevil'`,
	"a\u200bz":       `$'a\u200bz'`,
	"a\u3164z":       `$'a\u3164z'`,
}

func TestQuoteKeepsPrintableTextReadable(t *testing.T) {
	for s, want := range quotedTexts {
		if got := Quote(s); got != want {
			t.Errorf("%q became %s, want %s", s, got, want)
		}
	}
	if got, want := Quote(strings.Repeat("x", 2000)), "'"+strings.Repeat("x", 1000)+"'...(2000 bytes)"; got != want {
		t.Errorf("a long text became %s", got)
	}
}

func TestAShellReadsAQuotedTextAsOneWord(t *testing.T) {
	for _, shell := range []string{"bash", "dash"} {
		t.Run(shell, func(t *testing.T) {
			path, err := exec.LookPath(shell)
			if err != nil || runtime.GOOS == "windows" {
				t.Skip("the shell is not installed")
			}
			for s := range quotedTexts {
				quoted := Quote(s)
				got, err := exec.CommandContext(t.Context(), path, "-c", "printf '<%s>' "+quoted).CombinedOutput()
				// Older shells do not know $'...', and \u depends on the locale.
				isExact := quoted[0] != '$' || shell == "bash" && !strings.Contains(quoted, `\u`)
				if err != nil || strings.Count(string(got), "<") != 1 || !strings.HasSuffix(string(got), ">") || isExact && string(got) != "<"+s+">" {
					t.Errorf("%s was read as %q: %v", quoted, got, err)
				}
			}
		})
	}
}

func TestDoubleQuoteKeepsTheFormThatHandlersReceive(t *testing.T) {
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
		if got := DoubleQuote(s); got != want {
			t.Errorf("%q became %s, want %s", s, got, want)
		}
	}
}

func FuzzQuote(f *testing.F) {
	f.Add("a b")
	f.Add("\x1b]0;x\a\u2028\xff$\\\"")
	f.Fuzz(func(t *testing.T, s string) {
		if listed := Quote(s); !harmless(listed) || len(s) <= maxQuoted && unquote(listed) != s {
			t.Errorf("%q is listed as %q", s, listed)
		}
		got := DoubleQuote(s)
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

// unquote reverses [Quote]. It returns nothing if a shell could expand the word or find the end of
// its quotes early.
func unquote(word string) string {
	if IsWord(word) {
		return word
	}
	word, hasEscapes := strings.CutPrefix(word, "$")
	inside := word[1 : len(word)-1]
	switch {
	case word[0] == '"' && strings.ContainsAny(inside, "\"\\$`!"), word[0] == '\'' && strings.Contains(inside, "'"):
		return ""
	case hasEscapes:
		inside, _ = strconv.Unquote(`"` + strings.ReplaceAll(inside, `"`, `\"`) + `"`)
	}
	return inside
}

// harmless reports whether a terminal prints a text, and does nothing else.
func harmless(s string) bool {
	return utf8.ValidString(s) && strings.IndexFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) < 0
}
