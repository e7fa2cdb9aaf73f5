package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A toolchain is a release of Go on this machine, as "go env -json" describes it.
type toolchain struct {
	Root        string `json:"GOROOT"`
	ModuleCache string `json:"GOMODCACHE"`
}

// findToolchain returns the toolchain with a version such as go1.27.5. The go command on the PATH
// downloads it if necessary.
func findToolchain(ctx context.Context, version string) (toolchain, error) {
	var complaints strings.Builder
	env := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOMODCACHE")
	// An inherited GOROOT may belong to the Go that runs this command.
	env.Env = append(os.Environ(), "GOTOOLCHAIN="+version, "GOROOT=")
	env.Stderr = &complaints
	output, err := env.Output()
	if ctx.Err() != nil {
		return toolchain{}, context.Cause(ctx)
	}
	if err != nil {
		return toolchain{}, fmt.Errorf("the tests must be built with %s: put that release first on the PATH, "+
			"or let go download it through GOPROXY: %w\n%s", version, err, strings.TrimSpace(complaints.String()))
	}
	var found toolchain
	err = json.Unmarshal(output, &found)
	if err != nil {
		return toolchain{}, fmt.Errorf("cannot read the output of go env: %w", err)
	}
	return found, nil
}

// outsideModuleCache returns the toolchain under a name whose files an overlay may replace. Go
// allows no overlay below the module cache, so a downloaded toolchain gets a link in dir.
func (t toolchain) outsideModuleCache(dir string) (toolchain, error) {
	if !strings.HasPrefix(t.Root, filepath.Clean(t.ModuleCache)+string(filepath.Separator)) {
		return t, nil
	}
	link := filepath.Join(dir, "goroot")
	err := os.Symlink(t.Root, link)
	if err != nil {
		return toolchain{}, fmt.Errorf("cannot use the downloaded %s, so put that release first on the PATH: %w", pinnedVersion, err)
	}
	t.Root = link
	return t, nil
}

// standardLibrary returns the directory with the source of the standard library.
func (t toolchain) standardLibrary() string {
	return filepath.Join(t.Root, "src")
}

// command returns a call of the toolchain's own go command, which switches to no other toolchain.
func (t toolchain) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(t.Root, "bin", "go"), args...)
	cmd.Env = append(os.Environ(), "GOTOOLCHAIN=local", "GOROOT="+t.Root)
	return cmd
}
