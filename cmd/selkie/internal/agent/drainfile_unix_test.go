//go:build unix

package agent

import (
	"os"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
)

func TestPipeAsTheDrainFileCountsAsDamaged(t *testing.T) {
	set := newSettings()
	set.dataDir = t.TempDir()
	d := newTestDrainer(t, set.dataDir)
	clitest.WantError(t, "pipe", syscall.Mkfifo(d.file.path, 0o600), "")
	if p, err := newValidator(set, d.log).validate(t.Context()); err != nil || p.node.Drained == "" {
		t.Fatalf("got %+v, %v", p, err)
	}
	clitest.WantError(t, "resume", d.Resume(), "")
	if _, err := os.Lstat(d.file.path); err == nil {
		t.Error("the pipe is still there")
	}
}
