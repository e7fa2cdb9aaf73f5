//go:build unix

package userkey

import (
	"io/fs"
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
		group.Go(func() { keys[i], errs[i] = load(home) })
	}
	group.Wait()
	for i, key := range keys {
		assert.Must(t, errs[i])
		assert.Equal(t, "the key", key.ID(), keys[0].ID())
	}
	files, err := os.ReadDir(home)
	assert.Must(t, err)
	assert.Equal(t, "the number of files", len(files), 1)

	other, err := load(t.TempDir())
	assert.Must(t, err)
	assert.Equal(t, "another home has the same key", other.ID() == keys[0].ID(), false)
}

func TestTheKeyOfAPrivateHomeIsSaved(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	key, source := Get()
	assert.Equal(t, "the source", source, Source{Path: filepath.Join(home, FileName)})
	saved, err := read(source.Path)
	assert.Must(t, err)
	assert.Equal(t, "the saved key", saved.ID(), key.ID())
	assert.Equal(t, "the key is that of the process", key == ofProcess(), false)
	assert.Must(t, Check(func(string) error { return fs.ErrPermission }))
}

func TestWithoutAPrivateFileTheKeyIsThatOfTheProcess(t *testing.T) {
	for want, spoil := range map[string]func(home, file string) error{
		"with the mode 0644":   func(_, file string) error { return os.Chmod(file, 0o644) },
		"with the mode 0777":   func(home, _ string) error { return os.Chmod(home, 0o777) },
		"contains no key":      func(_, file string) error { return os.Truncate(file, 0) },
		"no secret":            func(_, file string) error { return os.WriteFile(file, []byte("none\n"), 0o600) },
		"no such file":         func(home, _ string) error { return os.RemoveAll(home) },
		"is not defined":       func(string, string) error { return os.Unsetenv("HOME") },
		"not an absolute path": func(string, string) error { return os.Setenv("HOME", ".") }, //nolint:usetesting // The test restores it.
	} {
		home := t.TempDir()
		t.Setenv("HOME", home)
		_, source := Get()
		assert.Must(t, source.Err)
		assert.Must(t, spoil(home, source.Path))
		if err := Check(func(string) error { return nil }); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the check gives %v, want %q", err, want)
		}
		key, source := Get()
		if source.Err == nil || !strings.Contains(source.Err.Error(), want) {
			t.Errorf("the source is %v, want %q", source, want)
		}
		assert.Equal(t, "the key", key.ID(), ofProcess().ID())
	}
}

func TestCheckFindsThatNoKeyCanBeCreated(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	assert.WantError(t, "the check", Check(func(string) error { return fs.ErrPermission }), fs.ErrPermission)
}

// Under "sudo -E", root has the home directory of a user.
func TestNoKeyIsCreatedInTheHomeOfAnotherUser(t *testing.T) {
	home := "/"
	if os.Geteuid() == 0 {
		home = t.TempDir()
		assert.Must(t, os.Chown(home, 1234, 1234))
	}
	if _, err := load(home); err == nil || !strings.Contains(err.Error(), "another user") {
		t.Errorf("the error is %v", err)
	}
}
