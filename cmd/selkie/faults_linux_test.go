package main

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// noticeTime is how soon a fault has to be a problem, and for how long a healthy cluster is
// watched.
const noticeTime = 15 * time.Second

// A networkFault is what is wrong with the third of three agents.
type networkFault struct {
	name          string
	input, output string // rules of nft at its machine
	nat           string // a hook and a rule; the proxy accepts at port 8000
	program       string // if it is not selkie
	flags         string // in place of --bind
	isLate        bool   // the rules come when the cluster runs
	restarts      bool   // all agents are restarted in turn

	problem string // a pattern of its kinds and texts; empty if it must have none
	unready bool
	doctor  string // a pattern of the output of selkie doctor at the first agent, unless it is empty
}

const (
	dropUDP  = "udp dport 7946 drop\n"
	dropTCP  = "tcp dport 7946 drop\n"
	stateful = "ct state established accept\n"
	dropSome = "numgen random mod 100 < 10 drop"
)

var networkFaults = []networkFault{
	{name: "healthy", doctor: `(?s)^ok +health.*ok +agent.*ok +udp +all 6 paths.*ok +tcp +all 6 paths.*ok +large.*ok +clocks.*ok +keys.*ok +versions.*ok +disk`},
	{name: "healthy with loss", input: dropSome, output: dropSome},
	{name: "healthy with restarts", restarts: true},
	{name: "healthy behind a firewall", input: stateful + "th dport 7946 accept\ndrop"},
	{name: "healthy behind a published port", flags: "--bind 10.77.0.3:9000 --advertise 10.77.0.3:7946", nat: "prerouting meta l4proto {tcp, udp} th dport 7946 redirect to 9000"},

	{name: "wrong address", flags: "--bind 0.0.0.0 --advertise 10.77.0.99", problem: `^unreachable: .*10.77.0.99:7946.*come from 10.77.0.3.*--advertise`, unready: true},
	{name: "loopback advertised", flags: "--bind 0.0.0.0 --advertise 127.0.1.1", problem: `^unreachable: .*loopback.*such as 10.77.0.3`, unready: true},
	{name: "loopback bound", flags: "--bind 127.0.0.1", problem: `^no-seed: .*loopback.*--bind`, unready: true},
	{name: "other source", flags: "--bind 0.0.0.0 --advertise 10.77.0.33", output: "ip saddr 10.77.0.3 drop", problem: `^no-seed: .*come from 10.77.0.3,.*bind to that`, unready: true},
	{name: "nothing in", input: dropUDP + dropTCP, problem: `^unreachable: .*open port 7946 for incoming UDP and TCP`, unready: true},
	{name: "only answers in", input: stateful + "drop", problem: `^unreachable: .*open port 7946 for incoming UDP and TCP`, unready: true},
	{name: "nothing out", output: "drop", isLate: true, problem: `^unreachable: .*let UDP and TCP out`, unready: true},

	{name: "UDP in", input: dropUDP, problem: `^datagrams: .*do not arrive.*incoming UDP; .*--transport tcp.*\n$`, doctor: `FAIL +udp +no member reaches 10.77.0.3:7946`},
	{name: "UDP in, later", input: dropUDP, isLate: true, problem: `^datagrams: .*incoming UDP; .*--transport tcp.*\n$`},
	{name: "UDP in, but for answers", input: stateful + dropUDP, problem: `^datagrams: .*only as answers.*\n$`},
	{name: "UDP out", output: dropUDP, problem: `^datagrams: .*let UDP out.*\n$`},
	{name: "UDP out, later", output: dropUDP, isLate: true, problem: `^datagrams: .*let UDP out.*\n$`},
	{name: "large datagrams", input: "udp length > 1200 drop", doctor: `FAIL +large packets +no member reaches 10.77.0.3:7946 \(datagrams of 1400 bytes`},

	{name: "TCP in", input: dropTCP, problem: `^streams: .*time out.*incoming TCP\n$`, doctor: `FAIL +tcp +no member reaches 10.77.0.3:7946 \(timed out`},
	{name: "TCP in, rejected", input: "tcp dport 7946 reject", problem: `^streams: .*are refused.*incoming TCP\n$`},
	{name: "TCP out", output: dropTCP, problem: `^streams: our .*let TCP out.*\n$`, doctor: `FAIL +tcp +10.77.0.3:7946 reaches no member`},
	{name: "proxy in", nat: "prerouting tcp dport 7946 redirect to 8000", problem: `^streams: TCP .*are accepted.*proxy.*\n$`},
	{name: "proxy out", nat: "output tcp dport 7946 redirect to 8000", problem: `^streams: our .*are accepted.*proxy.*\n$`},

	{name: "clock ahead", program: "selkie-ahead", problem: `^clock: .*48 hours behind`},
	{name: "clock behind", program: "selkie-behind", problem: `^clock: .*48 hours ahead`},
}

func TestAgentNamesWhatIsWrongWithItsNetwork(t *testing.T) {
	skipUnlessReal(t)
	t.Parallel()
	var all sync.WaitGroup
	for _, f := range networkFaults { // they mostly wait, so all run at once
		all.Go(func() { t.Run(f.name, f.test) })
	}
	all.Wait()
}

// A faultyCluster has three agents with a key, each on a machine of its own.
type faultyCluster struct {
	networkFault
	netCluster
}

func (f networkFault) test(t *testing.T) {
	c := &faultyCluster{f, netCluster{t: t, network: netns.New(t, 3), dir: clitest.SocketDir(t)}}
	assert.Must(t, c.exec("selkie keygen key").Run())
	c.start(0)
	c.start(1)
	eventually(t, func() error { return c.command(1, "wait --members 2").Run() })
	c.awaitReady(0)
	c.awaitReady(1)
	if f.isLate {
		c.start(2)
		c.watch(3*time.Second, func() bool { return false })
		c.breakNetwork()
	} else {
		c.breakNetwork()
		c.start(2)
	}
	if f.restarts {
		for i := range c.agents {
			c.agents[i].end([]syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[i%2])
			c.start(i)
			c.watch(noticeTime/6, func() bool { return false })
		}
	}
	c.wantProblem()
	if f.doctor != "" {
		said, err := c.command(0, "doctor").Output()
		if !regexp.MustCompile(f.doctor).Match(said) || (err != nil) != strings.Contains(f.doctor, "FAIL") {
			t.Errorf("doctor: %v:\n%s", err, said)
		}
	}
}

func (c *faultyCluster) start(i int) {
	program, flags := "selkie", "--bind "+netns.Host(i).String()
	if i == 2 {
		program, flags = cmp.Or(c.program, program), cmp.Or(c.flags, flags)
	}
	line := fmt.Sprintf("%s agent %s --key-file key --join 10.77.0.1 --join 10.77.0.2 --data-dir %d --admin %s", program, flags, i, c.admin(i).URL())
	c.agents[i] = c.launch(i, c.exec(line))
	c.agents[i].serves()
}

func (c *faultyCluster) breakNetwork() {
	third := c.network.Ports[2]
	third.Run(c.t, "", "ip", "addr", "add", "10.77.0.33/24", "dev", "eth0")
	rules := fmt.Sprintf("chain in {\ntype filter hook input priority 0\n%s\n}\nchain out {\ntype filter hook output priority 0\n%s\n}\n", c.input, c.output)
	if hook, rule, ok := strings.Cut(c.nat, " "); ok {
		rules += fmt.Sprintf("chain translate {\ntype nat hook %s priority -100\n%s\n}\n", hook, rule)
		var proxy net.Listener
		var err error
		third.Do(func() { proxy, err = new(net.ListenConfig).Listen(c.t.Context(), "tcp4", ":8000") })
		assert.Must(c.t, err)
		c.t.Cleanup(func() { assert.Must(c.t, proxy.Close()) }) // the system accepts for it
	}
	third.Run(c.t, "table ip fault {\n"+rules+"}\n", "nft", "-f", "-")
}

// state returns the problems of an agent, and whether it is ready.
func (c *faultyCluster) state(i int) (problems []client.Problem, isReady bool) {
	assert.Must(c.t, c.admin(i).Call(c.t.Context(), http.MethodGet, "/api/v1/problems", nil, &problems))
	return problems, c.admin(i).Call(c.t.Context(), http.MethodGet, "/readyz", nil, nil) == nil
}

func (c *faultyCluster) awaitReady(i int) {
	eventually(c.t, func() error {
		if problems, isReady := c.state(i); !isReady {
			return fmt.Errorf("agent %d is not ready, with %v", i, problems)
		}
		return nil
	})
}

// watch waits until done is true or the time is over. Meanwhile the agents without a fault must be
// well.
func (c *faultyCluster) watch(most time.Duration, done func() bool) {
	again := time.NewTicker(time.Second / 2)
	defer again.Stop()
	for end := time.Now().Add(most); time.Now().Before(end); {
		<-again.C
		for i, agent := range c.agents {
			if agent == nil || i == 2 && c.problem != "" {
				continue
			}
			problems, isReady := c.state(i)
			problems = slices.DeleteFunc(problems, func(p client.Problem) bool { return p.Kind == "clock" && c.program != "" }) // both sides have it
			if len(problems) > 0 || !isReady && i < 2 && !c.restarts {
				c.t.Fatalf("agent %d: ready %v, with %v", i, isReady, problems)
			}
		}
		if done() {
			return
		}
	}
}

// wantProblem checks the third agent.
func (c *faultyCluster) wantProblem() {
	var said string
	var isReady bool
	isAsWanted := func() bool {
		var problems []client.Problem
		problems, isReady = c.state(2)
		said = ""
		for _, p := range problems {
			said += p.Kind + ": " + p.Text + "\n"
		}
		return regexp.MustCompile(cmp.Or(c.problem, "^$")).MatchString(said) && isReady != c.unready
	}
	began := time.Now()
	c.watch(noticeTime, func() bool { return c.problem != "" && isAsWanted() })
	if !isAsWanted() {
		c.t.Errorf("ready %v, with the problems %q; want %v and %s", isReady, said, !c.unready, c.problem)
	}
	c.t.Logf("after %v: %s", time.Since(began).Round(time.Second/2), said)
}
