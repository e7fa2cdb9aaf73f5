// Package selkietest runs a cluster of your program on a simulated network, in the virtual time of
// [testing/synctest], and lets a test crash its members and cut its links. Minutes pass in
// milliseconds, so the program can keep its production timeouts. docs/library/testing.md is the
// guide.
//
// Only the test's own goroutine may start, stop or disturb members, and wait for them. Any goroutine
// may call [Cluster.Members], [Cluster.Running], [Cluster.Logf], and the methods of a [Member] that
// only return something.
package selkietest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
)

// A Cluster has the members that run a program of the type P, and the network between them.
type Cluster[P any] struct {
	// Patience is after how much virtual time a wait fails the test. It is five minutes at first.
	Patience time.Duration

	t *testing.T
	// hasFailed also looks at the test that has called Run, which is all that a start function has.
	hasFailed func() bool
	dirs      string // It has the data directories, and is removed after the last process has ended.
	start     func(context.Context, selkie.Config) (P, error)
	network   *network
	client    *Machine
	timeline  timeline
	workers   sync.WaitGroup // These goroutines start, watch and clean up after the programs.

	mu      sync.Mutex
	members []*Member[P]
}

const (
	defaultPatience = 5 * time.Minute
	// windDown is how long the goroutines of a program get to notice that it has been killed.
	windDown = time.Minute
)

// Run starts a cluster of some size, waits until its members agree, and calls test. It then kills
// all members. If the test has failed, it logs a timeline of the faults and of what the members saw.
//
// start starts one member's program, and returns whatever the test needs of it. It may be
// [selkie.Start] itself. It must pass its context and its Config on to Start, and may change the
// Config, apart from Transport. The context lasts as long as the process, so the program's
// goroutines should end with it.
//
// If the program has the method Shutdown(context.Context) error, that stops it cleanly. If it has
// the method Close() error, that is called after any kind of stop.
func Run[P any](t *testing.T, size int, start func(context.Context, selkie.Config) (P, error), test func(*testing.T, *Cluster[P])) {
	t.Helper()
	if size < 1 || size > maxMembers {
		t.Fatalf("selkietest: a cluster has 1 to %d members, not %d", maxMembers, size)
	}
	outer, hadFailed := t, t.Failed()
	synctest.Test(t, func(t *testing.T) {
		t.Helper()
		c := &Cluster[P]{Patience: defaultPatience, t: t, start: start, network: newNetwork(), dirs: t.TempDir()}
		c.hasFailed = func() bool { return t.Failed() || (outer.Failed() && !hadFailed) }
		c.timeline.began = time.Now()
		c.client = c.network.boot(clientAddr, "")
		t.Cleanup(c.end)
		for range size {
			c.addMachine()
		}
		for _, m := range c.members {
			m.boot()
		}
		c.AwaitAgreement()
		c.timeline.reset()
		test(t, c)
	})
}

// end explains a failure, and leaves no goroutine behind.
func (c *Cluster[P]) end() {
	if c.hasFailed() {
		c.timeline.add("the test ends")
		_, _ = fmt.Fprint(c.t.Output(), c.timeline.String()) // The output of a test cannot fail.
	}
	c.client.kill()
	for _, m := range c.members {
		if p := m.current(); p.isAlive() {
			m.abandon(p)
		}
	}
	c.workers.Wait()
	time.Sleep(windDown)
}

func (c *Cluster[P]) addMachine() *Member[P] {
	c.mu.Lock()
	defer c.mu.Unlock()
	number := len(c.members) + 1
	m := &Member[P]{cluster: c, name: fmt.Sprint("m", number), ip: memberAddr(number), dir: c.newDir()}
	c.network.setName(m.name, m.ip)
	c.members = append(c.members, m)
	return m
}

// Add starts a further member, and does not wait until it has joined.
func (c *Cluster[P]) Add() *Member[P] {
	c.t.Helper()
	if len(c.Members()) == maxMembers {
		c.t.Fatalf("selkietest: a cluster has at most %d members", maxMembers)
	}
	m := c.addMachine()
	c.Logf("%s is added", m.name)
	m.boot()
	synctest.Wait()
	return m
}

// Members returns all members, running or not. Their names are m1, m2 and so on, in this order.
func (c *Cluster[P]) Members() []*Member[P] {
	return slices.DeleteFunc(c.machines(), func(m *Member[P]) bool { return m.current() == nil })
}

// machines is like Members, but includes a member whose first process does not exist yet.
func (c *Cluster[P]) machines() []*Member[P] {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.members)
}

// Running returns the members whose programs have started, and are neither stopped nor frozen.
func (c *Cluster[P]) Running() []*Member[P] {
	return slices.DeleteFunc(c.Members(), func(m *Member[P]) bool { return !m.current().isRunning() })
}

// Client returns a machine outside the cluster, for the test's own clients and servers. No
// partition or cut keeps it from a member.
func (c *Cluster[P]) Client() *Machine { return c.client }

// Logf adds a line to the timeline that a failed test prints.
func (c *Cluster[P]) Logf(format string, args ...any) { c.timeline.add(fmt.Sprintf(format, args...)) }
