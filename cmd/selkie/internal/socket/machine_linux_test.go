package socket

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
)

func TestDirectoryOfAnotherUserIsNotTaken(t *testing.T) {
	temp, run := clitest.OpenTemp(t), t.TempDir()
	theirs := filepath.Join(temp, "selkie-0")
	clitest.AsNobody(t, func() error { return os.Mkdir(theirs, 0o700) })
	m := machine{user: 0, run: run, temp: []string{temp}}
	if dir, err := m.take(); err != nil || dir != filepath.Join(run, "selkie") {
		t.Errorf("got %s, %v", dir, err)
	}
	// Other users have no other directory.
	if err := os.Chown(filepath.Join(run, "selkie"), clitest.Nobody, clitest.Nobody); err != nil {
		t.Fatal(err)
	}
	m.run = filepath.Join(run, "selkie") + "/none\x00"
	_, err := m.take()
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
