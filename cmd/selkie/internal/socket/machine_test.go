package socket

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestWindowsUsesOnlyTheTemporaryDirectoryOfTheUser(t *testing.T) {
	temp := t.TempDir()
	m := machine{user: -1, run: "/run", temp: []string{temp, "/tmp"}}
	if got, want := m.dirs(), []string{filepath.Join(temp, "selkie")}; !slices.Equal(got, want) {
		t.Errorf("the directories are %q, want %q", got, want)
	}
}
