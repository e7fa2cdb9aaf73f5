//go:build unix

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
)

// build builds a command of the workspace, and returns its path.
func build(t testing.TB, dir string, flags ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), filepath.Base(dir))
	c := exec.Command("go", slices.Concat([]string{"build", "-o", path}, flags, []string{dir})...)
	c.Dir, c.Env = "../../..", append(os.Environ(), "GOWORK=")
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// A process runs until the test ends.
type process struct {
	*agenttest.Process
	addr string // its first line
}

func start(t testing.TB, program string, args ...string) process {
	t.Helper()
	p := agenttest.Start(t, filepath.Base(program), exec.Command(program, args...))
	return process{p, p.AwaitAddr()}
}

// until waits for a text that contains want.
func until(t testing.TB, want string, read func() string) {
	t.Helper()
	agenttest.Eventually(t, 90*time.Second, func() error {
		got := read()
		if !strings.Contains(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

// A cluster has real agents with fast timing. The one called observer is asked.
type cluster struct {
	t           *testing.T
	selkie, dir string
	agents      map[string]process
}

func newCluster(t *testing.T, names ...string) *cluster {
	c := &cluster{t, build(t, "./cmd/selkie"), t.TempDir(), make(map[string]process)}
	t.Setenv("SELKIE_ADMIN", "unix://"+c.path("observer.sock"))
	c.run("keygen", c.path("key"))
	for _, name := range append([]string{"observer"}, names...) {
		c.start(name)
	}
	return c
}

func (c *cluster) path(name string) string { return filepath.Join(c.dir, name) }

// start starts an agent, at its earlier address if it had one.
func (c *cluster) start(name string, more ...string) {
	bind := "127.0.0.1:0"
	if before, ok := c.agents[name]; ok {
		bind = before.addr
	}
	args := []string{
		"agent", "--name", name, "--bind", bind, "--probe-period", "200ms", "--tag", "zone=" + []string{"eu-a", "eu-b"}[len(name)%2],
		"--admin", "unix://" + c.path(name+".sock"), "--data-dir", c.path(name), "--key-file", c.path("key"),
	}
	if name != "observer" {
		args = append(args, "--join", c.agents["observer"].addr)
	}
	c.agents[name] = start(c.t, c.selkie, append(args, more...)...)
}

func (c *cluster) run(args ...string) string {
	out, _ := exec.Command(c.selkie, args...).CombinedOutput() // it has the error
	return string(out)
}

func (c *cluster) prints(want string, args ...string) {
	c.t.Helper()
	until(c.t, want, func() string { return c.run(args...) })
}

// watch starts 'selkie watch'. The returned function reads its output so far.
func (c *cluster) watch() func() string {
	return agenttest.Start(c.t, "watch", exec.Command(c.selkie, "watch")).Stdout
}
