package input

import (
	"iter"
	"strings"
	"unicode"
)

// Lines returns the lines of a text without their ends, numbered from 1. A line ends with LF or
// CRLF, and in a text without any LF with CR.
func Lines(text string) iter.Seq2[int, string] {
	end := "\n"
	if !strings.Contains(text, end) {
		end = "\r"
	}
	return func(yield func(int, string) bool) {
		for number, rest := 1, text; rest != ""; number++ {
			var line string
			line, rest, _ = strings.Cut(rest, end)
			if !yield(number, strings.TrimRight(line, "\r")) {
				return
			}
		}
	}
}

// IsBlank reports whether r is a space, or one of the invisible characters that copying leaves in a
// text: a space of no width, a mark of direction, the byte order mark of an appended file, or the
// end of a file of DOS.
func IsBlank(r rune) bool {
	return unicode.IsSpace(r) || strings.ContainsRune("\u200b\u200e\u200f\u2060\ufeff\x1a", r)
}

// Trim returns s without blanks around it.
func Trim(s string) string { return strings.TrimFunc(s, IsBlank) }

// Words splits s at blanks.
func Words(s string) []string { return strings.FieldsFunc(s, IsBlank) }

// CutComment splits a line before a # that is its first character or follows a blank. The value is
// trimmed.
func CutComment(line string) (value, comment string) {
	afterBlank := true
	for i, r := range line {
		if r == '#' && afterBlank {
			return Trim(line[:i]), line[i:]
		}
		afterBlank = IsBlank(r)
	}
	return Trim(line), ""
}

// Unquote returns s without the quotes around it, and whether it had any. It knows no escapes, so a
// text with the same quote inside is returned as it is.
func Unquote(s string) (string, bool) {
	for _, pair := range [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}} {
		rest, opens := strings.CutPrefix(s, pair[0])
		if inside, after, closes := strings.Cut(rest, pair[1]); opens && closes && after == "" {
			return inside, true
		}
	}
	return s, false
}

// Bare returns a value without a comment, and without blanks and quotes around it. It is for values
// that cannot contain these, such as addresses, numbers and keywords.
func Bare(s string) string {
	s, _ = CutComment(s)
	s, _ = Unquote(s)
	return Trim(s)
}

// CutKeyword returns s without a prefix of ASCII in any letter case, and whether it had the prefix.
func CutKeyword(s, prefix string) (rest string, ok bool) {
	if len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix) {
		return s[len(prefix):], true
	}
	return s, false
}
