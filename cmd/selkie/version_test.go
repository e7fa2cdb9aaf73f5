package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

func TestVersionNeedsAnAgentOnlyIfOneIsNamed(t *testing.T) {
	none := "unix://" + filepath.Join(clitest.SocketDir(t), "none")
	t.Setenv("SELKIE_ADMIN", none)
	for want, args := range map[int][]string{exit.Done: {"version"}, exit.Unreachable: {"version", "--admin", none}} {
		if code, out, said := command(nil, args...); code != want || !strings.HasPrefix(out, "selkie "+selkie.Version()+"\n") || strings.Contains(out, "agent") {
			t.Errorf("%q: exit code %d: %s%s", args, code, out, said)
		}
	}
	_, out, said := commandsFor(t, servedCluster(t))("version", "-o", "json")
	var got map[string]string
	if err := json.Unmarshal([]byte(out), &got); err != nil || got["version"] != selkie.Version() || got["agent_version"] != selkie.Version() {
		t.Errorf("%v: %s%s", err, out, said)
	}
}
