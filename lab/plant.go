package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/lab/experiment"
)

// findBug returns a bug by its name or number.
func findBug(all []mutate.Bug, name string) (mutate.Bug, bool) {
	at := slices.IndexFunc(all, func(b mutate.Bug) bool { return b.Name == name || strconv.Itoa(b.Number) == name })
	if at < 0 {
		return mutate.Bug{}, false
	}
	return all[at], true
}

// withBugs calls run in a program that contains the planted bugs.
func (a *app) withBugs(ctx context.Context, run func() error) error {
	return a.patched(ctx, mutate.Buggy, mutate.Overlay, run)
}

// withVariants calls run in a program that can leave out parts of the protocol, if an
// experiment needs that.
func (a *app) withVariants(ctx context.Context, chosen []experiment.Experiment, run func() error) error {
	has := mutate.Switches || !slices.ContainsFunc(chosen, func(e experiment.Experiment) bool { return e.Variants })
	return a.patched(ctx, has, mutate.SwitchOverlay, run)
}

// An overlayFunc writes patched files to a directory, and returns the argument for go
// build -overlay.
type overlayFunc func(root, dir string) (string, error)

// patched calls run if this program has the patches. Otherwise it builds a program
// with them, and runs the same command line there.
func (a *app) patched(ctx context.Context, has bool, overlay overlayFunc, run func() error) error {
	if has {
		return run()
	}
	dir, err := os.MkdirTemp("", "lab")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program, err := buildPatched(ctx, dir, overlay)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return fail(exitFailed, "the program with the patches cannot be built: "+
			"run this in a checkout of the source, with Go installed\n%w", err)
	}
	again := exec.CommandContext(ctx, program, a.args...)
	again.Stdin, again.Stdout, again.Stderr = a.in, a.out, a.err
	// After an interrupt it prints its results and exits.
	again.Cancel = func() error { return again.Process.Signal(os.Interrupt) }
	err = again.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return &exitError{exit.ExitCode(), errSaid}
	}
	return err
}

// buildPatched builds this program with patches, in a directory.
func buildPatched(ctx context.Context, dir string, write overlayFunc) (program string, err error) {
	root, err := goTool(ctx, "list", "-f", "{{.Dir}}", module)
	if err != nil {
		return "", err
	}
	overlay, err := write(root, dir)
	if err != nil {
		return "", err
	}
	program = filepath.Join(dir, "lab")
	_, err = goTool(ctx, "build", "-overlay", overlay, "-o", program, module+"/lab")
	return program, err
}

// goTool runs the go command and returns its output.
func goTool(ctx context.Context, args ...string) (string, error) {
	output, err := exec.CommandContext(ctx, "go", args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s\n%w", bytes.TrimSpace(exit.Stderr), err)
	}
	return string(bytes.TrimSpace(output)), err
}
