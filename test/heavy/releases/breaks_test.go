package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// breaksDir has a file for each aspect with intended breaks.
const breaksDir = "testdata/breaks"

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
	wantBreaks(t, filepath.Join(breaksDir, aspect+".txt"), compare(old, current))
}

// wantBreaks fails the test unless the breaks are exactly those in a file.
func wantBreaks(t *testing.T, file string, breaks []string) {
	found, known := make(names), readBreaks(t, file).names()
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

func readBreaks(t *testing.T, file string) intentions {
	text, err := os.ReadFile(file)
	if !os.IsNotExist(err) {
		assert.Must(t, err)
	}
	intended, err := parseBreaks(file, string(text))
	assert.Must(t, err)
	return intended
}

// parseBreaks reads lines of the form "BREAK | WORDS", between which there may be comments.
func parseBreaks(file, text string) (intentions, error) {
	const separator = " | "
	intended := make(intentions)
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		end := strings.LastIndex(line, separator) // A break may quote a union of types.
		if end < 0 {
			return nil, fmt.Errorf("%s:%d: the line does not end with %q and words of its upgrade step", file, i+1, separator)
		}
		intended[line[:end]] = line[end+len(separator):]
	}
	return intended, nil
}

func TestBreakIsListedWithWordsOfItsStep(t *testing.T) {
	intended, err := parseBreaks("api.txt", "# A comment.\n\nOld: removed | `Old`\nT: was int | uint | the type `T`\n")
	assert.Must(t, err)
	assert.Equal(t, "breaks", intended, intentions{"Old: removed": "`Old`", "T: was int | uint": "the type `T`"})

	for _, line := range []string{"Old: removed", "Old: removed | "} {
		_, err := parseBreaks("api.txt", "# A comment.\n"+line)
		if err == nil || !strings.Contains(err.Error(), "api.txt:2:") {
			t.Errorf("%q: got %v, want an error for line 2", line, err)
		}
	}
}
