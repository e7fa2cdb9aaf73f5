package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/selkie-go/selkie/internal/tools/baseline"
)

// probeDir is where the source of the probe is, from the top of a tree.
const probeDir = "internal/tools/headline/probe"

// buildProbes builds the probe of the working tree twice: against the chosen release, and against
// the working tree. All files are created in dir.
func buildProbes(ctx context.Context, dir, choice string, progress io.Writer) (release, current probe, err error) {
	releaseTree, currentTree, err := baseline.Trees(ctx, dir, choice, probeDir)
	if err != nil {
		return release, current, err
	}
	release = probe{name: releaseTree.Name, path: filepath.Join(dir, "probe-release")}
	current = probe{name: currentTree.Name, path: filepath.Join(dir, "probe-current")}

	fmt.Fprintf(progress, "Building the probe against %s and the working tree.\n", release.name)
	err = releaseTree.Build(ctx, probeDir, release.path, "build")
	if ctx.Err() != nil {
		return release, current, context.Cause(ctx)
	}
	if err != nil {
		return release, current, fmt.Errorf("cannot build the probe against %s: %w", release.name, err)
	}
	return release, current, currentTree.Build(ctx, probeDir, current.path, "build")
}
