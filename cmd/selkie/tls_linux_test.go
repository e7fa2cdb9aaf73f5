package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

var isLongTLS = flag.Bool("long-tls", false, "give agents without UDP a partition of a minute, ten minutes of loss, and exact time limits")

// The test is not parallel to others, which start so many processes that they could cause a
// suspicion.
func TestAgentsRunWithoutUDP(t *testing.T) {
	skipUnlessReal(t)
	programPath(t, "openssl")
	var all sync.WaitGroup
	for name, test := range map[string]func(*tlsCluster){
		"FIPS": (*tlsCluster).testFIPS, "plain": (*tlsCluster).testPlain, "HAProxy": (*tlsCluster).testHAProxy,
		"renewal": (*tlsCluster).testRenewal, "expiry": (*tlsCluster).testExpiry,
		"unknown CA": (*tlsCluster).testUnknownCA, "wrong name": (*tlsCluster).testWrongName,
		"other transports": (*tlsCluster).testOtherTransports,
		"partition":        (*tlsCluster).testPartition, "pause": (*tlsCluster).testPause, "loss": (*tlsCluster).testLoss,
	} { // they mostly wait, so all run at once
		all.Go(func() { t.Run(name, func(t *testing.T) { test(newTLSCluster(t)) }) })
	}
	all.Wait()
}

func (c *tlsCluster) testFIPS() {
	c.env = []string{"GODEBUG=fips140=only"}
	c.form()
	c.sharesMap()
	c.wantHealthy()
	var said []byte
	var err error
	call := exec.CommandContext(c.t.Context(), "openssl", "s_client", "-connect", "10.77.0.1:7946", "-alpn", "selkie-stream/1", "-quiet")
	c.network.Ports[3].Do(func() { said, err = call.CombinedOutput() })
	if err == nil || !strings.Contains(string(said), "certificate required") {
		c.t.Errorf("a caller without a certificate: %v: %s", err, said)
	}
}

func (c *tlsCluster) testPlain() {
	c.shell("openssl rand -base64 32 >key")
	for i := range c.agents {
		c.start(i, "--transport tcp --key-file key"+joinFirst)
	}
	eventually(c.t, c.isWhole)
	c.sharesMap()
}

func (c *tlsCluster) testHAProxy() {
	c.network.Lose(c.t, noUDP, "ip saddr != 10.77.0.4 ip daddr != 10.77.0.4 drop")
	config := "defaults\n mode tcp\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"
	for i := range c.agents {
		config += fmt.Sprintf("listen member%d\n bind :700%[1]d\n server agent %v:7946\n", i, netns.Host(i))
	}
	path := filepath.Join(c.dir, "haproxy.cfg")
	assert.Must(c.t, os.WriteFile(path, []byte(config), 0o600))
	proxy := exec.CommandContext(c.t.Context(), programPath(c.t, "haproxy"), "-db", "-n", "100", "-f", path)
	proxy.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	c.launch(3, proxy)
	for i := range c.agents {
		c.start(i, tlsFlags(i)+fmt.Sprintf("--advertise 10.77.0.4:700%d --join 10.77.0.4:7000", i))
	}
	eventually(c.t, c.isWhole)
	c.sharesMap()
	c.wantHealthy()
	c.agents[2].end(syscall.SIGKILL)
	c.within("a killed agent is down", time.Now(), 20*time.Second, func() error {
		return errors.Join(c.sees(0, 1, "down"), c.sees(1, 1, "down"))
	})
}

// testRenewal replaces every certificate, and then the CA.
func (c *tlsCluster) testRenewal() {
	c.form()
	before := c.sum("suspicions_total")
	c.renewAll("old", "old.pem", 2*quarter)
	c.mountAll("old.pem new.pem")
	<-time.After(time.Second) // each handshake looks at the files from then on
	c.renewAll("new", "old.pem new.pem", 3*quarter)
	c.mountAll("new.pem")
	<-time.After(3 * time.Second) // open connections are verified again
	c.sharesMap()
	for i := range c.agents {
		if problems, more := c.self(i).Problems, c.sum("suspicions_total")-before; len(problems) > 0 || more > 0 {
			c.t.Errorf("agent %d has %v, and there were %d suspicions", i, problems, more)
		}
	}
}

func (c *tlsCluster) mountAll(cas string) {
	for i := range c.agents {
		c.mount(i, cas)
	}
}

// renewAll gives all agents new certificates, and waits until their connections have them.
func (c *tlsCluster) renewAll(issuer, cas string, lifetime time.Duration) {
	var expiries [3]time.Time
	for i := range c.agents {
		expiries[i] = c.issue(i, issuer, certtest.Peer, lifetime)
	}
	c.mountAll(cas)
	for i, want := range expiries {
		eventually(c.t, func() error {
			if got := c.self(i).CertificateExpiry; !got.Equal(want) {
				return fmt.Errorf("agent %d has a certificate until %v, want %v", i, got, want)
			}
			return nil
		})
	}
	<-time.After(2 * time.Second)
}

func (c *tlsCluster) testExpiry() {
	c.form()
	expiry := c.issue(2, "old", certtest.Peer, 9*time.Second)
	c.mount(2, "old.pem")
	began := time.Now()
	c.names(2, began, "this member has a certificate that is about to expire", "renew")
	c.names(0, began, "10.77.0.3:7946 has a certificate that is about to expire", "renew")
	<-time.After(time.Until(expiry))
	c.within("it is cut off", expiry, 2*time.Second, func() error {
		if ends := c.sum("connections"); ends != 2 {
			return fmt.Errorf("the agents have %d ends of connections", ends)
		}
		return nil
	})
	c.names(2, expiry, "this member has a certificate that expired", "renew")
	c.names(0, expiry, `10.77.0.3\S* has a certificate that expired`, "renew")
}

// meet starts a seed and another agent, and returns when that began to run.
func (c *tlsCluster) meet(flags string) time.Time {
	c.start(0, tlsFlags(0))
	c.start(1, flags+joinFirst)
	return time.Now()
}

func (c *tlsCluster) testUnknownCA() {
	c.issue(1, "new", certtest.Peer, quarter)
	c.mount(1, "new.pem")
	began := c.meet(tlsFlags(1))
	c.names(0, began, `10.77.0.2\S* has a certificate of an unknown CA, "CN=new"`, "--tls-ca")
	c.names(1, began, `10.77.0.1:7946 has a certificate of an unknown CA, "CN=old"`, "--tls-ca")
}

func (c *tlsCluster) testWrongName() {
	c.issue(1, "old", "other.example.com", quarter)
	c.mount(1, "old.pem")
	began := c.meet(tlsFlags(1))
	c.names(0, began, `10.77.0.2\S* has a certificate with a wrong name`, "--tls-peer")
	c.names(1, began, `this member has a certificate with a wrong name`, "--tls-peer")
}

func (c *tlsCluster) testOtherTransports() {
	began := c.meet("--insecure --transport tcp")
	c.start(2, "--insecure"+joinFirst)
	later := time.Now()
	c.names(0, began, `10.77.0.2\S* uses another transport, plain TCP`, "--transport")
	c.names(1, began, `10.77.0.1:7946 uses another transport, TLS`, "--transport")
	c.names(0, later, `10.77.0.3\S* uses another transport, UDP`, "--transport")
	c.names(2, later, `10.77.0.1:7946 uses another transport, TLS`, "--transport")
}

func (c *tlsCluster) testPartition() {
	c.form()
	c.network.Lose(c.t, noUDP, "ip saddr 10.77.0.3 drop", "ip daddr 10.77.0.3 drop")
	began := time.Now()
	eventually(c.t, func() error { return errors.Join(c.sees(0, 1, "down"), c.sees(1, 1, "down")) })
	if *isLongTLS {
		<-time.After(time.Minute - time.Since(began))
	}
	c.network.Lose(c.t, noUDP)
	c.within(fmt.Sprintf("a partition of %v has healed", time.Since(began).Round(time.Second)), time.Now(), 3*time.Second, c.isWhole)
	c.sharesMap()
}

func (c *tlsCluster) testPause() {
	c.form()
	c.agents[2].Signal(syscall.SIGSTOP)
	<-time.After(3 * time.Second)
	c.agents[2].Signal(syscall.SIGCONT)
	c.wantNobodyDown(8 * time.Second)
}

func (c *tlsCluster) testLoss() {
	c.form()
	c.network.Lose(c.t, noUDP, "numgen random mod 100 < 5 drop")
	if *isLongTLS {
		c.wantNobodyDown(10 * time.Minute)
	} else {
		c.wantNobodyDown(10 * time.Second)
	}
}

func (c *tlsCluster) wantNobodyDown(during time.Duration) {
	<-time.After(during)
	eventually(c.t, c.isWhole)
	if downs := c.sum(`member_transitions_total\{.*to="down"\}`); downs > 0 {
		c.t.Errorf("%d times a member was down", downs)
	}
	c.t.Logf("in %v: %d probes, %d failed, %d suspicions", during,
		c.sum(`probes_total\{.*\}`), c.sum(`probes_total\{result="failed"\}`), c.sum("suspicions_total"))
}
