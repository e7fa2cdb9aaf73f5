package storage

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestDeletedDirectoryIsCreatedAgainOnAFileSystemWithoutLocks(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "deleted")
	c := &claim{dir: Implicit{Path: dir}, log: slog.New(slog.DiscardHandler)}
	c.held.Store(true) // Such a file system leaves a claim that is held, and has no lock.
	assert.Must(t, c.take())
	defer c.Close()
	_, err := os.Stat(dir)
	assert.Must(t, err)
}
