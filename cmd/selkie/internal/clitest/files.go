package clitest

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/durable"
)

// MustRead returns the content of a file.
func MustRead(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// PrivateFile writes a file into a new directory, and returns its path.
func PrivateFile(t *testing.T, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// SocketDir is like t.TempDir, but returns a path that is short enough for unix sockets. Their
// paths have at most 103 bytes on macOS, where TMPDIR alone takes half of that.
func SocketDir(t testing.TB) string {
	t.Helper()
	parent := "/tmp"
	if runtime.GOOS == "windows" || durable.CheckDir(parent) != nil {
		parent = os.TempDir()
	}
	dir, err := os.MkdirTemp(parent, "s") //nolint:usetesting // the path of t.TempDir is too long
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// NewKeyFile makes a key file with a mode.
func NewKeyFile(t *testing.T, path string, mode os.FileMode) {
	t.Helper()
	if err := os.WriteFile(path, []byte(selkie.NewKey().Reveal()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	Chmod(t, path, mode)
}

// Chmod sets the mode of a file.
func Chmod(t *testing.T, path string, mode os.FileMode) {
	t.Helper()
	if err := os.Chmod(path, mode); err != nil {
		t.Fatal(err)
	}
}

// Mkdir makes a directory with a mode, and returns its path.
func Mkdir(t *testing.T, path string, mode os.FileMode) string {
	t.Helper()
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	Chmod(t, path, mode)
	return path
}
