package forgetting

import (
	"maps"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

type history struct {
	name   string
	size   machine
	voters []string
	play   func(*cluster)
}

// newcomer joins at the end of each history. All other machines have lower numbers.
const newcomer machine = 5

var (
	oneVoter    = []string{"m0"}
	threeVoters = []string{"m0", "m1", "m2"}
)

var histories = []history{
	{"a scale-in to one member", 4, oneVoter, func(c *cluster) { c.leave(1, 2, 3) }},
	{"a scale-in to two members", 5, oneVoter, func(c *cluster) { c.leave(2, 3, 4) }},
	{"pauses of the last member", 2, []string{"m1"}, func(c *cluster) {
		c.leave(0) // The calls to a seed have a timer, by which the core notices pauses.
		for range 4 {
			time.Sleep(20 * time.Second)
			nodetest.Stall(c.first().Node, 5*time.Second)
		}
	}},
	{"a replaced machine", 3, threeVoters, func(c *cluster) {
		c.powerOff(2)
		time.Sleep(30 * time.Second)
		c.start(3, "m2", 0)
	}},
	{"a dead seed", 3, []string{"m1"}, func(c *cluster) { c.powerOff(0) }},
	{"a dead voter", 3, threeVoters, func(c *cluster) { c.powerOff(2) }},
	{"a dead holder", 3, oneVoter, func(c *cluster) {
		c.hold(2)
		c.powerOff(2)
	}},
	{"a removed member", 3, oneVoter, func(c *cluster) {
		c.powerOff(2)
		c.remove(2)
	}},
	{"all others removed", 4, oneVoter, func(c *cluster) {
		c.powerOff(1, 2, 3)
		c.remove(1, 2, 3)
	}},
}

func TestNothingGetsWorseOnceMembersAreForgotten(t *testing.T) {
	long.Only(t)
	for _, h := range histories {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			inGroup(t, h.size, h.voters, h.run)
		})
	}
}

func (h history) run(t *testing.T, c *cluster) {
	assert.Must(t, c.first().Map("settings").Set("early", nil))
	assert.Must(t, c.first().Sync(t.Context()))

	h.play(c)
	time.Sleep(time.Minute)
	c.wantReady("after the history")
	early := c.measureIdleWork()

	time.Sleep(2 * forgetAfter)
	assert.Equal(t, "calls to forgotten members", c.countStrayCalls(11*time.Minute), 0)
	c.wantReady("once the members are forgotten")
	c.wantHealthy()
	late := c.measureIdleWork()
	assert.AtMost(t, "packets in a minute", late.packets, early.packets*11/10+10)
	assert.AtMost(t, "dials in a minute", late.dials, early.dials+2)
	assert.AtMost(t, "writes of the voters in a minute", late.syncs, early.syncs+4)

	c.wantUsable()
}

func (c *cluster) wantReady(when string) {
	c.t.Helper()
	for at, m := range c.members {
		if err := m.Ready(); err != nil {
			c.t.Fatalf("%v %s: %v", at, when, err)
		}
	}
}

func (c *cluster) wantHealthy() {
	c.t.Helper()
	for at, m := range c.members {
		if health := server.New(m.Node, server.Config{}).Health(); health.Level != "ok" {
			c.t.Errorf("the health of %v is %s: %s", at, health.Level, health.Headline)
		}
	}
}

type work struct{ packets, dials, syncs int }

// measureIdleWork takes a new lease, and returns what the cluster does in the next minute.
func (c *cluster) measureIdleWork() work {
	var before, after work
	c.withLease(c.first(), func() {
		time.Sleep(time.Second)
		before = c.workSoFar()
		time.Sleep(time.Minute)
		after = c.workSoFar()
	})
	return work{after.packets - before.packets, after.dials - before.dials, after.syncs - before.syncs}
}

func (c *cluster) workSoFar() work {
	sent := c.network.Sent()
	total := work{packets: sent.Packets, dials: sent.Dials}
	for _, m := range c.members {
		total.syncs += int(m.group.Stats().Syncs)
	}
	return total
}

// wantUsable writes, adds a member, restarts another, and takes a lease.
func (c *cluster) wantUsable() {
	assert.Must(c.t, c.first().Map("settings").Set("late", nil))
	assert.Must(c.t, c.first().Sync(c.t.Context()))

	oldest := c.running()[0]
	c.start(newcomer, newcomer.String(), oldest)
	time.Sleep(5 * time.Second)
	c.wantReady("after a join")

	c.leave(oldest)
	c.start(oldest, oldest.String(), newcomer)
	time.Sleep(5 * time.Second)
	c.wantReady("after a restart")

	for at, m := range c.members {
		assert.Equal(c.t, "the entries of "+at.String(), len(maps.Collect(m.Map("settings").All())), 2)
	}
	c.withLease(c.members[newcomer], func() { time.Sleep(10 * time.Second) })
}
