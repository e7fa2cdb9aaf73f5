//go:build unix

package socket

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestOnlyOtherUsersFindTheAppSocket(t *testing.T) {
	m := machine{run: clitest.SocketDir(t)}
	assert.Must(t, os.Mkdir(m.appDir(), 0o750))
	at := Endpoint{Network: "unix", Addr: filepath.Join(m.appDir(), "1.sock")}
	l, err := at.ListenForGroup(t.Context())
	assert.Must(t, err)
	defer l.Close()
	info, err := os.Stat(at.Addr)
	assert.Must(t, err)
	assert.Equal(t, "the mode", info.Mode().Perm(), 0o660)

	for user, want := range map[int]int{0: 0, os.Geteuid(): 0, os.Geteuid() + 1: 1} {
		m.user = user
		assert.Equal(t, "the agents", len(m.look("*.sock").Agents), want)
	}
}

func TestSearchTellsOfAccessToTheSocketOfAStoppedService(t *testing.T) {
	m := machine{run: t.TempDir(), user: os.Geteuid() + 1}
	assert.Equal(t, "the access without the directory", m.look("*.sock").MayUseApp, false)
	assert.Must(t, os.Mkdir(m.appDir(), 0o750))
	for user, want := range map[int]bool{0: false, os.Geteuid(): false, os.Geteuid() + 1: true} {
		m.user = user
		assert.Equal(t, "the access", m.look("*.sock").MayUseApp, want)
	}
}

func TestAppSocketIsNotOpenedWhereOthersCouldReplaceIt(t *testing.T) {
	dir := clitest.SocketDir(t)
	assert.Must(t, os.Chmod(dir, 0o770))
	if l, err := (Endpoint{Network: "unix", Addr: filepath.Join(dir, "1.sock")}).ListenForGroup(t.Context()); err == nil {
		l.Close()
		t.Error("the socket is open")
	}
}
