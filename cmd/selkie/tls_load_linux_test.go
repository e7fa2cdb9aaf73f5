package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

func TestCertificatesChangeUnderLoad(t *testing.T) {
	skipUnlessReal(t)
	programPath(t, "openssl")
	var all sync.WaitGroup
	for name, test := range map[string]func(*tlsCluster){
		"same CA":     func(c *tlsCluster) { c.testStaggeredRenewal("old") },
		"new CA":      func(c *tlsCluster) { c.testStaggeredRenewal("new") },
		"bad renewal": (*tlsCluster).testBadRenewals,
		"revocation":  (*tlsCluster).testRevocation,
	} { // they mostly wait, so all run at once
		all.Go(func() {
			t.Run(name, func(t *testing.T) {
				c := newTLSCluster(t)
				for i := range c.agents {
					c.start(i, tlsFlags(i)+joinFirst+"--on-query cat")
				}
				eventually(t, c.isWhole)
				test(c)
			})
		})
	}
	all.Wait()
}

// testStaggeredRenewal gives one agent after another a new certificate together with its CA.
func (c *tlsCluster) testStaggeredRenewal(ca string) {
	order := rand.Perm(len(c.agents))
	c.t.Log("the order is", order)
	c.underLoad(3, func() {
		for step, i := range order {
			if step > 0 {
				<-time.After(long.Pick(8*time.Second, time.Minute))
			}
			c.issue(i, ca, certtest.Peer, 2*quarter)
			c.mount(i, "old.pem "+ca+".pem")
		}
		for i := range c.agents {
			c.awaitCertificate(i)
		}
		c.mountAll(ca + ".pem")
		<-time.After(3 * time.Second)
	})
	c.wantNobodyDown(0)
}

// awaitCertificate waits until the other agents show the latest certificate of an agent.
func (c *tlsCluster) awaitCertificate(of int) {
	serial, err := exec.CommandContext(c.t.Context(), "openssl", "x509", "-noout", "-serial", "-in", fmt.Sprintf("%s/%d.pem", c.dir, of)).Output()
	assert.Must(c.t, err)
	want := fmt.Sprintf(`%v:7946 has "CN=%d", serial %s`, netns.Host(of), of, bytes.TrimPrefix(serial, []byte("serial=")))
	for _, i := range []int{(of + 1) % 3, (of + 2) % 3} {
		eventually(c.t, func() error {
			if said, err := c.command(i, "info").Output(); !strings.Contains(string(said), want) {
				return errors.Join(fmt.Errorf("agent %d lacks %q:\n%s", i, want, said), err)
			}
			return nil
		})
	}
}

// testBadRenewals gives each agent another kind of unusable certificate, and then a good one.
func (c *tlsCluster) testBadRenewals() {
	c.underLoad(3, func() {
		const sign = `openssl req %s -subj /CN=%[2]s -keyout %[2]s.key -addext %s -out request
			openssl ca -batch -config ca.cnf -cert old.pem -keyfile old.key -days 9 -in request -out %[2]s.pem`
		c.shell(sign, strings.Replace(newKey, "P-256", "P-224", 1), "0", "subjectAltName=DNS:"+certtest.Peer)
		c.shell(sign, newKey, "sub", "basicConstraints=CA:TRUE -addext extendedKeyUsage=clientAuth")
		c.issue(1, "sub", certtest.Peer, quarter)
		c.shell("cat sub.pem >>1.pem; cp new.key 2.key")
		c.mountAll("old.pem")
		<-time.After(long.Pick(12*time.Second, time.Minute))
		for i, why := range []string{"unsupported", "serverAuth", "does not match"} {
			c.names(i, time.Now(), "stay in use.*"+why, "repair the files")
			c.issue(i, "old", certtest.Peer, quarter)
			c.mount(i, "old.pem")
			c.awaitCertificate(i)
		}
	})
	c.wantNobodyDown(0)
}

// testRevocation revokes the last agent with the commands of the manual, which write a CRL of
// version 1.
func (c *tlsCluster) testRevocation() {
	c.shell("cp old.pem ca.pem; cp old.key ca.key; cp 2.pem c.pem\n%s", part(c.t, clitest.MustRead(c.t, "../../docs/agent/encryption.md"), "^(touch revoked[^`]*)"))
	c.underLoad(2, func() {
		c.mount(0, "trust.pem")
		<-time.After(long.Pick(4*time.Second, time.Minute))
		for _, check := range []string{"access", "access --refuses-cert c.pem", "doctor --timeout 5s"} {
			said, err := c.command(0, check).CombinedOutput()
			if err == nil || !regexp.MustCompile(`(?m)^FAIL .*(is missing at|admitted by) .*`+netns.Host(1).String()).Match(said) {
				c.t.Errorf("%s does not name the member without the list: %v: %s", check, err, said)
			}
		}
		c.mount(1, "trust.pem")
		c.names(1, time.Now(), `"CN=2" with the serial number \w+ is revoked`, "stop that member")
		assert.Must(c.t, c.client(2).Write(c.t.Context(), "load", client.Entry{Key: "revoked", Value: []byte("too late")}))
		eventually(c.t, func() error { return errors.Join(c.sees(0, 1, "down"), c.sees(1, 1, "down")) })
	})
	for i := range 2 {
		assert.Must(c.t, c.sees(i, 2, "alive"))
		assert.Equal(c.t, "the revoked certificates", c.self(i).RevocationLists[0].Revoked, 1)
		downs := regexp.MustCompile(`(?m)^selkie_member_transitions_total\{.*to="down"\} ([1-9]\d*)$`).FindAllStringSubmatch(c.get(i, "/metrics"), -1)
		if len(downs) != 1 || downs[0][1] != "1" {
			c.t.Errorf("agent %d has %v, want only the revoked member down", i, downs)
		}
	}
	for _, line := range []string{"forget " + netns.Host(2).String(), "access --members 2 --refuses-cert c.pem"} {
		said, err := c.command(0, line).CombinedOutput()
		if err != nil {
			c.t.Errorf("%s: %v: %s", line, err, said)
		}
	}
}

func (c *tlsCluster) client(i int) *client.Client {
	agent, err := client.New(c.admin(i).URL(), client.Options{})
	assert.Must(c.t, err)
	return agent
}

// underLoad runs a change while the first agents write entries and query each other. Every query
// has to be answered, and each of these agents has to end up with exactly the entries that they
// wrote.
func (c *tlsCluster) underLoad(agents int, change func()) {
	running, stop := context.WithCancel(c.t.Context())
	var load sync.WaitGroup
	var written atomic.Int64
	defer load.Wait()
	defer stop()
	for i := range agents {
		agent := c.client(i)
		load.Go(func() {
			for n, ticks := 0, time.Tick(100*time.Millisecond); running.Err() == nil; n++ {
				payload := bytes.Repeat([]byte("x"), []int{10, 10, 2000}[n%3]) // the last needs a stream
				to := netns.Host((i + 1 + n%(agents-1)) % agents)
				if err := writeAndQuery(c.t.Context(), agent, fmt.Sprint(i, "-", n), fmt.Sprint(to, ":7946"), payload); err != nil {
					c.t.Errorf("agent %d, step %d: %v", i, n, err)
					return
				}
				written.Add(1)
				<-ticks
			}
		})
	}
	change()
	stop()
	load.Wait()
	for i := range agents {
		agent := c.client(i)
		eventually(c.t, func() error {
			if entries, err := agent.Entries(c.t.Context(), "load"); int64(len(entries)) != written.Load() {
				return errors.Join(fmt.Errorf("agent %d has %d entries, want %d", i, len(entries), written.Load()), err)
			}
			return nil
		})
	}
	c.t.Logf("%d writes and as many queries", written.Load())
}

func writeAndQuery(ctx context.Context, agent *client.Client, key, to string, payload []byte) error {
	if err := agent.Write(ctx, "load", client.Entry{Key: key, Value: payload}); err != nil {
		return err
	}
	for answer, err := range agent.Query(ctx, to, payload, 5*time.Second) {
		if !bytes.Equal(answer.Payload, payload) {
			return errors.Join(fmt.Errorf("%s answers %+v", to, answer), err)
		}
		return err
	}
	return fmt.Errorf("%s does not answer", to)
}
