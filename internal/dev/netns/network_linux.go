package netns

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// A Network is a bridge that connects namespaces. Each has an address in 10.77.0.0/24.
type Network struct {
	Hub   *Namespace // has the bridge
	Ports []*Namespace
}

// New returns a network with up to 254 ports, which ends with the test. Port i has the address
// Host(i). The test is skipped if networks are not possible.
func New(t testing.TB, ports int) *Network {
	t.Helper()
	if why := lacking(); why != "" {
		t.Skip(why)
	}
	n := &Network{Hub: newNamespace(t)}
	var plan strings.Builder
	fmt.Fprintln(&plan, "link add name hub type bridge")
	fmt.Fprintln(&plan, "link set hub up")
	for i := range ports {
		p := newNamespace(t)
		n.Ports = append(n.Ports, p)
		fmt.Fprintf(&plan, "link add name port%d type veth peer name eth0 address %v netns %s\n", i, hardware(i), p.path())
		fmt.Fprintf(&plan, "link set port%d master hub up\n", i)
	}
	n.Hub.Run(t, plan.String(), "ip", "-batch", "-")
	for i, p := range n.Ports {
		p.Run(t, fmt.Sprintf("link set lo up\naddr add %v/24 dev eth0\nlink set eth0 up\n", Host(i))+neighbours(i, ports), "ip", "-batch", "-")
	}
	return n
}

// neighbours adds all ports to the neighbour table of one of them. Otherwise the kernel learns them,
// and it has one small table of learnt neighbours for all namespaces.
func neighbours(of, ports int) string {
	var plan strings.Builder
	for i := range ports {
		if i != of {
			fmt.Fprintf(&plan, "neigh add %v lladdr %v dev eth0 nud permanent\n", Host(i), hardware(i))
		}
	}
	return plan.String()
}

// hardware returns the hardware address of a port.
func hardware(i int) net.HardwareAddr { return net.HardwareAddr{2, 0, 10, 77, 0, byte(1 + i)} }

// Host returns the address of a port.
func Host(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 77, 0, byte(1 + i)}) }

// Hosts returns the addresses of ports as a set of nft.
func Hosts(first, end int) string {
	return fmt.Sprintf("%v-%v", Host(first), Host(end-1))
}

// Lose makes the bridge drop packets by rules of nft. Without rules it forwards everything.
func (n *Network) Lose(t testing.TB, rules ...string) {
	t.Helper()
	n.Hub.Filter(t, "bridge", "forward", rules...)
}

// A Namespace is a network namespace without a name. It ends with the last thread, process and file
// that use it.
type Namespace struct {
	file  *os.File
	calls chan func() // run by the thread in the namespace
}

// newNamespace returns a new one, ended at the end of the test.
func newNamespace(t testing.TB) *Namespace {
	t.Helper()
	n := &Namespace{calls: make(chan func())}
	made := make(chan error)
	go n.inhabit(made)
	if err := <-made; err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		close(n.calls)
		n.file.Close()
	})
	return n
}

// inhabit runs the thread of a namespace. The thread stays locked, so it ends with this goroutine and
// never runs another one.
func (n *Namespace) inhabit(made chan<- error) {
	runtime.LockOSThread()
	err := syscall.Unshare(syscall.CLONE_NEWNET)
	if err == nil {
		n.file, err = os.Open("/proc/thread-self/ns/net")
	}
	made <- err
	if err != nil {
		return
	}
	for call := range n.calls {
		call()
	}
}

// Do calls f in the namespace. Sockets and processes of f belong to it.
func (n *Namespace) Do(f func()) {
	done := make(chan struct{})
	n.calls <- func() {
		defer close(done)
		f()
	}
	<-done
}

// path returns the path by which other processes find the namespace.
func (n *Namespace) path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), n.file.Fd()) }

// Run runs a command in the namespace and returns its output. The test fails if the command does.
func (n *Namespace) Run(t testing.TB, input, name string, args ...string) string {
	t.Helper()
	out, err := n.run(input, name, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (n *Namespace) run(input, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	var out []byte
	var err error
	n.Do(func() { out, err = cmd.CombinedOutput() })
	if err != nil {
		err = fmt.Errorf("%v: %w: %s, of\n%s", cmd, err, out, input)
	}
	return string(out), err
}

// Filter replaces the nft rules of a namespace. They may use the counters "one" and "two".
func (n *Namespace) Filter(t testing.TB, family, hook string, rules ...string) {
	t.Helper()
	n.Run(t, fmt.Sprintf(`
table %[1]s fault
delete table %[1]s fault
table %[1]s fault {
	counter one {}
	counter two {}
	chain only {
		type filter hook %[2]s priority 0
		%[3]s
	}
}
`, family, hook, strings.Join(rules, "\n\t\t")), "nft", "-f", "-")
}

// A Count is the value of a counter.
type Count struct{ Packets, Bytes int }

var counted = regexp.MustCompile(`packets (\d+) bytes (\d+)`)

// Count reads a counter of the rules of a namespace.
func (n *Namespace) Count(t testing.TB, family, counter string) (c Count) {
	t.Helper()
	out := n.Run(t, "", "nft", "list", "counter", family, "fault", counter)
	found := counted.FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("no counter in %s", out)
	}
	c.Packets, _ = strconv.Atoi(found[1])
	c.Bytes, _ = strconv.Atoi(found[2])
	return c
}

// lacking returns why networks are not possible here, or an empty text.
var lacking = sync.OnceValue(func() string {
	if os.Getuid() != 0 {
		return "only root may make network namespaces"
	}
	for _, command := range []string{"ip", "tc", "nft"} {
		if _, err := exec.LookPath(command); err != nil {
			return err.Error()
		}
	}
	trial := &Namespace{calls: make(chan func())}
	defer close(trial.calls)
	made := make(chan error)
	go trial.inhabit(made)
	if err := <-made; err != nil {
		return "no network namespace: " + err.Error()
	}
	defer trial.file.Close()
	const rules = `table bridge fault { chain only { type filter hook forward priority 0; meta length > 600 numgen random mod 100 < 10 drop; }; }`
	if _, err := trial.run(rules, "nft", "-f", "-"); err != nil {
		return "no packet filter: " + err.Error()
	}
	if _, err := trial.run("link add name hub type bridge\nlink add name left type veth peer name right\n", "ip", "-batch", "-"); err != nil {
		return "no bridge: " + err.Error()
	}
	return ""
})
