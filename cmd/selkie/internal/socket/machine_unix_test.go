//go:build unix

package socket

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
)

// TestSocketIsNotWhereEveryUserCanMoveIt: the directory is ours, but every user can write to its
// parent.
func TestSocketIsNotWhereEveryUserCanMoveIt(t *testing.T) {
	open := clitest.Mkdir(t, filepath.Join(clitest.SocketDir(t), "open"), 0o777)
	closed := clitest.SocketDir(t)
	m := machine{user: os.Geteuid(), run: t.TempDir(), temp: []string{open, closed}}
	if dir, err := m.take("1.sock"); err != nil || filepath.Dir(dir) != closed {
		t.Errorf("it takes %s, %v", dir, err)
	}
}

// wantFoundIn fails unless an agent listens in a directory, and commands find it there.
func wantFoundIn(t *testing.T, m machine, want string) {
	t.Helper()
	dir, err := m.take("1.sock")
	if err != nil || filepath.Dir(dir) != want {
		t.Fatalf("the agent takes %q (%v), want a directory in %s", dir, err, want)
	}
	at := Endpoint{Network: "unix", Addr: filepath.Join(dir, "1.sock")}
	l, err := at.Listen(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	m.isInit = false
	if s := m.look("*.sock"); len(s.Agents) != 1 || s.Agents[0] != at {
		t.Errorf("commands find %v after looking in %q, want %v", s.Agents, s.Looked, at)
	}
}

func TestDirectoryThatIsTooLongForASocketIsSkipped(t *testing.T) {
	long, short := filepath.Join(t.TempDir(), strings.Repeat("x", maxPath)), clitest.SocketDir(t)
	wantFoundIn(t, machine{user: os.Geteuid(), run: t.TempDir(), temp: []string{long, short}}, short)
}

// Kubernetes gives an emptyDir volume the mode 0777, without the sticky bit.
func TestOnlyProcessOneTakesAVolumeThatEveryUserMayChange(t *testing.T) {
	volume := clitest.Mkdir(t, filepath.Join(clitest.SocketDir(t), "tmp"), 0o777)
	m := machine{user: os.Geteuid(), run: os.DevNull, temp: []string{volume}}
	_, err := m.take("1.sock")
	clitest.WantError(t, "an ordinary process", err, "every user can write to the directory of")
	m.isInit = true
	wantFoundIn(t, m, volume)

	// It still prefers a directory that nobody else can move.
	closed := clitest.SocketDir(t)
	m.temp = append(m.temp, closed)
	wantFoundIn(t, m, closed)
}
