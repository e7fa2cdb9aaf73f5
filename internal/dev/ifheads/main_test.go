package main

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestOnlyDeclarationsAndChecksOfErrorsMayStandInAHead(t *testing.T) {
	for statement, isFinding := range map[string]bool{
		"if done {}":                                false,
		"if n, ok := m[k]; ok {}":                   false,
		"if n, err = read(); err != nil {}":         false,
		"switch n := len(s); {}":                    false,
		"if c.advance(); c.isDone() {}":             true,
		"if n++; n > 3 {}":                          true,
		"if c.member = m; !m.Active() {}":           true,
		"if c.err = err; err == nil {}":             true,
		"if err = read(); err != nil && retries {}": true,
		"if done {} else if ch <- 1; full {}":       true,
		"switch running--; {}":                      true,
		"switch reset(); v.(type) {}":               true,
	} {
		var said strings.Builder
		assert.Must(t, report(&said, "f.go", strings.NewReader("package p\nfunc f() {\n"+statement+"\n}")))
		assert.Equal(t, statement, strings.HasPrefix(said.String(), "f.go:3:"), isFinding)
	}
}
