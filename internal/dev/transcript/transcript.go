// Package transcript runs tests that are text files of commands and their results, so that a change of behaviour is a diff.
//
// A line that begins with # is a comment, an indented line is a result, and any other line is a command. With the flag
// -rewrite, a test writes its present results into the files.
package transcript

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

var rewrite = flag.Bool("rewrite", false, "write the results into the transcripts in testdata")

// An Interpreter carries out a command, and returns the lines of its result.
type Interpreter func(words []string) []string

// Run checks the files in a directory. Each gets an interpreter of its own, and runs in virtual time.
func Run(t *testing.T, dir string, start func(*testing.T) Interpreter) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("there is no transcript in %s: %v", dir, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			want, err := os.ReadFile(path)
			assert.Must(t, err)
			var got string
			synctest.Test(t, func(t *testing.T) { got = replay(string(want), start(t)) })
			if *rewrite {
				assert.Must(t, os.WriteFile(path, []byte(got), 0o600))
			} else if got != string(want) {
				t.Errorf("the transcript has changed; -rewrite shows the diff. It is now:\n%s", got)
			}
		})
	}
}

// replay returns a transcript with the present results in place of its own.
func replay(transcript string, do Interpreter) string {
	var result strings.Builder
	for line := range strings.Lines(transcript) {
		if strings.HasPrefix(line, " ") {
			continue
		}
		result.WriteString(line)
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		for _, said := range do(words) {
			result.WriteString("    " + said + "\n")
		}
	}
	return result.String()
}
