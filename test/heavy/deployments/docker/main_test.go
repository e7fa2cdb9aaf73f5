package docker

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// TestMain keeps the scenarios away from any engine but that of the sandbox.
func TestMain(m *testing.M) {
	if sandbox := os.Getenv("SANDBOX"); sandbox == "" || os.Getenv("DOCKER_CONFIG") != filepath.Join(sandbox, "client") {
		fmt.Fprintln(os.Stderr, "these tests need an engine of their own: run .ci/deploy docker")
		os.Exit(1)
	}
	m.Run()
}

// clone returns a shell in a directory of a copy of the working tree, so that recipes may write
// files.
func clone(t *testing.T, dir string) *recipe.Shell {
	t.Helper()
	root := t.TempDir()
	recipe.NewShell(t, recipe.Repository).Run(fmt.Sprintf(
		"git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -xC '%s'", root))
	shell := recipe.NewShell(t, filepath.Join(root, dir))
	shell.Run("CGO_ENABLED=0 GOFLAGS=-trimpath") // 'go run' finds what was compiled for the image
	return shell
}
