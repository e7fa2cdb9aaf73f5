//go:build unix

package browser

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// build builds a command of the workspace, and returns its path.
func build(t *testing.T, dir string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), filepath.Base(dir))
	c := exec.Command("go", "build", "-o", path, dir)
	c.Dir, c.Env = "../../..", append(os.Environ(), "GOWORK=")
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// A process runs until the test ends.
type process struct {
	*exec.Cmd
	addr string // its first line
}

func start(t *testing.T, program string, args ...string) process {
	t.Helper()
	p := process{Cmd: exec.Command(program, args...)}
	out, err := p.StdoutPipe()
	must(t, err)
	must(t, p.Start())
	t.Cleanup(p.kill)
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	p.addr = strings.TrimSpace(line)
	return p
}

func (p process) kill() {
	_ = p.Process.Kill() // it may have ended
	_ = p.Wait()
}

// until waits for a text that contains want.
func until(t *testing.T, want string, read func() string) {
	t.Helper()
	end, tick := time.After(90*time.Second), time.Tick(100*time.Millisecond)
	for got := read(); !strings.Contains(got, want); got = read() {
		select {
		case <-tick:
		case <-end:
			t.Fatalf("got %q, want %q", got, want)
		}
	}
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

func (c *cluster) signal(name string, s os.Signal) { must(c.t, c.agents[name].Process.Signal(s)) }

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
	out, err := os.Create(c.path("watched"))
	must(c.t, err)
	defer out.Close()
	p := process{Cmd: exec.Command(c.selkie, "watch")}
	p.Stdout = out
	must(c.t, p.Start())
	c.t.Cleanup(p.kill)
	return func() string {
		text, err := os.ReadFile(out.Name())
		must(c.t, err)
		return string(text)
	}
}
