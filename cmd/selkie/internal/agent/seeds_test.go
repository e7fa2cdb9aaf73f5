package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
)

func TestJoinNamesMembersAndWhatFindsThem(t *testing.T) {
	seeds, sources, err := parseJoins([]string{"a:1", "dns+b:2", "dnssrv+svc", "file=x=y", "exec=echo a+b"})
	if err != nil || !slices.Equal(seeds, []string{"a:1", "b:2"}) || len(sources) != 3 {
		t.Fatalf("got %q, %v, %v", seeds, sources, err)
	}
	for value, want := range map[string]string{
		"here":     `"here" is not host:port`,
		"fd00::7":  `"fd00::7" is not host:port`,
		"dns+here": `"dns+here" is not dns+name:port`,
		"dnssrv+":  `"dnssrv+" is not dnssrv+name`,
		"file=":    `"file=" is not file=PATH`,
		"exec=":    `"exec=" is not exec=COMMAND`,
	} {
		if _, _, err := parseJoins([]string{"a:1", value}); err == nil || err.Error() != want {
			t.Errorf("%s: got %v", value, err)
		}
	}
}

func TestFilesNameSeeds(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct{ text, want string }{
		"good":  {"# ours\n\n 10.0.0.1:1\nhost:2\n", "[10.0.0.1:1 host:2] <nil>"},
		"empty": {"", "[] <nil>"},
		"bad":   {"a:1\nhere\n", `line 2: "here" is not host:port`},
		"large": {strings.Repeat("host:1\n", maxSeedText/7+1), "has more than 65536 bytes"},
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		found, err := seedFile(t.Context(), path)
		if got := fmt.Sprint(found, " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	for path, want := range map[string]string{filepath.Join(dir, "none"): "no such file", dir: "is a directory"} {
		if _, err := seedFile(t.Context(), path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", path, err)
		}
	}
}

func TestServicesNameSeeds(t *testing.T) {
	lookup := func(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
		if name != "svc" {
			return "", nil, errors.New("no such service")
		}
		return name, []*net.SRV{{Target: "two.", Port: 7}, {Target: "one", Port: 9}}, nil
	}
	if found, err := seedServices(t.Context(), lookup, "svc"); err != nil || !slices.Equal(found, []string{"two:7", "one:9"}) {
		t.Errorf("got %v, %v", found, err)
	}
	if _, err := seedServices(t.Context(), lookup, "lost"); err == nil {
		t.Error("a service that is not there is no error")
	}
}

func TestCommandsNameSeeds(t *testing.T) {
	clitest.NeedShell(t)
	found, err := seedCommand(t.Context(), "echo a:1; echo '# no'; echo b:2")
	if err != nil || !slices.Equal(found, []string{"a:1", "b:2"}) {
		t.Errorf("got %v, %v", found, err)
	}
	if found, err := seedCommand(t.Context(), "sleep 600 & echo a:1"); err != nil || !slices.Equal(found, []string{"a:1"}) {
		t.Errorf("something is left behind: got %v, %v", found, err)
	}
	for command, want := range map[string]string{
		"echo here":                      `line 1: "here" is not host:port`,
		"echo sorry >&2; exit 3":         "exit status 3: sorry",
		"exit 3":                         "exit status 3",
		"yes otter:7946 | head -c 70000": "the command prints more than 65536 bytes",
	} {
		if _, err := seedCommand(t.Context(), command); err == nil || err.Error() != want {
			t.Errorf("%s: got %v", command, err)
		}
	}
}

func TestBindTakesAnAddressAlone(t *testing.T) {
	for value, want := range map[string]string{
		"10.0.0.7":       "10.0.0.7:7946",
		"10.0.0.7:1":     "10.0.0.7:1",
		"fd00::7":        "[fd00::7]:7946",
		"[fd00::7]:1":    "[fd00::7]:1",
		"fd00::7:7946":   "[fd00::7:7946]:7946", // that is an address
		"fe80::1%eth0":   "[fe80::1%eth0]:7946",
		"here":           "",
		"":               "",
		"[fd00::7]":      "",
		"10.0.0.7:port":  "",
		"10.0.0.7:70000": "",
	} {
		if at, err := parseBind(value); err == nil && at.String() != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %v, %v, want %s", value, at, err, want)
		}
	}
}
