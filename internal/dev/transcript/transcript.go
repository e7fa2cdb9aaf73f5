// Package transcript runs tests that are text files of commands and their results, so that a change
// of behaviour is a diff.
//
// A line that begins with # is a comment, one that is indented by four spaces is a result, and any
// other line is a command. With the flag -rewrite, a test writes its present results into the
// files.
package transcript

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

var rewrite = flag.Bool("rewrite", false, "write the results into the transcripts in testdata")

// An Interpreter carries out a command, and returns the lines of its result.
type Interpreter func(words []string) []string

// Run checks the files in a directory. Each gets an interpreter of its own, and runs in virtual
// time.
func Run(t *testing.T, dir string, start func(*testing.T) Interpreter) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("there is no transcript in %s: %v", dir, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			assert.Must(t, err)
			want, got := normalize(string(text)), ""
			synctest.Test(t, func(t *testing.T) {
				got, err = replay(want, start(t))
				assert.Must(t, err)
			})
			switch {
			case t.Failed() || got == want:
			case *rewrite:
				assert.Must(t, os.WriteFile(path, []byte(got), 0o600))
			default:
				t.Errorf("%s: %s. To see the whole change, run the test with -rewrite, and then git diff.", path, firstDifference(want, got))
			}
		})
	}
}

// normalize ends each line with a single line feed.
func normalize(text string) string {
	return strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\n") + "\n"
}

// firstDifference describes where two transcripts that are not equal begin to differ.
func firstDifference(old, now string) string {
	before, after := strings.Split(old, "\n"), strings.Split(now, "\n")
	i := 0
	for i < min(len(before), len(after))-1 && before[i] == after[i] {
		i++
	}
	return fmt.Sprintf("line %d is %q, and would now be %q", i+1, before[i], after[i])
}

const indent = "    "

// replay returns a transcript with the present results in place of its own.
func replay(transcript string, do Interpreter) (string, error) {
	var result strings.Builder
	for i, line := range slices.Collect(strings.Lines(transcript)) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || line[0] == '#':
			result.WriteString(line)
		case strings.HasPrefix(line, indent) && words[0][0] != '#':
		case line[0] == ' ' || line[0] == '\t':
			return "", fmt.Errorf("line %d is indented, but is not a result: %q", i+1, line)
		default:
			result.WriteString(line)
			for _, said := range do(words) {
				result.WriteString(indent + said + "\n")
			}
		}
	}
	return result.String(), nil
}
