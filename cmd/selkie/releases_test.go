package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

func TestFileOfALaterFormatStopsTheAgentAndStaysUntouched(t *testing.T) {
	body := []byte("selkie state 99\n{}\n")
	file := fmt.Appendf(body, "sha256 %x\n", sha256.Sum256(body))
	for _, name := range []string{"state", "history"} {
		path := clitest.PrivateFile(t, name, file)
		ctx, cancel := context.WithTimeout(t.Context(), clitest.WaitLimit)
		agent := exec.CommandContext(ctx, "selkie", "agent", "--bind", "127.0.0.1:0", "--admin", "http://127.0.0.1:0", "--data-dir", filepath.Dir(path))
		agent.Env = append(os.Environ(), "SELKIE_ADMIN_TOKEN=0123456789abcdef0123456789abcdef")
		said, err := agent.CombinedOutput()
		cancel()
		for _, want := range []string{path, `"selkie state 99"`, `"selkie state 1"`} {
			if agent.ProcessState.ExitCode() != exit.Failed || !bytes.Contains(said, []byte(want)) {
				t.Errorf("%s: %v, said %q, want %s in it", name, err, said, want)
			}
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, file) {
			t.Errorf("%s is now %q, %v", name, got, err)
		}
	}
}
