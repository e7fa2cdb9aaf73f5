package mixed

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// eachKind runs a test in a mixed cluster with a key, for a member of each kind.
func eachKind(t *testing.T, test func(c *cluster, i int, k kind)) {
	kinds := []kind{selkie, original}
	for i, k := range kinds {
		t.Run(string(k), func(t *testing.T) {
			run(t, func(c *cluster) {
				c.key = make([]byte, 16)
				c.grow(6, kinds...)
				test(c, i, k)
			})
		})
	}
}

func TestMembersGoAndReturn(t *testing.T) {
	long.Only(t)
	eachKind(t, func(c *cluster, i int, k kind) {
		for round, away := range []time.Duration{0, 0, 2 * time.Minute, 2 * time.Minute} {
			if round%2 == 0 {
				c.must(c.members[i].Leave(0))
			}
			c.kill(i)
			c.awaitAll()
			c.pass(away)
			c.start(i, k, 2+round)
			c.awaitAll()
		}
	})
}

func TestMetadataMessagesAndLargeStateReachAll(t *testing.T) {
	eachKind(t, func(c *cluster, i int, _ kind) {
		m, large := c.members[i], strings.Repeat("large", 20_000)
		locked(&m.mu, func() { m.meta = []byte("new") })
		c.must(m.UpdateNode(0))
		c.awaitSeen("meta new")
		m.broadcast("gossip")
		c.awaitSeen("gossip")
		m.sendAll([]byte(large))
		c.awaitSeen(large)
		locked(&m.mu, func() { m.state = make([]byte, 2_000_000) })
		for _, other := range c.members[2:4] {
			if other.Join([]string{addr(i)}); other.saw("state 2000000") == 0 {
				c.t.Error("Join returned before the state came")
			}
		}
	})
}

func TestKeysAreRotated(t *testing.T) {
	long.Only(t)
	eachKind(t, func(c *cluster, i int, _ kind) {
		next := bytes.Repeat([]byte{1}, 32)
		for _, step := range []func(*member) error{
			func(m *member) error { return m.keys.AddKey(next) },
			func(m *member) error { return m.keys.UseKey(next) },
			func(m *member) error { return m.keys.RemoveKey(c.key) },
		} {
			for _, m := range c.members {
				c.must(step(m))
				c.pass(5 * time.Second)
			}
		}
		if n := c.leaves(); n > 0 {
			c.t.Error(n, "deaths")
		}
		c.must(c.members[i].keys.AddKey(c.key))
		c.must(c.members[i].keys.UseKey(c.key))
		if n, _ := c.members[i].Join([]string{addr(2), addr(3)}); n > 0 {
			c.t.Error("the old key is accepted")
		}
	})
}

func TestBrokenLinkAndShortOutageKillNobody(t *testing.T) {
	long.Only(t)
	eachKind(t, func(c *cluster, i int, _ kind) {
		c.cut(func(a, b int) bool { return min(a, b) == i && max(a, b) > 3 })
		c.pass(2 * time.Minute)
		c.cut(func(a, b int) bool { return a == i || b == i })
		c.pass(2 * time.Second)
		c.cut(nil)
		c.pass(time.Minute)
		for _, m := range []*member{c.members[0], c.members[2], c.members[4]} { // an original may miss a refutation
			if n := m.saw("leave"); n > 0 {
				c.t.Error(n, "deaths")
			}
		}
	})
}

// The others refute at once, but have forgotten the member. It must not wait for a periodic push/pull.
func TestMemberThatWasCutOffRejoins(t *testing.T) {
	long.Only(t)
	took := make([]time.Duration, 9)
	for i := range took {
		run(t, func(c *cluster) {
			c.grow(3, selkie, original, original)
			c.cut(func(a, b int) bool { return a == 0 || b == 0 })
			c.pass(time.Minute)
			c.cut(nil)
			took[i] = c.awaitAll()
		})
	}
	if median(took) > 10*time.Second {
		t.Error(took)
	}
}
