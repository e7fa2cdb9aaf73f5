package mixed

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/mlwire"
)

var full = flag.Bool("full", false, "compare in more and longer runs, and in large clusters; takes minutes")

// ifFull returns one of two values, by that flag.
func ifFull[T any](long, short T) T {
	if *full {
		return long
	}
	return short
}

// compare measures something for each kind, and fails unless the median of selkie is at most the limit,
// and at most that of the original.
func compare[T cmp.Ordered](t *testing.T, what string, runs int, limit T, measure func(*cluster, kind) T) {
	medians := map[kind]T{}
	for _, k := range []kind{selkie, original} {
		all := make([]T, runs)
		for i := range all {
			run(t, func(c *cluster) { all[i] = measure(c, k) })
		}
		medians[k] = median(all)
	}
	line := fmt.Sprintf("%-58s selkie %-8v original %v", what, medians[selkie], medians[original])
	t.Log(strings.ReplaceAll(line, never.String(), "never"))
	if medians[selkie] > min(limit, medians[original]) {
		t.Fail()
	}
}

func median[T cmp.Ordered](all []T) T {
	slices.Sort(all)
	return all[len(all)/2]
}

func TestSideBySidePartition(t *testing.T) {
	long.Only(t)
	compare(t, "one cluster after a partition of 60 s, one member of 6", ifFull(151, 3), 30*time.Second, func(c *cluster, k kind) time.Duration {
		c.grow(6, k, original, original, original, original, original)
		c.cut(func(a, b int) bool { return a/3 != b/3 })
		c.pass(time.Minute)
		c.cut(nil)
		return c.until(c.knowsAll)
	})
}

func TestSideBySideWrongAccuser(t *testing.T) {
	long.Only(t)
	compare(t, "deaths reported when one of 10 accuses wrongly", 1, 0, func(c *cluster, k kind) int {
		c.grow(10, k)
		lie := mlwire.Message{Kind: mlwire.Dead, Member: mlwire.Member{Name: "1", Incarnation: 1}, From: "0"}
		for i := 2; i < 10; i++ {
			c.members[0].WriteTo(lie.Append(mlwire.AppendLabel(nil, "blue")), addr(i))
		}
		c.pass(time.Minute)
		return c.leaves()
	})
}

func TestSideBySideLoss(t *testing.T) {
	long.Only(t)
	compare(t, "deaths reported among 10 at 30 % loss", 3, 0, func(c *cluster, k kind) int {
		c.grow(10, k)
		locked(&c.mu, func() { c.loss = 0.3 })
		c.pass(ifFull(20*time.Minute, 30*time.Second))
		return c.leaves()
	})
}

func TestSideBySideBlockedDelegate(t *testing.T) {
	compare(t, "a member whose delegate blocks notices a crash", 1, time.Minute, func(c *cluster, k kind) time.Duration {
		c.grow(5, k)
		m := c.members[0]
		locked(&m.mu, func() { m.blocked = make(chan struct{}) })
		defer close(m.blocked)
		c.pass(5 * time.Second)
		c.kill(4)
		return c.until(c.knowsAll)
	})
}

func TestSideBySideDeadSeeds(t *testing.T) {
	compare(t, "Join with 6 silent seeds and a good one", 1, 11*time.Second, func(c *cluster, k kind) time.Duration {
		c.grow(2, k)
		c.cut(func(_, to int) bool { return to > 1 })
		began := time.Now()
		_, err := c.members[0].Join([]string{addr(2), addr(3), addr(4), addr(5), addr(6), addr(7), addr(1)})
		c.must(err)
		return time.Since(began)
	})
}

func TestSideBySideCrash(t *testing.T) {
	for _, size := range ifFull([]int{3, 5, 40, 200}, []int{5}) {
		for _, what := range ifFull([]string{"process", "machine"}, []string{"process"}) {
			limit := map[string]time.Duration{"process": 3 * time.Second, "machine": never}[what]
			compare(t, fmt.Sprintf("all of %d know of a dead %s", size, what), ifFull(300/size|1, 11), limit, func(c *cluster, k kind) time.Duration {
				c.grow(size, k)
				c.pass(rand.N(10 * time.Second))
				c.cut(func(_, to int) bool { return to == 1 && what == "machine" })
				c.kill(1)
				return c.awaitAll()
			})
		}
	}
}

func TestSideBySideRollingReplacement(t *testing.T) {
	long.Only(t)
	compare(t, "10 originals are replaced under load: each is known after", ifFull(9, 1), never, func(c *cluster, k kind) time.Duration {
		c.grow(10, original)
		var took []time.Duration
		for i := range 10 {
			for _, m := range c.members {
				m.broadcast(fmt.Sprint(i, m.index, strings.Repeat(" load", 20)))
			}
			c.must(c.members[i].Leave(0))
			c.kill(i)
			c.awaitAll()
			c.start(i, k, (i+1)%10)
			took = append(took, c.awaitAll())
			c.pass(5 * time.Second)
		}
		if c.pass(time.Minute); c.leaves() != 45 && k == selkie { // each member saw the later ones leave
			c.t.Error(c.leaves(), "members were reported gone")
		}
		return median(took)
	})
}
