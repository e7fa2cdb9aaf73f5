package cli

import (
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// RuneWidth returns the number of terminal cells that a character takes.
func RuneWidth(r rune) int {
	switch kind := width.LookupRune(r).Kind(); {
	case unicode.In(r, unicode.Mn, unicode.Me):
		return 0
	case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
		return 2
	}
	return 1
}

// Width returns the number of terminal cells that a text takes.
func Width(text string) (cells int) {
	for _, r := range text {
		cells += RuneWidth(r)
	}
	return cells
}

// fit returns the length in bytes of the longest prefix of a text that takes at most limit cells.
func fit(text string, limit int) int {
	for i, r := range text {
		if limit -= RuneWidth(r); limit < 0 {
			return i
		}
	}
	return len(text)
}

// Shorten cuts a text to at most limit cells, and marks the cut with an ellipsis.
func Shorten(text string, limit int) string {
	if fit(text, limit) == len(text) {
		return text
	}
	return text[:fit(text, limit-1)] + "…"
}

// Wrap breaks a line at spaces so that no part takes more than limit cells. All parts but the first
// are indented by indent spaces, or by half of the limit if that is less. A word that does not fit
// on a line of its own is split.
func Wrap(line string, limit, indent int) []string {
	limit = max(limit, 4) // room for the indent and a wide character
	indent = min(indent, limit/2)
	var parts []string
	for line = strings.TrimRight(line, " "); ; {
		cut := fit(line, limit)
		if cut == len(line) {
			return append(parts, line)
		}
		if space := strings.LastIndexByte(line[:cut+1], ' '); space > indent {
			cut = space
		}
		parts = append(parts, strings.TrimRight(line[:cut], " "))
		line = strings.Repeat(" ", indent) + strings.TrimLeft(line[cut:], " ")
	}
}
