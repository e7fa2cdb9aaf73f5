package recipes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/api"
)

// serviceUnit returns the unit of systemd.
func serviceUnit(t testing.TB) string {
	t.Helper()
	unit, err := os.ReadFile("../../deploy/selkie.service")
	if err != nil {
		t.Fatal(err)
	}
	return string(unit)
}

// unitLine returns the value of a setting that a unit has once.
func unitLine(t testing.TB, unit, name string) string {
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
	unit := strings.ReplaceAll(serviceUnit(t), "/usr/bin/selkie", program)
	path := filepath.Join(t.TempDir(), "selkie.service")
	if err := os.WriteFile(path, []byte(unit), 0o600); err != nil {
		t.Fatal(err)
	}
	said, err := exec.CommandContext(t.Context(), analyze, "verify", "--man=no", path).CombinedOutput()
	if err != nil && strings.Contains(string(said), "/run/systemd") {
		// The system's manager must create that directory. A user's manager parses the unit in the
		// same way, and can keep its files anywhere.
		t.Logf("checking the unit with a user's manager, because of this: %s", said)
		verify := exec.CommandContext(t.Context(), analyze, "verify", "--user", "--man=no", path)
		verify.Env = append(os.Environ(), "XDG_RUNTIME_DIR="+t.TempDir())
		said, err = verify.CombinedOutput()
	}
	if err != nil || strings.Contains(string(said), "selkie.service") {
		t.Errorf("%v: %s", err, said)
	}
}

// Linux ignores LimitCORE if it hands a dump to a program, as it does on most distributions.
func TestUnitKeepsMemoryOutOfCoreDumps(t *testing.T) {
	if filter := unitLine(t, serviceUnit(t), "CoredumpFilter"); filter != "0" {
		t.Errorf("a dump has the mappings %s", filter)
	}
}

func TestUnitLeavesTimeForTheEnd(t *testing.T) {
	stop, err := time.ParseDuration(unitLine(t, serviceUnit(t), "TimeoutStopSec") + "s")
	if least := api.DefaultLeaveTimeout + api.EndTime; err != nil || stop <= least {
		t.Errorf("%v, %v; the end may take %v", stop, err, least)
	}
}
