package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// A tlsCluster has three agents and a spare machine, in a network that drops all UDP. Its
// certificates are made by openssl. The files of agent i are behind the symbolic link i.
type tlsCluster struct{ netCluster }

const (
	noUDP   = "meta l4proto udp drop"
	quarter = 90 * 24 * time.Hour
	newKey  = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
	// Only 'openssl ca' takes an expiry in seconds.
	opensslConfig = "[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\n" +
		"default_md=sha256\ncopy_extensions=copy\npolicy=p\n[p]\ncommonName=supplied\n"
)

// newTLSCluster returns agents that have not started. They have certificates of the CA "old", and
// there is a CA "new".
func newTLSCluster(t *testing.T) *tlsCluster {
	c := &tlsCluster{netCluster{t: t, network: netns.New(t, 4), dir: clitest.SocketDir(t)}}
	c.network.Lose(t, noUDP)
	assert.Must(t, os.WriteFile(filepath.Join(c.dir, "ca.cnf"), []byte(opensslConfig), 0o600))
	c.shell(`: >index; for ca in old new; do openssl req -x509 %s -days 3650 -subj /CN=$ca -keyout $ca.key -out $ca.pem; done`, newKey)
	for i := range c.agents {
		c.issue(i, "old", certtest.Peer, quarter)
		c.mount(i, "old.pem")
	}
	return c
}

func (c *tlsCluster) shell(format string, args ...any) {
	c.t.Helper()
	sh := exec.CommandContext(c.t.Context(), "sh", "-ec", "umask 077; "+fmt.Sprintf(format, args...))
	sh.Dir = c.dir
	if said, err := sh.CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %v: %s", sh, err, said)
	}
}

// issue makes the next certificate of an agent, and returns its expiry.
func (c *tlsCluster) issue(i int, ca, name string, lifetime time.Duration) time.Time {
	expiry := time.Now().Add(lifetime).Truncate(time.Second)
	c.shell(`openssl req %s -subj /CN=%[2]d -addext subjectAltName=DNS:%s -keyout %[2]d.key -out request
		openssl ca -batch -config ca.cnf -cert %[4]s.pem -keyfile %[4]s.key -enddate %s -in request -out %[2]d.pem`,
		newKey, i, name, ca, expiry.UTC().Format("060102150405Z"))
	return expiry
}

// mount gives an agent its latest certificate and some CAs in one step, as Kubernetes does.
func (c *tlsCluster) mount(i int, cas string) {
	c.shell(`d=$(mktemp -d data.XXXXXX); cp %d.pem $d/tls.crt; cp %[1]d.key $d/tls.key; cat %s >$d/ca.crt
		before=$(readlink %[1]d || true); ln -s $d next; mv -T next %[1]d; rm -rf $before`, i, cas)
}

func tlsFlags(i int) string {
	return fmt.Sprintf("--tls-cert %d/tls.crt --tls-key %[1]d/tls.key --tls-ca %[1]d/ca.crt --tls-peer %s ", i, certtest.Peer)
}

func (c *tlsCluster) start(i int, flags string) {
	c.agents[i] = c.launch(i, c.command(i, fmt.Sprintf("agent --bind %v %s", netns.Host(i), flags)))
	c.agents[i].serves()
}

const joinFirst = " --join 10.77.0.1 "

// form starts all agents, and waits until they are one cluster.
func (c *tlsCluster) form() {
	for i := range c.agents {
		c.start(i, tlsFlags(i)+joinFirst)
	}
	eventually(c.t, c.isWhole)
}

func (c *tlsCluster) get(i int, path string) string {
	c.t.Helper()
	answer, err := c.admin(i).Open(c.t.Context(), http.MethodGet, path, nil)
	assert.Must(c.t, err)
	body, err := io.ReadAll(answer)
	assert.Must(c.t, errors.Join(err, answer.Close()))
	return string(body)
}

func (c *tlsCluster) self(i int) (self client.Self) {
	assert.Must(c.t, c.admin(i).Call(c.t.Context(), http.MethodGet, "/api/v1/self", nil, &self))
	return self
}

// sum adds up the metrics of all agents that match a pattern.
func (c *tlsCluster) sum(pattern string) (sum int) {
	for i := range c.agents {
		found := regexp.MustCompile(`(?m)^selkie_`+pattern+` (\d+)$`).FindAllStringSubmatch(c.get(i, "/metrics"), -1)
		if len(found) == 0 {
			c.t.Fatalf("there is no metric %s", pattern)
		}
		for _, metric := range found {
			n, err := strconv.Atoi(metric[1])
			assert.Must(c.t, err)
			sum += n
		}
	}
	return sum
}

// sees returns an error unless an agent has so many members in a state.
func (c *tlsCluster) sees(i, count int, state string) error {
	if self := c.self(i); self.Members[state] != count {
		return fmt.Errorf("agent %d has %v, with %v; want %d %s", i, self.Members, self.Problems, count, state)
	}
	return nil
}

func (c *tlsCluster) isWhole() error {
	return errors.Join(c.sees(0, 3, "alive"), c.sees(1, 3, "alive"), c.sees(2, 3, "alive"))
}

// sharesMap checks that a value gets from the first agent to the last. It is too large for a
// datagram.
func (c *tlsCluster) sharesMap() {
	value := strings.Repeat("x", 5000)
	if said, err := c.command(0, "map set m key "+value).CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %s", err, said)
	}
	eventually(c.t, func() error {
		if said, err := c.command(2, "map get m key").CombinedOutput(); !strings.Contains(string(said), value) {
			return errors.Join(fmt.Errorf("the map has %q", said), err)
		}
		return nil
	})
}

// wantHealthy checks that the doctor finds nothing wrong, and does not take the cluster for one on
// UDP.
func (c *tlsCluster) wantHealthy() {
	eventually(c.t, func() error {
		if said, err := c.command(0, "doctor").Output(); err != nil || regexp.MustCompile(`(?im)\budp\b|not encrypted|^warn`).Match(said) {
			return errors.Join(fmt.Errorf("doctor:\n%s", said), err)
		}
		return nil
	})
}

// names waits until an agent has a problem, and checks that the doctor has it with a remedy.
func (c *tlsCluster) names(i int, since time.Time, problem, remedy string) {
	c.t.Helper()
	c.within(fmt.Sprintf("agent %d names %q", i, problem), since, 10*time.Second, func() error {
		if problems := fmt.Sprint(c.self(i).Problems); !regexp.MustCompile(problem).MatchString(problems) {
			return fmt.Errorf("agent %d has %s, want %s", i, problems, problem)
		}
		return nil
	})
	said, _ := c.command(i, "doctor --timeout 1s").Output() // the exit code depends on the side
	if !regexp.MustCompile(problem + `.*\n +do: .*` + remedy).Match(said) {
		c.t.Errorf("agent %d: want %s with %s:\n%s", i, problem, remedy, said)
	}
}

// within waits until wrong returns nil, and checks how long that took. A busy machine gets some
// more time.
func (c *tlsCluster) within(what string, since time.Time, limit time.Duration, wrong func() error) {
	c.t.Helper()
	agenttest.Eventually(c.t, clitest.WaitLimit-time.Since(since), wrong)
	took := time.Since(since).Round(10 * time.Millisecond)
	if !*isLongTLS {
		limit += 3 * time.Second
	}
	if c.t.Logf("%s after %v", what, took); took > limit {
		c.t.Errorf("that is more than %v: %v", limit, wrong())
	}
}
