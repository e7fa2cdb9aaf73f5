package main

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestBackupRecipeRestoresAMap(t *testing.T) {
	t.Parallel()
	m := newMachines(t, "laptop 10.0.0.2")[0]
	m.install("/bin/sh", "/usr/bin/sh")
	m.install("/bin/mv", "/usr/bin/mv")
	m.write("/dev/null", "", 0o666)
	m.mkdir("/tmp")
	_, section, _ := strings.Cut(shipped(t, "docs/agent/maps.md"), "## Back up and restore")
	blocks := regexp.MustCompile("```sh\n([^`]*)```").FindAllStringSubmatch(section, 2)
	c := m.command("sh", "-ec", `selkie agent --bind 127.0.0.1 >/dev/null 2>&1 &
		selkie wait --ready
		selkie map set settings rate 100
		`+blocks[0][1]+`
		selkie map set settings rate 0
		selkie map set settings mistake 1
		`+blocks[1][1]+`
		echo result: $(selkie map list settings)`)
	c.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID // The agent ends with the shell.
	output, err := c.CombinedOutput()
	assert.Must(t, err)
	if !strings.HasSuffix(string(output), "result: rate=100\n") {
		t.Errorf("the recipe prints:\n%s", output)
	}
}
