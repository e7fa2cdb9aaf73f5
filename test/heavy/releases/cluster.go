package releases

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// patience limits each wait. It is long, so that a busy machine fails no test.
const patience = time.Minute

// Eventually waits until a condition returns nil. After a minute it fails the test with the last
// error.
func Eventually(t *testing.T, condition func() error) {
	t.Helper()
	agenttest.Eventually(t, patience, condition)
}

// A Cluster is a group of agents with one key. They end with the test, which prints their logs if
// it failed. Only the goroutine of the test may use it.
type Cluster struct {
	Agents []*Agent

	t   *testing.T
	ip  string
	key []byte // content of the key file
}

// NewCluster returns a cluster without agents.
func NewCluster(t *testing.T) *Cluster {
	// At a loopback address of its own, no other test takes the port of an agent that restarts.
	return &Cluster{t: t, ip: fmt.Sprintf("127.%d.%d.1", 1+rand.N(250), rand.N(250))}
}

// Add starts an agent that has joined nobody yet. The flags apply to each of its starts.
func (c *Cluster) Add(v *Version, flags ...string) *Agent {
	c.t.Helper()
	a := c.addStopped(v, flags...)
	a.Start(v)
	return a
}

// addStopped is like Add, but does not start the agent.
func (c *Cluster) addStopped(v *Version, flags ...string) *Agent {
	c.t.Helper()
	dir, err := os.MkdirTemp("", "selkie") // t.TempDir can be too long for a unix socket
	assert.Must(c.t, err)
	c.t.Cleanup(func() { os.RemoveAll(dir) })
	keyFile := filepath.Join(dir, "key")
	if c.key == nil {
		v.Run(c.t, "keygen", keyFile)
		c.key, err = os.ReadFile(keyFile)
	} else {
		err = os.WriteFile(keyFile, c.key, 0o600)
	}
	assert.Must(c.t, err)
	a := &Agent{Name: fmt.Sprint("agent", len(c.Agents)), Addr: c.ip + ":0", Dir: dir, t: c.t, flags: flags}
	a.inNetwork = func(start func()) { start() }
	c.Agents = append(c.Agents, a)
	return a
}

// Join makes all agents join the first, and waits until they are alive. They get no seed, so after
// a restart they depend on their data directories.
func (c *Cluster) Join() {
	c.t.Helper()
	request := Object{"seeds": []string{c.Agents[0].Addr}, "timeout_seconds": patience.Seconds()}
	for _, a := range c.Agents[1:] {
		assert.Must(c.t, a.Post("/api/v1/join", request, nil))
	}
	c.AwaitAlive()
}

// AwaitAlive waits until each running agent is ready, and lists the present process of each as
// alive.
func (c *Cluster) AwaitAlive() {
	c.t.Helper()
	for _, a := range c.Agents {
		if a.running() {
			Eventually(c.t, func() error { return a.Get("/readyz", nil) })
			c.AwaitState(a, "alive")
		}
	}
}

// AwaitState waits until each running agent lists the latest process of an agent in a state.
func (c *Cluster) AwaitState(of *Agent, state string) {
	c.t.Helper()
	for _, a := range c.Agents {
		if a.running() {
			Eventually(c.t, func() error { return a.lists(of, state) })
		}
	}
}
