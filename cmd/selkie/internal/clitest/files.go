package clitest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie"
)

// MustRead returns the content of a file.
func MustRead(t *testing.T, path string) string {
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
