//go:build unix

package userkey

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestProcessesThatStartTogetherGetOneKey(t *testing.T) {
	home := t.TempDir()
	keys := make([]sealed.Key, 8)
	errs := make([]error, len(keys))
	var group sync.WaitGroup
	for i := range keys {
		group.Go(func() { keys[i], errs[i] = Load(home) })
	}
	group.Wait()
	for i, key := range keys {
		assert.Must(t, errs[i])
		assert.Equal(t, "the key", key.ID(), keys[0].ID())
	}
	files, err := os.ReadDir(home)
	assert.Must(t, err)
	assert.Equal(t, "the number of files", len(files), 1)

	other, err := Load(t.TempDir())
	assert.Must(t, err)
	assert.Equal(t, "another home has the same key", other.ID() == keys[0].ID(), false)
}

func TestAKeyThatOthersCouldKnowIsRefused(t *testing.T) {
	for want, spoil := range map[string]func(home, file string) error{
		"with the mode 0644": func(_, file string) error { return os.Chmod(file, 0o644) },
		"with the mode 0777": func(home, _ string) error { return os.Chmod(home, 0o777) },
		"contains no key":    func(_, file string) error { return os.Truncate(file, 0) },
	} {
		home := t.TempDir()
		_, err := Load(home)
		assert.Must(t, err)
		assert.Must(t, spoil(home, filepath.Join(home, FileName)))
		if err = Check(home, func(string) error { return nil }); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the check gives %v, want %q", err, want)
		}
		if _, err = Load(home); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

// Under "sudo -E", root has the home directory of a user.
func TestNoKeyIsCreatedInTheHomeOfAnotherUser(t *testing.T) {
	home := "/"
	if os.Geteuid() == 0 {
		home = t.TempDir()
		assert.Must(t, os.Chown(home, 1234, 1234))
	}
	if _, err := Load(home); err == nil || !strings.Contains(err.Error(), "another user") {
		t.Errorf("the error is %v", err)
	}
}
