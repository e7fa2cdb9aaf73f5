package escape

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Plain is like [Name] for a web page, where a text needs no quotes because it does not go to a
// shell.
func Plain(s string) string {
	s = beginning(s)
	if strings.TrimSpace(s) == "" {
		return `"` + Visible(s) + `"`
	}
	return Visible(s)
}

// Name is like [Short], but leaves ordinary text between its quotes as [Visible] does. It is for
// the sentences that both a terminal and a web page show.
func Name(s string) string {
	if b := beginning(s); !IsWord(b) && !strings.ContainsAny(b, `'\`) && Visible(b) == b {
		return "'" + b + "'"
	}
	return Short(s)
}

// Visible returns a text as one line for people to read. Unlike [Line], it leaves the spaces of all
// scripts as they are, and the characters that shape words and emoji. It escapes all else that is
// invisible, such as control characters, blank letters and changes of the writing direction.
func Visible(s string) string {
	var shown strings.Builder
	start := 0 // The text before this position has been written.
	for i := 0; i < len(s); {
		n := ordinaryAt(s, i)
		if n == 0 {
			_, size := utf8.DecodeRuneInString(s[i:])
			i += size
			continue
		}
		shown.WriteString(blankEscapes.Replace(Line(s[start:i])))
		shown.WriteString(s[i : i+n])
		i += n
		start = i
	}
	return shown.String() + blankEscapes.Replace(Line(s[start:]))
}

const (
	wordBreak = '\u200b' // This is the zero-width space.
	nonJoiner = '\u200c' // This is the half-space of Persian.
	joiner    = '\u200d'
	blackFlag = '\U0001f3f4'
)

// ordinaryAt returns the length of the ordinary text at a position that [Line] might escape, or 0.
// A character without width is ordinary only where it has a job. Elsewhere it would let two
// different names look the same.
func ordinaryAt(s string, i int) int {
	if s[i] < utf8.RuneSelf {
		return 0
	}
	r, size := utf8.DecodeRuneInString(s[i:])
	before, _ := utf8.DecodeLastRuneInString(s[:i])
	after, _ := utf8.DecodeRuneInString(s[i+size:])
	switch {
	case r == blackFlag:
		return size + regionLength(s[i+size:])
	case unicode.Is(unicode.Zs, r), isEmoji(r),
		(r == joiner || r == nonJoiner) && (takesJoiners(before) || takesJoiners(after)),
		r == wordBreak && unicode.In(before, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar):
		return size
	}
	return 0
}

// isEmoji covers whole blocks, because Go's tables lack the newest emoji.
func isEmoji(r rune) bool { return r >= 0x1f300 && r <= 0x1faff }

// takesJoiners reports whether a joiner beside a character can change its shape.
func takesJoiners(r rune) bool {
	const firstHebrew = 0x590 // The scripts before it, such as Latin and Cyrillic, need no joiners.
	return r >= firstHebrew && r != utf8.RuneError &&
		(isEmoji(r) || unicode.In(r, unicode.L, unicode.M, unicode.Nd, unicode.S))
}

// regionLength returns the length of the tag characters at the start of a text that turn a black
// flag into that of a region, such as Scotland, or 0.
func regionLength(s string) int {
	const firstTag, lastTag, endTag, maxBytes = 0xe0030, 0xe007a, 0xe007f, 7 * utf8.UTFMax
	for i, r := range s {
		if r == endTag && i > 0 {
			return i + utf8.RuneLen(r)
		}
		if r < firstTag || r > lastTag || i >= maxBytes {
			break
		}
	}
	return 0
}

// Fold returns the form in which a search compares texts. It ignores the letter case, the kind of a
// space and the characters without width, because a reader cannot tell which of them to type.
func Fold(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == wordBreak, r == nonJoiner, r == joiner:
			return -1
		case r >= utf8.RuneSelf && unicode.Is(unicode.Zs, r):
			return ' '
		}
		return unicode.ToLower(r)
	}, s)
}
