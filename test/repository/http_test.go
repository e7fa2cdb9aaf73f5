package repository

import (
	"path"
	"slices"
	"strconv"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// A program that only embeds a node does not link an HTTP server. One that serves package admin
// gets no profiles: net/http/pprof registers them in the default mux.
func TestLibraryBringsNoHTTPAndAdminNoProfiles(t *testing.T) {
	long.Only(t)
	imports := make(map[string][]string) // by package, without tests
	for _, s := range sources(t, ".go") {
		if s.isTest() {
			continue
		}
		for _, spec := range s.ast.Imports {
			name, _ := strconv.Unquote(spec.Path.Value)
			from := path.Join(module, s.room())
			imports[from] = append(imports[from], name)
		}
	}
	var reaches func(from, to string, seen map[string]bool) bool
	reaches = func(from, to string, seen map[string]bool) bool {
		if seen[from] {
			return false
		}
		seen[from] = true
		return inside(from, to) || slices.ContainsFunc(imports[from], func(next string) bool { return reaches(next, to, seen) })
	}
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{module, "net/http", false},
		{module, "expvar", false}, // it imports net/http
		{module + "/admin", "net/http/pprof", false},
		{module + "/client", "net/http/pprof", false},
		{module + "/admin", "embed", true}, // through two other packages
	} {
		if got := reaches(c.from, c.to, make(map[string]bool)); got != c.want {
			t.Errorf("%s imports %s: %v, want %v", c.from, c.to, got, c.want)
		}
	}
}
