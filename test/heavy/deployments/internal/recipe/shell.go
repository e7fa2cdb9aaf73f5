package recipe

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// A Shell runs scripts with bash, one after another. Variables and functions last from one
// successful script to the next, as in a terminal.
type Shell struct {
	t     *testing.T
	dir   string
	state string // the file with the variables and functions
}

// NewShell returns a shell that works in dir.
func NewShell(t *testing.T, dir string) *Shell {
	t.Helper()
	s := &Shell{t: t, dir: dir, state: filepath.Join(t.TempDir(), "state")}
	// The reader's go command uses the workspace, which this module is not a part of.
	if err := os.WriteFile(s.state, []byte("unset GOWORK\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

// Try runs a script until a command fails, for at most [Patience]. It returns the standard output.
// The error includes the standard error.
func (s *Shell) Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience) // cleanups run scripts too
	defer cancel()
	const frame = "set -ae -o pipefail; . \"$0\"\n%s\n{ echo unset GOWORK; export -p; declare -f; } >\"$0\""
	bash := exec.CommandContext(ctx, "bash", "-c", fmt.Sprintf(frame, script), s.state)
	var stdout, stderr bytes.Buffer
	bash.Dir, bash.Stdout, bash.Stderr, bash.WaitDelay = s.dir, &stdout, &stderr, time.Second
	if err := bash.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s\n%w\n%s%s", script, err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

// Run is like Try, but ends the test if the script fails.
func (s *Shell) Run(script string) string {
	s.t.Helper()
	output, err := s.Try(script)
	if err != nil {
		s.t.Fatal(err)
	}
	return output
}

// Follow runs code blocks of the documentation, and returns the output of the last one.
func (s *Shell) Follow(blocks ...Block) (output string) {
	s.t.Helper()
	for _, block := range blocks {
		output = s.Run(block.Text(s.t))
	}
	return output
}
