package recipes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// childrenOf returns the status lines of the children of a process, zombies included.
func childrenOf(pid int) (children []string) {
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range paths {
		line, _ := os.ReadFile(path) // it may have ended
		_, rest, _ := strings.Cut(string(line), ") ")
		if fields := strings.Fields(rest); len(fields) > 1 && fields[1] == fmt.Sprint(pid) {
			children = append(children, string(line))
		}
	}
	return children
}

func TestAgentAsProcessOneLeavesNoZombiesAndKeepsExitCodes(t *testing.T) {
	t.Parallel()
	m := newMachines(t, "alone 172.17.0.2")[0]
	m.install("/bin/sh", "/bin/sh")
	m.write("/dev/null", "", 0o666) // for the input of processes in the background
	// The first orphan has ended before the command, and the second one is killed after it.
	const orphans = `(: &); (while :; do :; done) >&- 2>&- & `
	agent := m.boot("selkie", "agent", "--tag", "n=0",
		"--join", "exec="+orphans+"echo seeds >>/ran",
		"--on-event", orphans+"echo event >>/ran",
		"--on-query", orphans+`read -r code; echo answer; exit "$code"`)
	agent.serves()
	m.run("selkie", "tags", "set", "n=1")
	for range 10 {
		if said := m.run("selkie", "query", "127.0.0.1:7946", "0"); !strings.Contains(said, "answer") {
			t.Errorf("the answer is %q", said)
		}
		if _, err := m.try("selkie", "query", "127.0.0.1:7946", "7"); err == nil || !strings.Contains(err.Error(), "exit status 7") {
			t.Errorf("the command has lost its exit code: %v", err)
		}
	}
	eventually(t, func() error {
		if ran, _ := os.ReadFile(m.outside("/ran")); !strings.Contains(string(ran), "seeds") || !strings.Contains(string(ran), "event") {
			return fmt.Errorf("only these commands ran: %q", ran)
		}
		if left := childrenOf(agent.Cmd.Process.Pid); len(left) > 0 {
			return fmt.Errorf("%d children are left, such as %s", len(left), left[0])
		}
		return nil
	})
	if strings.Contains(agent.Output(), "no child") {
		t.Error("an exit code was taken from a command")
	}
	agent.Stop()
}
