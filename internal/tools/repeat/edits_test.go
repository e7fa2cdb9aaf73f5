package main

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// Tests download no toolchain, so this one is skipped unless the pinned toolchain is already there.
func TestEditsFitThePinnedToolchainAndKeepItsLineNumbers(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	pinned, err := findToolchain(t.Context(), pinnedVersion)
	if err != nil {
		t.Skip(err)
	}
	src := os.DirFS(pinned.standardLibrary())
	files, err := applyEdits(src, edits)
	assert.Must(t, err)
	for name, text := range files {
		original, err := fs.ReadFile(src, name)
		assert.Must(t, err)
		assert.Equal(t, "lines of "+name, strings.Count(text, "\n"), strings.Count(string(original), "\n"))
		_, err = parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		assert.Must(t, err)
	}
}

func TestEditsOfOneFileAddUp(t *testing.T) {
	files, err := applyEdits(fstest.MapFS{"a.go": {Data: []byte("one; two")}}, []edit{{"a.go", "one", "$0; more"}, {"a.go", "two", "2"}})
	assert.Must(t, err)
	assert.Equal(t, "files", files, map[string]string{"a.go": "one; more; 2"})
}

func TestErrorNamesEveryEditThatDoesNotFit(t *testing.T) {
	src := fstest.MapFS{"a.go": {Data: []byte("twice, twice")}}
	_, err := applyEdits(src, []edit{{"a.go", "twice", ""}, {"a.go", "never", ""}, {"gone.go", "text", ""}})
	assert.WantError(t, "applyEdits", err, errOtherRelease)
	wantParts(t, err.Error(), `a.go should contain "twice" once, but contains it 2 times`, `"never" once, but contains it 0 times`, "gone.go")
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}
