package recipes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
	m := newMachines(t, "laptop 10.0.0.2")[0].withHome()
	m.install(buildReadme(t, readme), "/usr/bin/program")
	for _, line := range regexp.MustCompile(`(?m)^selkie agent .*`).FindAllString(readme, -1) {
		m.start(m.command(strings.Fields(line)...)).serves()
	}
	members := strings.Fields(part(t, readme, `^(selkie members.*)`))
	eventually(t, func() error {
		if got, want := m.run(members...), part(t, readme, "^```text\n([^`]*)"); stableOutput(got) != stableOutput(want) {
			return fmt.Errorf("the members are\n%s\nbut the README shows\n%s", got, want)
		}
		return nil
	})

	see := m.start(m.command(strings.Fields(part(t, readme, `^(selkie see.*)`))...))
	see.await(`http://127.0.0.1:\d+/`)
	see.Kill()

	program := m.start(m.command("program"))
	program.await(`INFO started`)
	program.await(`^snapshot`)
	program.await(`INFO up .*127.0.0.1:7947`)
	m.run("selkie", "wait", "--admin", "7946", "--members", "3")
	if list := m.run(members...); !strings.Contains(list, part(t, readme, `Bind: +"([^"]+)`)) {
		t.Errorf("members: %s", list)
	}
	m.run("selkie", "leave", "--admin", "7947")
	program.await(`^left .*127.0.0.1:7947`)
	program.Stop()
	if list := m.run(members...); !strings.Contains(list, "2 left") {
		t.Errorf("members after the end of the program: %s", list)
	}
}

// The demo uses only loopback, so it needs no machine of its own.
func TestFirstCommandsOfTheReadmeShowTheDemoAndInstall(t *testing.T) {
	t.Parallel()
	skipUnlessReal(t)
	bin := t.TempDir()
	sh := exec.CommandContext(t.Context(), "sh", "-ec", part(t, shipped(t, "README.md"), "(?s)^```sh\n(go run .*?)^```"))
	sh.Dir = "../.."
	sh.Env = append(os.Environ(), "GOBIN="+bin, "XDG_STATE_HOME="+t.TempDir())
	said, err := sh.CombinedOutput()
	if err != nil || !strings.Contains(string(said), "down") {
		t.Fatalf("%v: %s", err, said)
	}
	_, err = os.Stat(filepath.Join(bin, "selkie"))
	assert.Must(t, err)
}
