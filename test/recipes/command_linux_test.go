package recipes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// waitLimit is the timeout of all waits.
const waitLimit = time.Minute

// noUDP is a rule for nftables.
const noUDP = "meta l4proto udp drop"

var (
	part        = agenttest.Part
	programPath = agenttest.ProgramPath
)

// buildDir has the command that the tests run.
var buildDir string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "recipes")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	buildDir = dir
	m.Run()
}

var build = sync.OnceValue(func() error {
	said, err := exec.Command("go", "build", "-C", "../../cmd/selkie", "-o", buildDir, ".").CombinedOutput() //nolint:noctx // It serves all tests.
	if err != nil {
		return fmt.Errorf("the command cannot be built: %w: %s", err, said)
	}
	return nil
})

// builtCommand returns the path of the command selkie, which it builds at its first call.
func builtCommand(t testing.TB) string {
	t.Helper()
	assert.Must(t, build())
	return filepath.Join(buildDir, "selkie")
}

func skipUnlessReal(t testing.TB) {
	t.Helper()
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
}

// socketDir is like t.TempDir, but returns a path that is short enough for Unix sockets.
func socketDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "s") //nolint:usetesting // The path of t.TempDir is too long.
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, os.RemoveAll(dir)) })
	return dir
}

// wantError fails unless an error contains a text.
func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", what, err, want)
	}
}
