package agenttest

import (
	"errors"
	"os/exec"
	"strconv"
)

// Script is the part of a testscript.TestScript that [Exits] needs. The root module cannot import
// that package.
type Script interface {
	Exec(command string, args ...string) error
	Fatalf(format string, args ...any)
}

// Exits implements the script command "exits CODE command [args...]", which fails unless the
// command ends with that exit code.
func Exits[S Script](ts S, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE command [args...]")
	}
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		exit, ok := errors.AsType[*exec.ExitError](err)
		if !ok {
			ts.Fatalf("%v", err)
		}
		got = exit.ExitCode()
	}
	if strconv.Itoa(got) != args[0] {
		ts.Fatalf("exit code %d, want %s", got, args[0])
	}
}
