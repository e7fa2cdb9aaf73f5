//go:build unix

package socket

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
)

// TestSocketIsNotWhereEveryUserCanMoveIt: the directory is ours, but every user can write to its
// parent.
func TestSocketIsNotWhereEveryUserCanMoveIt(t *testing.T) {
	open := clitest.Mkdir(t, filepath.Join(t.TempDir(), "open"), 0o777)
	closed := t.TempDir()
	m := machine{user: os.Geteuid(), run: t.TempDir(), temp: []string{open, closed}}
	if dir, err := m.take(); err != nil || filepath.Dir(dir) != closed {
		t.Errorf("it takes %s, %v", dir, err)
	}
}
