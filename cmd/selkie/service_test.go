package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent"
)

// serviceUnit returns the unit of systemd.
func serviceUnit(t *testing.T) string {
	t.Helper()
	unit, err := os.ReadFile("../../deploy/selkie.service")
	if err != nil {
		t.Fatal(err)
	}
	return string(unit)
}

// unitLine returns the value of a setting that a unit has once.
func unitLine(t *testing.T, unit, name string) string {
	t.Helper()
	_, value, found := strings.Cut(unit, "\n"+name+"=")
	value, more, _ := strings.Cut(value, "\n")
	if !found || strings.Contains(more, "\n"+name+"=") {
		t.Fatalf("the unit does not have one %s", name)
	}
	return value
}

func TestSystemdAcceptsTheUnit(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd is not installed")
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	// It complains about programs that are not there.
	unit := strings.Replace(serviceUnit(t), "/usr/bin/selkie", program, 1)
	path := filepath.Join(t.TempDir(), "selkie.service")
	if err := os.WriteFile(path, []byte(unit), 0o600); err != nil {
		t.Fatal(err)
	}
	if said, err := exec.Command(analyze, "verify", "--man=no", path).CombinedOutput(); err != nil || strings.Contains(string(said), "selkie.service") {
		t.Errorf("%v: %s", err, said)
	}
}

func TestUnitLeavesTimeForTheEnd(t *testing.T) {
	stop, err := time.ParseDuration(unitLine(t, serviceUnit(t), "TimeoutStopSec") + "s")
	if least := agent.DefaultLeaveTimeout + agent.EndTime; err != nil || stop <= least {
		t.Errorf("%v, %v; the end may take %v", stop, err, least)
	}
}

// TestAgentRunsWithTheArgumentsOfTheUnit, with directories as systemd makes them.
func TestAgentRunsWithTheArgumentsOfTheUnit(t *testing.T) {
	skipUnlessReal(t)
	if runtime.GOOS == "windows" {
		t.Skip("there is no systemd here")
	}
	dir := t.TempDir()
	for _, name := range []string{"etc", "run/selkie", "lib/selkie", "credentials"} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	settings := "bind = \"127.0.0.1:0\"\njoin = [\"127.0.0.1:1\"]\n[tags]\nzone = \"a\"\n"
	if err := os.WriteFile(filepath.Join(dir, "etc/agent.toml"), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	selkie := func(args ...string) *exec.Cmd {
		c := &exec.Cmd{Path: program, Args: append([]string{"selkie"}, args...)}
		c.Env = append(os.Environ(), "SELKIE_ADMIN=unix://"+dir+"/run/selkie/7946.sock")
		return c
	}
	if said, err := selkie("keygen", filepath.Join(dir, "credentials/key")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	unit := serviceUnit(t)
	line := strings.NewReplacer("%d", dir+"/credentials", "%S", dir+"/lib", "%t", dir+"/run", "/etc/selkie", dir+"/etc").Replace(unitLine(t, unit, "ExecStart"))
	to := selkie(strings.Fields(line)[1:]...)
	var said strings.Builder
	to.Stderr = &said
	if err := to.Start(); err != nil {
		t.Fatal(err)
	}
	stuck := time.AfterFunc(time.Minute, func() { to.Process.Kill() })
	defer stuck.Stop()
	ended := make(chan error, 1)
	go func() { ended <- to.Wait() }()
	for {
		members, err := selkie("members", "-o", "wide").Output()
		if err == nil {
			if !strings.Contains(string(members), "zone=a") {
				t.Errorf("members: %s", members)
			}
			break
		}
		select {
		case err := <-ended:
			t.Fatalf("the agent ended: %v: %s", err, said.String())
		default:
		}
	}
	if text, err := selkie("leave").CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, text)
	}
	if err := <-ended; err != nil {
		t.Errorf("%v: %s", err, said.String())
	}
	if _, err := os.Stat(filepath.Join(dir, "lib/selkie/state")); err != nil {
		t.Error(err)
	}
}
