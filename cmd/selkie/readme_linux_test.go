package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// buildReadme builds the program of the README in a module of its own, as the README says.
func buildReadme(t *testing.T, readme string) (program string) {
	t.Helper()
	body := part(t, readme, "(?s)^```go\n(.*?)^```")
	source := "package main\n"
	for _, path := range []string{"context", "fmt", "log", "log/slog", "os", "os/signal", "syscall", "github.com/selkie-go/selkie"} {
		if strings.Contains(body, filepath.Base(path)+".") {
			source += fmt.Sprintf("import %q\n", path)
		}
	}
	clone, err := filepath.Abs("../..")
	assert.Must(t, err)
	replace := strings.Replace(part(t, readme, `^(go mod edit .*)`), "/path/to/clone", `"$0"`, 1)
	sh := exec.Command("sh", "-ec", "go mod init program; "+replace+"; go build", clone)
	sh.Dir, sh.Env = t.TempDir(), append(os.Environ(), "GOWORK=off", "GOPROXY=off")
	assert.Must(t, os.WriteFile(filepath.Join(sh.Dir, "main.go"), []byte(source+"func main() {\n"+body+"}\n"), 0o600))
	if said, err := sh.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	return filepath.Join(sh.Dir, "program")
}

func TestProgramOfTheReadmeJoinsItsAgent(t *testing.T) {
	t.Parallel()
	readme := shipped(t, "README.md")
	all := newMachines(t, "agent "+part(t, readme, `Seeds: +\[\]string\{"([\d.]+)`), "program "+part(t, readme, `Bind: +"([\d.]+)`))
	first, second := all[0], all[1]
	second.install(buildReadme(t, readme), "/usr/bin/program")

	program := second.start(second.command("program"))
	program.await(`INFO started`)
	program.await(`^snapshot`)
	first.start(first.command(strings.Fields(part(t, readme, `^(selkie agent [^#\n]*)`))...)).serves()
	program.await(`^up .*` + first.ip.String())
	first.run("selkie", "wait", "--members", "2")
	members := strings.Fields(part(t, readme, `^(selkie members[^#\n]*)`))
	if list := first.run(members...); !strings.Contains(list, second.ip.String()) {
		t.Errorf("members: %s", list)
	}
	program.Stop()
	if list := first.run(members...); !strings.Contains(list, "1 left") {
		t.Errorf("members after the end of the program: %s", list)
	}
}
