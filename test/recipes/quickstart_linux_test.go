package recipes

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// stableOutput removes from a command's output what differs between two runs: ages, the lines of a
// timeline, the URL's port and token, and the padding of columns.
func stableOutput(text string) string {
	varying := regexp.MustCompile(`(?m)^ +\d\d:\d\d:\d\d .*$|\b[\d.]+ ?s\b|\d+/#token=\w+`)
	return strings.Join(strings.Fields(varying.ReplaceAllString(text, "")), " ")
}

func TestQuickStartPrintsWhatItsPageShows(t *testing.T) {
	t.Parallel()
	m := newMachines(t, "laptop 10.0.0.2")[0].withHome()
	m.install("/bin/sh", "/usr/bin/sh")
	m.install("/bin/sleep", "/usr/bin/sleep")
	m.write("/dev/null", "", 0o666) // the input of background jobs
	m.mkdir("/tmp")
	c := m.command("sh")
	c.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID // so that its jobs end with it
	keyboard, err := c.StdinPipe()
	assert.Must(t, err)
	shell := m.start(c)

	typed := 0
	enter := func(commands string) (outputFile string) {
		typed++
		outputFile = fmt.Sprint("/output-", typed)
		m.write(outputFile, "", 0o644)
		background := ""
		if strings.HasPrefix(commands, "selkie see") { // it runs until Ctrl-C
			background = " &"
		}
		_, err := fmt.Fprintf(keyboard, "{\n%s} >%s 2>&1%s\necho done %d\n", commands, outputFile, background, typed)
		assert.Must(t, err)
		shell.await(fmt.Sprintf("^done %d$", typed))
		return outputFile
	}
	steps := regexp.MustCompile("```sh\n([^`]*)```\n(?:\n```text\n([^`]*)```)?").FindAllStringSubmatch(shipped(t, "docs/quickstart.md"), -1)
	if len(steps) < 8 {
		t.Fatalf("found only %d steps", len(steps))
	}
	for _, step := range steps {
		commands, want := step[1], step[2]
		output := enter(commands)
		// The test types faster than a person, so it may have to ask again.
		eventually(t, func() error {
			got := mustRead(t, m.outside(output))
			if stableOutput(got) == stableOutput(want) {
				return nil
			}
			if want != "" && !strings.HasPrefix(commands, "selkie see") {
				output = enter(commands)
			}
			return fmt.Errorf("%sprints\n%s\nbut the page shows\n%s", commands, got, want)
		})
	}
}
