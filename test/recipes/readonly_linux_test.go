package recipes

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// readOnlyImage returns a machine whose user can write nowhere, and the command line of the image.
func readOnlyImage(t *testing.T) (*machine, []string) {
	t.Helper()
	m := newMachines(t, "alone 172.17.0.2")[0]
	command := slices.Concat(m.pullImage())
	assert.Must(t, os.RemoveAll(m.outside("/run")))
	m.writeOnlyTo(nil)
	return m, command
}

func TestAgentWithoutAWritableDirectoryRunsWithoutASocket(t *testing.T) {
	t.Parallel()
	m, command := readOnlyImage(t)
	said, err := m.try("selkie", "agent", "--admin", "7946")
	if err == nil || !strings.Contains(said, "no directory for a socket") {
		t.Errorf("an agent with a named socket must fail: %v: %s", err, said)
	}
	agent := m.boot(command...)
	agent.serves()
	agent.await(`WRN .*no admin endpoint.*emptyDir at /tmp`)
	agent.Signal(syscall.SIGHUP)
	agent.await(`INF reloaded`)
	agent.Stop()
}

func TestCommandsFindTheAgentInAnEmptyDir(t *testing.T) {
	t.Parallel()
	m, command := readOnlyImage(t)
	m.mkdir("/tmp")
	assert.Must(t, os.Chmod(m.outside("/tmp"), 0o777))
	agent := m.boot(command...)
	agent.serves()
	m.run("selkie", "wait", "--members", "1")
	agent.Stop()
}

func TestCheckConfigForeseesWhatAnUnprivilegedUserCannotOpen(t *testing.T) {
	t.Parallel()
	m, _ := readOnlyImage(t)
	m.env = append(m.env, "SELKIE_ADMIN_TOKEN=secret")
	for _, flag := range []string{"--dns=127.0.0.1:53", "--bind=127.0.0.1:946", "--admin=http://127.0.0.1:80"} {
		if said, err := m.try("selkie", "agent", "--check-config", flag); err == nil || !strings.Contains(said, "may not bind") {
			t.Errorf("%s: %v: %s", flag, err, said)
		}
	}
	if said := m.run("selkie", "agent", "--check-config"); !strings.Contains(said, "no admin endpoint") {
		t.Errorf("there is no warning about the socket: %s", said)
	}
}
