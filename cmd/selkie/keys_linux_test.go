package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
)

func TestKeysGoToChosenAgentsOnly(t *testing.T) {
	temp := clitest.OpenTemp(t)
	service := filepath.Join(filepath.Dir(temp), "service")
	clitest.AsNobody(t, func() error { return nil }) // or skip
	if err := os.Chown(clitest.Mkdir(t, service, 0o755), clitest.Nobody, clitest.Nobody); err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		dir    string
		chosen bool
		want   string
	}{
		{filepath.Join(temp, "selkie-65534"), false, "runs as user nobody: it gets no key unless you name that socket with --admin"},
		{filepath.Join(temp, "selkie-0"), true, "runs as user nobody, and gets no key: every user can write to the directory of"},
		{service, false, "it gets no key unless"},
		{service, true, ""},
	} {
		name := socket.Name(uint16(i))
		clitest.Trap(t, c.dir, name)
		agent := newRemote(socket.Endpoint{Network: "unix", Addr: filepath.Join(c.dir, name)}.String())
		agent.chosen, agent.secret = c.chosen, true
		conn, err := agent.connect(t.Context(), "", "")
		clitest.WantError(t, c.dir, err, c.want)
		if err == nil {
			conn.Close()
		}
	}
}

func TestAddedKeyIsNotSentIntoATrap(t *testing.T) {
	temp := clitest.OpenTemp(t)
	key := filepath.Join(t.TempDir(), "new")
	clitest.NewKeyFile(t, key, 0o600)
	got := clitest.Trap(t, filepath.Join(temp, "selkie-0"), "1.sock")
	var said bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &said, err: &said}
	if code := a.run([]string{"keys", "add", key, "--admin", filepath.Join(temp, "selkie-0", "1.sock")}); code != exit.Failed || !strings.Contains(said.String(), "gets no key") {
		t.Errorf("exit code %d: %s", code, said.String())
	}
	if got.Len() > 0 {
		t.Errorf("it sent %q", got)
	}
}
