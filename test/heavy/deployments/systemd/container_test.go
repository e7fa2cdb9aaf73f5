package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// TestMain keeps the scenarios away from any systemd but that of the sandbox.
func TestMain(m *testing.M) {
	inside, _ := exec.LookPath("inside")
	if sandbox := os.Getenv("SANDBOX"); sandbox == "" || inside != filepath.Join(sandbox, "bin/inside") {
		fmt.Fprintln(os.Stderr, "these tests need a systemd of their own: run .ci/deploy systemd")
		os.Exit(1)
	}
	m.Run()
}

// A container is the machine on which systemd runs. The tests use it one after another.
type container struct {
	t     *testing.T
	shell *recipe.Shell
}

// newContainer returns the container, and removes what the test has installed there when it ends.
func newContainer(t *testing.T) container {
	c := container{t, recipe.NewShell(t, t.TempDir())}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.run("journalctl -n 60 -u 'selkie*' -u report -u rival"))
		}
		c.run(`systemctl stop 'report*' 'rival*' 'selkie*'
			rm -rf /etc/selkie /var/lib/{selkie*,dpkg} /srv/selkie /{etc,usr/lib}/systemd/system/{,*.wants/}{selkie,report,rival}*
			if id report; then userdel --remove report; fi
			systemctl daemon-reload
			systemctl reset-failed`)
		c.shell.Run(`install "$SANDBOX"/image/usr/bin/selkie "$SANDBOX"/root/usr/bin`)
	})
	return c
}

func (c container) run(script string) string {
	c.t.Helper()
	return strings.TrimSpace(c.shell.Run("inside bash -e <<'SCRIPT'\n" + script + "\nSCRIPT"))
}

func (c container) write(path, mode, text string) {
	c.t.Helper()
	c.run(fmt.Sprintf("install -D -m %s /dev/stdin %s <<'FILE'\n%s\nFILE", mode, path, text))
}

func (c container) property(unit, name string) string {
	c.t.Helper()
	return c.run("systemctl show --value -p " + name + " " + unit)
}

func (c container) want(unit, name, want string) {
	c.t.Helper()
	if got := c.property(unit, name); got != want {
		c.t.Fatalf("%s of %s is %s, want %s", name, unit, got, want)
	}
}
