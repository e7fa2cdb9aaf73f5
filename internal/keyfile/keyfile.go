// Package keyfile parses the files in which agents and programs keep their keys. Such a file has a
// key in base64, or the word none, on each line. A retired key is followed by the time until which
// it is accepted.
package keyfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/transport/sealed"
)

// A Line is a line with a key, a comment, or an empty line.
type Line struct {
	Text    string // Text is the whole line if it has no key, and otherwise the comment after the key.
	IsKey   bool
	Key     sealed.Key
	Retired time.Time // Retired is when its acceptance ends, or zero if it is not retired.
}

// Primary returns the index of the first key that is not retired, or -1.
func Primary(lines []Line) int {
	return slices.IndexFunc(lines, func(l Line) bool { return l.IsKey && l.Retired.IsZero() })
}

// Parse reads the content of the file at path. At least one key must not be retired. Errors have
// the path and the line, but nothing of the content.
func Parse(path string, saved []byte) ([]Line, error) {
	text, err := input.Text(saved)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var lines []Line
	seen := make(map[sealed.Key]int)
	for number, line := range input.Lines(string(text)) {
		l, err := parseLine(strings.TrimLeft(line, "\ufeff"))
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, number, err)
		}
		if first := seen[l.Key]; l.IsKey && first != 0 {
			return nil, fmt.Errorf("%s:%d: key %v is in line %d already", path, number, l.Key.ID(), first)
		}
		if l.IsKey {
			seen[l.Key] = number
		}
		lines = append(lines, l)
	}
	if len(seen) == 0 {
		return nil, fmt.Errorf("%s contains no key: remove the file, and create it with 'selkie keygen'", path)
	}
	if Primary(lines) < 0 {
		return nil, fmt.Errorf("all keys in %s are retired: at least one must have no retired=TIME", path)
	}
	return lines, nil
}

func parseLine(text string) (l Line, err error) {
	before, _, _ := strings.Cut(text, "#")
	if strings.Contains(before, "\x00") {
		return l, errors.New("the line is not in UTF-8: save the file as UTF-8")
	}
	text = strings.ReplaceAll(text, "\x00", "") // A comment must not look like UTF-16 when it is written back.
	fields := input.Words(before)
	if len(fields) == 0 {
		return Line{Text: text}, nil
	}
	l.IsKey = true
	l.Text = text[len(before):]
	if strings.EqualFold(input.Bare(fields[0]), nokey.Name) {
		l.Key = nokey.Key
	} else if l.Key, err = sealed.ParseKey(input.Bare(fields[0])); err != nil {
		return l, errors.New("the line does not begin with a key: 32 bytes in base64")
	}
	for _, field := range fields[1:] {
		until, ok := input.CutKeyword(field, "retired=")
		if !ok {
			return l, fmt.Errorf("after key %v only retired= with a time and a # comment are allowed", l.Key.ID())
		}
		l.Retired, err = time.Parse(time.RFC3339, strings.ToUpper(input.Bare(until)))
		if year := l.Retired.UTC().Year(); err != nil || year < 1970 || year > 9999 {
			return l, fmt.Errorf("after retired= of key %v there must be a time such as 2006-01-02T15:04:05Z", l.Key.ID())
		}
	}
	return l, nil
}
