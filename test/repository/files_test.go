package repository

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Whoever imports the library gets the library and nothing else.
func TestRootModuleRequiresNothing(t *testing.T) {
	for _, complaint := range requirements(read(t, "go.mod")) {
		t.Error(complaint)
	}
	const head = "module m // require nothing\n\ngo 1.27.0\n"
	wantFound(t, "a good file", requirements([]byte(head)), "")
	for _, line := range []string{"require a.b/c v1.0.0", "require (", "replace a.b/c => ../c", "tool a.b/c"} {
		wantFound(t, line, requirements([]byte(head+line+"\n")), line)
	}
}

// requirements finds the lines of a go.mod file that bring in other modules.
func requirements(mod []byte) []string {
	var found []string
	for line := range bytes.Lines(mod) {
		line := strings.TrimSpace(string(line))
		if word, _, _ := strings.Cut(line, " "); slices.Contains([]string{"require", "replace", "tool"}, word) {
			found = append(found, "go.mod: "+line)
		}
	}
	return found
}
