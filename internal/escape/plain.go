package escape

import "strings"

// Plain is like [Short] for a web page, where a text needs no quotes because it does not go to a
// shell.
func Plain(s string) string {
	s = beginning(s)
	if strings.TrimSpace(s) == "" {
		return `"` + Visible(s) + `"`
	}
	return Visible(s)
}

// Visible is like [Line], but also escapes the letters that are invisible.
func Visible(s string) string { return blankEscapes.Replace(Line(s)) }
