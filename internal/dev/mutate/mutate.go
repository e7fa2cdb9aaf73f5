// Package mutate builds programs with known bugs, to prove that the simulator finds them. Each bug is
// a patch in bugs.txt, so the code itself has none of them. [Overlay] writes files for "go build
// -overlay" with all bugs, and [Plant] chooses one of them in the built program.
package mutate

import (
	_ "embed"
	"fmt"
	"strings"
)

//go:embed bugs.txt
var bugs string

// A Bug is one that can be planted.
type Bug struct {
	Number int    // from 1 on, without gaps
	Name   string // lower-case words with hyphens
	Does   string // a sentence about a program with this bug
	// Breaks are the promises, such as S1 or L7, of which the simulator should
	// find at least one broken.
	Breaks []string

	hunks []hunk
}

// A hunk replaces lines that occur once in a file.
type hunk struct{ file, old, new string }

// Bugs returns all bugs, in the order of their numbers.
func Bugs() []Bug { return read(bugs) }

// read reads the format that the head of bugs.txt describes.
func read(text string) (all []Bug) {
	for entry := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if strings.HasPrefix(entry, "#") {
			continue
		}
		description, patch, _ := strings.Cut(entry, "\n--- ")
		title, does, _ := strings.Cut(description, "\n")
		name, breaks, _ := strings.Cut(title, ": ")
		b := Bug{Number: len(all) + 1, Name: name, Does: does, Breaks: strings.Fields(breaks)}
		for part := range strings.SplitSeq(patch, "\n--- ") {
			b.hunks = append(b.hunks, readHunk(part))
		}
		all = append(all, b)
	}
	return all
}

// readHunk reads the name of a file and, below it, lines as in a diff.
func readHunk(text string) hunk {
	file, diff, _ := strings.Cut(text, "\n")
	h := hunk{file: file}
	for line := range strings.SplitSeq(diff, "\n") {
		if rest, added := strings.CutPrefix(line, "+"); added {
			h.new += rest + "\n"
		} else if rest, removed := strings.CutPrefix(line, "-"); removed {
			h.old += rest + "\n"
		} else {
			h.old += strings.TrimPrefix(line, " ") + "\n"
			h.new += strings.TrimPrefix(line, " ") + "\n"
		}
	}
	return h
}

// patch returns a source file with the bug.
func (b *Bug) patch(file, source string) (string, error) {
	source = "\n" + source
	for _, h := range b.hunks {
		if h.file != file {
			continue
		}
		if n := strings.Count(source, "\n"+h.old); n != 1 {
			return "", b.misfit(file, fmt.Sprintf("the file should have these lines once, and has them %d times:\n%s", n, h.old))
		}
		source = strings.Replace(source, "\n"+h.old, "\n"+h.new, 1)
	}
	return source[1:], nil
}

// misfit returns an error if the code has changed so that the bug does not fit.
func (b *Bug) misfit(file, why string) error {
	return fmt.Errorf("bug %s no longer fits %s. Change its patch in package mutate so that it does the same to the new code, "+
		"or delete it if the code can no longer have this bug: %s", b.Name, file, why)
}
