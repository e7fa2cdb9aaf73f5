package socket

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
)

func TestDirectoryOfAnotherUserIsNotTaken(t *testing.T) {
	temp, run := clitest.OpenTemp(t), clitest.SocketDir(t)
	theirs := filepath.Join(temp, "selkie-0")
	clitest.AsNobody(t, func() error { return os.Mkdir(theirs, 0o700) })
	m := machine{user: 0, run: run, temp: []string{temp}}
	if dir, err := m.take("1.sock"); err != nil || dir != filepath.Join(run, "selkie") {
		t.Errorf("got %s, %v", dir, err)
	}
	// Other users have no other directory.
	if err := os.Chown(filepath.Join(run, "selkie"), clitest.Nobody, clitest.Nobody); err != nil {
		t.Fatal(err)
	}
	m.run = filepath.Join(run, "selkie") + "/none\x00"
	_, err := m.take("1.sock")
	clitest.WantError(t, "taking", err, theirs+" (belongs to user nobody)")
	clitest.WantError(t, "taking", err, "name a socket with --admin")
}

func TestAgentsOfOtherUsersAreFoundByRootAlone(t *testing.T) {
	temp := clitest.OpenTemp(t)
	m := machine{user: 0, run: t.TempDir(), temp: []string{temp}}
	clitest.Trap(t, filepath.Join(temp, "selkie-0"), "1.sock") // as if it were ours
	s := m.look("*.sock")
	if len(s.Agents) != 0 || !strings.Contains(strings.Join(s.Looked, " "), "selkie-0 (belongs to user nobody)") {
		t.Errorf("found %v, looked in %q", s.Agents, s.Looked)
	}
	clitest.Trap(t, filepath.Join(temp, "selkie-65534"), "2.sock")
	if s := m.look("*.sock"); len(s.Agents) != 1 || s.Other != "nobody" {
		t.Errorf("found %v of %q, looked in %q", s.Agents, s.Other, s.Looked)
	}
	// With another one root has to choose.
	clitest.Trap(t, filepath.Join(temp, "selkie-65534"), "3.sock")
	if s := m.look("*.sock"); len(s.Agents) != 2 {
		t.Errorf("found %v", s.Agents)
	}
	m.user = 1000
	if s := m.look("*.sock"); len(s.Agents) != 0 {
		t.Errorf("another user found %v", s.Agents)
	}
}

func TestReadOnlyDirectoryIsSkipped(t *testing.T) {
	first, second := clitest.OpenTemp(t), clitest.OpenTemp(t)
	m := machine{user: clitest.Nobody, run: os.DevNull, temp: []string{first, second}}
	var dir string
	clitest.AsNobody(t, func() (err error) {
		if err = os.Mkdir(filepath.Join(first, "selkie-65534"), 0o500); err == nil {
			dir, err = m.take("1.sock")
		}
		return err
	})
	if filepath.Dir(dir) != second {
		t.Errorf("the agent takes %s, want a directory in %s", dir, second)
	}
}

func TestVolumeAtTheServiceDirectoryIsUsed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, who owns the volumes of a container")
	}
	for name, mode := range map[string]os.FileMode{"emptyDir": 0o777, "tmpfs": 0o777 | os.ModeSticky} {
		t.Run(name, func(t *testing.T) {
			m := machine{user: 0, run: clitest.SocketDir(t), isInit: name == "emptyDir"}
			clitest.Mkdir(t, filepath.Join(m.run, "user"), 0o777) // root could otherwise use /run/user/0
			wantFoundIn(t, m, clitest.Mkdir(t, m.serviceDir(), mode))
		})
	}
}
