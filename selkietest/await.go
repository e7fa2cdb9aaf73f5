package selkietest

import (
	"cmp"
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
)

// This file lets a test wait in virtual time.

// pollInterval is how often a wait looks at its condition.
const pollInterval = 20 * time.Millisecond

// Await lets virtual time pass until a condition holds. After [Cluster.Patience] it fails the test,
// and says what it has waited for.
func (c *Cluster[P]) Await(what string, holds func() bool) {
	c.t.Helper()
	if !c.poll(holds) {
		c.t.Fatalf("selkietest: waited %v in vain until %s", c.Patience, what)
	}
}

func (c *Cluster[P]) poll(holds func() bool) bool {
	for deadline := time.Now().Add(c.Patience); !holds(); time.Sleep(pollInterval) {
		if !time.Now().Before(deadline) {
			return false
		}
	}
	return true
}

// AwaitAgreement waits until no member is starting or frozen, and each running member lists as
// alive exactly those that run on its side of any partition. Unless there is a partition, all must
// also be ready and know their cluster. It does not wait for the maps or your own data.
func (c *Cluster[P]) AwaitAgreement() {
	c.t.Helper()
	if !c.poll(func() bool { return c.disagreement() == nil }) {
		c.t.Fatalf("selkietest: waited %v in vain until the members agree: %v", c.Patience, c.disagreement())
	}
	c.timeline.add("the members agree")
}

// disagreement returns the first reason why the members do not agree, or nil.
func (c *Cluster[P]) disagreement() error {
	c.t.Helper()
	members := c.Members()
	for _, m := range members {
		switch p := m.current(); {
		case p.hasFailed():
			c.t.FailNow() // The start has reported its error.
		case p.isAlive() && !p.isRunning():
			return fmt.Errorf("%s is starting or frozen", m.name)
		}
	}
	for _, observer := range c.Running() {
		if err := c.doubtOf(observer, members); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster[P]) doubtOf(observer *Member[P], members []*Member[P]) error {
	node := observer.Node()
	for _, m := range members {
		seen, isListed := node.Member(m.nodeAddr())
		isReachable := m.current().isAlive() && c.network.areOnOneSide(observer.ip, m.ip)
		switch {
		case isReachable && (!isListed || seen.ID != m.Node().Self().ID):
			return fmt.Errorf("%s has not met the present process of %s", observer.name, m.name)
		case isReachable && seen.State != selkie.Alive, !isReachable && isListed && seen.State.Active():
			return fmt.Errorf("%s lists %s as %v", observer.name, m.name, seen.State)
		}
	}
	if c.network.isPartitioned() {
		return nil
	}
	if err := cmp.Or(node.Ready(), node.KnowsCluster()); err != nil {
		return fmt.Errorf("%s: %w", observer.name, err)
	}
	return nil
}
