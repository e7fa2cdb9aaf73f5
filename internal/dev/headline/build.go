package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// probeDir is where the source of the probe is, from the top of a tree.
const probeDir = "internal/dev/headline/probe"

// buildProbes builds the probe of the working tree twice: against the chosen release, and against
// the working tree. All files are created in dir.
func buildProbes(ctx context.Context, dir, choice string, progress io.Writer) (release, current probe, err error) {
	top, err := output(ctx, command(ctx, ".", "git", "rev-parse", "--show-toplevel"))
	if err != nil {
		return release, current, err
	}
	list, err := os.ReadFile(filepath.Join(top, releasesFile))
	if err != nil {
		return release, current, err
	}
	revision, name, err := findRelease(string(list), choice)
	if err != nil {
		return release, current, err
	}
	release = probe{name: name, path: filepath.Join(dir, "probe-release")}
	current = probe{name: "working tree", path: filepath.Join(dir, "probe-current")}

	fmt.Fprintf(progress, "Building the probe against %s and the working tree.\n", name)
	tree := filepath.Join(dir, "release")
	err = extract(ctx, top, revision, tree)
	if err != nil {
		return release, current, err
	}
	err = replaceDir(filepath.Join(tree, probeDir), filepath.Join(top, probeDir))
	if err != nil {
		return release, current, err
	}
	err = build(ctx, tree, release.path)
	if ctx.Err() != nil {
		return release, current, context.Cause(ctx)
	}
	if err != nil {
		return release, current, fmt.Errorf("cannot build the probe, which needs release 0.2 or later, against %s: %w", name, err)
	}
	return release, current, build(ctx, top, current.path)
}

// extract writes the files of a revision into the new directory tree.
func extract(ctx context.Context, repository, revision, tree string) error {
	commit, err := output(ctx, command(ctx, repository, "git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}"))
	if err != nil {
		return fmt.Errorf("%s is neither a release such as 0.3 nor a known revision (in a shallow clone, run git fetch --unshallow --tags): %w", revision, err)
	}
	archive := tree + ".tar"
	_, err = output(ctx, command(ctx, repository, "git", "archive", "--prefix", filepath.Base(tree)+"/", "-o", archive, commit))
	if err != nil {
		return err
	}
	_, err = output(ctx, command(ctx, filepath.Dir(tree), "tar", "-xf", archive))
	return err
}

// replaceDir makes dst a copy of src.
func replaceDir(dst, src string) error {
	err := os.RemoveAll(dst)
	if err != nil {
		return err
	}
	return os.CopyFS(dst, os.DirFS(src))
}

// build compiles the probe of a tree. With -trimpath the build cache works although the release is in
// another directory each time, and with GOTMPDIR an interrupted build leaves nothing behind.
func build(ctx context.Context, tree, binary string) error {
	cmd := command(ctx, tree, "go", "build", "-trimpath", "-buildvcs=false", "-o", binary, "./"+probeDir)
	cmd.Env = append(cmd.Environ(), "GOWORK=off", "GOTMPDIR="+filepath.Dir(binary))
	_, err := output(ctx, cmd)
	return err
}
