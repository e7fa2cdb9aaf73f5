package recipes

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// A machine is a container or a host on which shipped command lines run unchanged. It has its own
// network, host name and root directory.
type machine struct {
	t       testing.TB
	network *netns.Namespace
	name    string
	ip      netip.Addr
	root    string
	user    syscall.Credential // of its processes
	env     []string           // of its processes
}

// newMachines returns machines in one subnet, each given as "NAME ADDRESS". They have
// /usr/bin/selkie.
func newMachines(t testing.TB, hosts ...string) (all []*machine) {
	t.Helper()
	skipUnlessReal(t)
	network := netns.New(t, len(hosts))
	self := builtCommand(t)
	for i, host := range hosts {
		name, ip, _ := strings.Cut(host, " ")
		m := &machine{t: t, network: network.Ports[i], name: name, ip: netip.MustParseAddr(ip), root: t.TempDir()}
		m.env = []string{"PATH=/usr/bin:/bin", "GODEBUG=netdns=go"} // releases are built without cgo
		plan := "addr flush dev eth0\naddr add " + ip + "/24 dev eth0\n"
		if m.ip.Is6() {
			plan = "addr add " + ip + "/64 dev eth0 nodad\n"
		}
		m.network.Run(t, plan, "ip", "-batch", "-")
		var err error
		m.network.Do(func() {
			if err = syscall.Unshare(syscall.CLONE_NEWUTS); err == nil {
				err = syscall.Sethostname([]byte(name))
			}
		})
		assert.Must(t, err)
		assert.Must(t, os.Chmod(m.root, 0o755))
		m.install(self, "/usr/bin/selkie")
		all = append(all, m)
	}
	return all
}

// eventually fails the test unless wrong returns nil in time.
func eventually(t testing.TB, wrong func() error) {
	t.Helper()
	agenttest.Eventually(t, waitLimit/2, wrong)
}

// outside returns the path by which the test finds a file of the machine.
func (m *machine) outside(path string) string { return filepath.Join(m.root, path) }

// mkdir makes a directory and its parents, whatever the umask is.
func (m *machine) mkdir(path string) {
	m.t.Helper()
	assert.Must(m.t, os.MkdirAll(m.outside(path), 0o755))
	for ; path != "/"; path = filepath.Dir(path) {
		assert.Must(m.t, os.Chmod(m.outside(path), 0o755))
	}
}

// write makes a file of root.
func (m *machine) write(path, content string, mode os.FileMode) {
	m.t.Helper()
	syscall.ForkLock.RLock() // a child of another test would have the file open, and then it could not be run
	defer syscall.ForkLock.RUnlock()
	m.mkdir(filepath.Dir(path))
	assert.Must(m.t, os.WriteFile(m.outside(path), []byte(content), mode))
	assert.Must(m.t, os.Chmod(m.outside(path), mode))
}

// give hands a file to the user of the machine.
func (m *machine) give(path string, mode os.FileMode) {
	m.t.Helper()
	assert.Must(m.t, os.Chown(m.outside(path), int(m.user.Uid), int(m.user.Gid)))
	assert.Must(m.t, os.Chmod(m.outside(path), mode))
}

// install copies a program to the machine, with its libraries.
func (m *machine) install(program, path string) {
	m.t.Helper()
	files := map[string]string{path: program}
	needs, _ := exec.Command("ldd", program).Output() // it fails for a static program
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(needs), -1) {
		files[library] = library
	}
	for to, from := range files {
		if _, err := os.Stat(m.outside(to)); err != nil {
			m.write(to, mustRead(m.t, from), 0o755)
		}
	}
}

// resolve lets the machine find others by their host names, or all by the name of a service.
func (m *machine) resolve(others []*machine, service string) {
	hosts := "127.0.0.1 localhost\n"
	for _, other := range others {
		hosts += fmt.Sprintln(other.ip, other.name, service)
	}
	m.write("/etc/hosts", hosts, 0o644)
}

// command returns a command of the machine. It is killed with the test at the latest.
func (m *machine) command(args ...string) *exec.Cmd {
	c := &exec.Cmd{Path: args[0], Args: args, Env: m.env, Dir: "/"}
	if !filepath.IsAbs(c.Path) {
		c.Path = "/usr/bin/" + c.Path
	}
	c.SysProcAttr = &syscall.SysProcAttr{Chroot: m.root, Credential: &m.user, Pdeathsig: syscall.SIGKILL}
	return c
}

// try runs a command, and returns its output. An error has that too.
func (m *machine) try(args ...string) (string, error) {
	var said []byte
	var err error
	m.network.Do(func() { said, err = m.command(args...).CombinedOutput() })
	if err != nil {
		err = fmt.Errorf("%s: %q: %w: %s", m.name, args, err, said)
	}
	return string(said), err
}

// run is try for a command that must succeed.
func (m *machine) run(args ...string) string {
	m.t.Helper()
	said, err := m.try(args...)
	assert.Must(m.t, err)
	return said
}

// A daemon is a process that runs beside the test.
type daemon struct {
	*agenttest.Process
	t testing.TB
}

// start starts a command of the machine. The test shows its output if it fails.
func (m *machine) start(c *exec.Cmd) *daemon {
	m.t.Helper()
	return &daemon{agenttest.StartIn(m.t, m.name, c, m.network.Do), m.t}
}

// boot starts process 1 of a container.
func (m *machine) boot(args ...string) *daemon {
	m.t.Helper()
	c := m.command(args...)
	c.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID
	return m.start(c)
}

// await waits until the output matches a pattern.
func (d *daemon) await(pattern string) {
	d.t.Helper()
	d.AwaitMatch(pattern)
}

// serves waits until an agent has printed its address.
func (d *daemon) serves() { d.await(`^\S+:\d+$`) }

// end sends a signal, and returns how the process has ended.
func (d *daemon) end(s syscall.Signal) syscall.WaitStatus {
	d.t.Helper()
	d.Signal(s)
	return d.Wait().Sys().(syscall.WaitStatus)
}

// wantOneCluster checks that each machine lists all as alive, under their host names and addresses.
func wantOneCluster(t *testing.T, all []*machine) {
	t.Helper()
	for _, m := range all {
		m.run("selkie", "wait", "--members", fmt.Sprint(len(all)))
		eventually(t, func() error {
			list := m.run("selkie", "members", "--status", "alive")
			for _, other := range all {
				name, at := regexp.QuoteMeta(other.name), regexp.QuoteMeta(netip.AddrPortFrom(other.ip, 7946).String())
				if !regexp.MustCompile(`(?m)^` + name + ` +` + at + ` `).MatchString(list) {
					return fmt.Errorf("%s does not list %s:\n%s", m.name, other.name, list)
				}
			}
			return nil
		})
	}
}
