package releases

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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

// guard reads one aspect of the latest release and of the working tree, and compares them. The
// breaks must be exactly those in testdata/breaks/ASPECT.txt, and none if there is no such file.
// The versions are read at the same time, because each agent with leases waits 30 seconds before
// its first grant.
func guard[M ~map[string]V, V any](t *testing.T, aspect string, read func(*testing.T, *Version) M, compare func(old, current M) []string) {
	t.Parallel()
	var old, current M
	var reading sync.WaitGroup
	reading.Go(func() {
		t.Run(Latest.Name, func(t *testing.T) { old = read(t, Latest) })
	})
	t.Run(Current.Name, func(t *testing.T) { current = read(t, Current) })
	reading.Wait()
	if t.Failed() {
		return
	}
	if len(old) == 0 || len(current) == 0 {
		t.Fatal("found nothing to compare")
	}
	t.Logf("comparing %d items", len(old))
	wantBreaks(t, filepath.Join("testdata", "breaks", aspect+".txt"), compare(old, current))
}

// wantBreaks fails the test unless the breaks are exactly the lines of a file.
func wantBreaks(t *testing.T, file string, breaks []string) {
	found, known := make(names), knownBreaks(t, file)
	for _, line := range breaks {
		found[line] = true
	}
	for _, line := range lost(found, known) {
		t.Errorf("gone or changed: %s", line)
	}
	for _, line := range lost(known, found) {
		t.Errorf("%s has an unused line: %s", file, line)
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
