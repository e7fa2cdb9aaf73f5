package upgrade

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// names is a set of things that a version offers.
type names map[string]bool

// lost returns the names that are only in old, sorted.
func lost(old, current names) (gone []string) {
	for name := range old {
		if !current[name] {
			gone = append(gone, name)
		}
	}
	slices.Sort(gone)
	return gone
}

// guard reads one aspect of each version, and compares each release with the working tree. The breaks
// must be exactly the lines of testdata/breaks/RELEASE/ASPECT.txt, and none if there is no such file.
func guard[M ~map[string]V, V any](t *testing.T, aspect string, read func(*testing.T, *Version) M, compare func(old, current M) []string) {
	t.Parallel()
	current := read(t, Current)
	for _, release := range Releases {
		t.Run(release.Name, func(t *testing.T) {
			old := read(t, release)
			if len(old) == 0 {
				t.Fatal("found nothing to compare")
			}
			t.Logf("comparing %d items", len(old))
			found := make(names)
			for _, line := range compare(old, current) {
				found[line] = true
			}
			file := filepath.Join("testdata", "breaks", release.Name, aspect+".txt")
			known := knownBreaks(t, file)
			for _, line := range lost(found, known) {
				t.Errorf("gone or changed: %s", line)
			}
			for _, line := range lost(known, found) {
				t.Errorf("%s has an unused line: %s", file, line)
			}
		})
	}
}

func knownBreaks(t *testing.T, file string) names {
	text, err := os.ReadFile(file)
	if !os.IsNotExist(err) {
		assert.Must(t, err)
	}
	known := make(names)
	for line := range strings.SplitSeq(string(text), "\n") {
		if line != "" && !strings.HasPrefix(line, "#") {
			known[line] = true
		}
	}
	return known
}
