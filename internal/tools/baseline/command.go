package baseline

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// Command returns a command that is killed with all its children when the context ends.
func Command(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.WaitDelay = 5 * time.Second
	killGroupOnCancel(cmd)
	return cmd
}

// Output runs a command and returns its trimmed output. If the command fails because its context
// has ended, the error is the cause of that.
func Output(ctx context.Context, cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	switch {
	case err == nil:
		return strings.TrimSpace(string(out)), nil
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	}
	return "", fmt.Errorf("%v: %w\n%s", cmd, err, strings.TrimSpace(stderr.String()))
}
