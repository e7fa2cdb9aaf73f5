package swimtest

import (
	"strings"
	"testing"
)

// lastError keeps the format of an error instead of failing.
type lastError struct {
	testing.TB
	format string
}

func (e *lastError) Errorf(format string, _ ...any) { e.format = format }

func TestMergeNamesTheBrokenLaw(t *testing.T) {
	for want, merge := range map[string]func(a, b byte) byte{
		"":                func(a, b byte) byte { return a | b },
		"not idempotent":  func(a, b byte) byte { return a + b },
		"not commutative": func(a, _ byte) byte { return a },
		"not associative": func(a, b byte) byte { return (a + b) / 2 },
	} {
		e := &lastError{TB: t}
		Merge(e, func(_ string, a, b []byte) []byte { return []byte{merge(a[0], b[0])} }, "key", []byte{1}, []byte{8}, []byte{64})
		if got, _, _ := strings.Cut(e.format, ":"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
