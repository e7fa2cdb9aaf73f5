package releases

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// changesFile lists the answers that are meant to differ from those of the latest release.
const changesFile = "testdata/changed-answers.txt"

var tableFile = flag.String("table", "", "write the working tree's table of answers to this `file`")

// A table has an answer for each row, whose name is a situation, a moment and a question.
type table map[string]string

// This test is not parallel, because the other tests would take the CPU from its agents.
func TestAgentsAnswerAsBeforeInEachSituation(t *testing.T) {
	if _, err := exec.LookPath("dig"); err != nil {
		t.Skip(err)
	}
	Latest.prepare(t)
	Current.prepare(t)
	tables := observeAll(t, Latest, Current)
	if t.Failed() {
		return
	}
	if len(tables[Current]) == 0 {
		t.Skip("no situation has run")
	}
	t.Logf("comparing %d answers", len(tables[Current]))
	if *tableFile != "" {
		assert.Must(t, os.WriteFile(*tableFile, []byte(tables[Current].String()), 0o600))
	}

	for _, complaint := range judge(tables[Latest], tables[Current], readChanges(t).names()) {
		t.Error(complaint)
	}
}

// observeAll returns the table of each version. All scenes run at once, because they mostly wait.
func observeAll(t *testing.T, versions ...*Version) map[*Version]table {
	tables := make(map[*Version]table)
	for _, v := range versions {
		tables[v] = make(table)
	}
	var mu sync.Mutex
	var scenes sync.WaitGroup
	for situation := range situations {
		for _, v := range versions {
			scenes.Go(func() {
				t.Run(situation+" of "+v.Name, func(t *testing.T) {
					answers := observe(t, situation, v)
					mu.Lock()
					defer mu.Unlock()
					maps.Copy(tables[v], answers)
				})
			})
		}
	}
	scenes.Wait()
	return tables
}

// observe returns the answers of one version in one situation. It begins again if the machine was
// too slow to ask in time, but never because of an answer.
func observe(t *testing.T, situation string, v *Version) table {
	const attempts = 3
	for range attempts {
		s := newScene(t, situation, v)
		situations[situation](s)
		if !s.wasLate {
			return s.answers
		}
		t.Log("the early questions came too late")
	}
	t.Fatalf("in %d attempts, the machine was too busy to ask within %v", attempts, earlyUntil)
	return nil
}

func (t table) String() string {
	var text strings.Builder
	for _, row := range slices.Sorted(maps.Keys(t)) {
		fmt.Fprintf(&text, "%s: %s\n", row, t[row])
	}
	return text.String()
}

// judge complains of each difference that is not intended, and of each intended one that is
// missing.
func judge(old, current table, intended names) (complaints []string) {
	found := make(names)
	for row, answer := range current {
		if old[row] != answer {
			found[fmt.Sprintf("%s: %s => %s", row, old[row], answer)] = true
		}
	}
	for _, change := range lost(found, intended) {
		complaints = append(complaints, "changed answer: "+change)
	}
	for _, change := range lost(intended, found) {
		complaints = append(complaints, changesFile+" has an unused line: "+change)
	}
	return complaints
}

func readChanges(t *testing.T) intentions {
	text, err := os.ReadFile(changesFile)
	assert.Must(t, err)
	intended, err := parseChanges(string(text))
	assert.Must(t, err)
	return intended
}

// parseChanges reads paragraphs of changed answers. Each must begin with its reason, as a comment,
// and a line of the form "step: WORDS".
func parseChanges(text string) (intentions, error) {
	changes := make(intentions)
	hasReason, step := false, ""
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		words, isStep := strings.CutPrefix(line, "step:")
		switch {
		case line == "":
			hasReason, step = false, ""
		case strings.HasPrefix(line, "#"):
			hasReason = true
		case !hasReason:
			return nil, fmt.Errorf("%s:%d: the paragraph does not begin with a reason", changesFile, i+1)
		case isStep:
			step = strings.TrimSpace(words)
		case step == "":
			return nil, fmt.Errorf("%s:%d: the paragraph names no upgrade step", changesFile, i+1)
		default:
			changes[line] = step
		}
	}
	return changes, nil
}

func TestOnlyListedChangesOfAnswersPass(t *testing.T) {
	old := table{"same": "200", "listed": "503", "unlisted": "200"}
	current := table{"same": "200", "listed": "200", "unlisted": "503"}
	intended, err := parseChanges("# A reason.\nstep: Wait longer\nlisted: 503 => 200\nsame: 200 => 404\n")
	assert.Must(t, err)
	assert.Equal(t, "the step", intended["listed: 503 => 200"], "Wait longer")
	assert.Equal(t, "complaints", judge(old, current, intended.names()), []string{
		"changed answer: unlisted: 200 => 503",
		changesFile + " has an unused line: same: 200 => 404",
	})
}

func TestChangedAnswerNeedsAReasonAndAStep(t *testing.T) {
	const row = "row: 200 => 503\n"
	for text, want := range map[string]string{
		"# A reason for nothing.\n\n" + row:        ":3: the paragraph does not begin with a reason",
		"step: Wait\n" + row:                       ":1: the paragraph does not begin with a reason",
		"# A reason.\n" + row:                      ":2: the paragraph names no upgrade step",
		"# A reason.\nstep:\n" + row:               ":3: the paragraph names no upgrade step",
		"# One.\nstep: Wait\n\n# Another.\n" + row: ":5: the paragraph names no upgrade step",
	} {
		_, err := parseChanges(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
