package networks

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/netns"
)

// What happens to packets: they get lost, all or some, here or there.

func TestTenPercentLossIsNoDeath(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.formAcquainted()
	c.network.Lose(t, "ip protocol udp numgen random mod 100 < 10 counter name one drop", "ip protocol tcp numgen random mod 100 < 10 counter name two drop")
	endure(10 * time.Second)
	lost, streams := c.network.Hub.Count(t, "bridge", "one"), c.network.Hub.Count(t, "bridge", "two")
	t.Logf("lost %d datagrams and %d segments", lost.Packets, streams.Packets)
	if lost.Packets < 100 {
		t.Errorf("only %d datagrams were lost", lost.Packets)
	}
	c.network.Lose(t)
	c.awaitOneView(spread)
	c.wantNoDowns(nil)
	c.summary()
}

// A member that nobody hears, but that hears the others. Whether they take it for
// dead is up to how long it lasts; it must not harm others, and heals.
func TestMemberThatNobodyHearsComesBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.form()
	c.network.Ports[5].Filter(t, "inet", "output", "counter name one drop")
	endure(9 * time.Second)
	gone := 0
	c.mu.Lock()
	for _, l := range c.agents {
		if l.view[addr(5)].State == "down" {
			gone++
		}
	}
	c.mu.Unlock()
	t.Logf("%d hold it down; it lost %d packets", gone, c.network.Ports[5].Count(t, "inet", "one").Packets)
	c.network.Ports[5].Filter(t, "inet", "output")
	c.awaitOneView(healing)
	c.wantNoDowns(func(s sighting) bool { return s.by.index == 5 || about(5)(s) })
	blamed := 0
	for _, s := range c.all("down") {
		if s.by.index == 5 {
			blamed++
		}
	}
	t.Logf("it held %d of the others down", blamed)
	c.awaitOneView(spread)
	c.summary()
}

func TestHalvesBecomeOneClusterAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.form()
	a, b := netns.Hosts(0, size/2), netns.Hosts(size/2, size)
	c.network.Lose(t,
		fmt.Sprintf("ip saddr %s ip daddr %s counter name one drop", a, b),
		fmt.Sprintf("ip saddr %s ip daddr %s counter name two drop", b, a))
	// On a busy machine members doubt themselves, and take their time.
	c.await("two halves", 2*detection, func() string {
		for _, l := range c.agents {
			active := 0
			for _, m := range l.view {
				if m.Active() {
					active++
				}
			}
			if active != size/2 {
				return fmt.Sprintf("%d knows %d", l.index, active)
			}
		}
		return ""
	})
	c.network.Lose(t)
	c.awaitOneView(healing)
	c.wantNoDowns(func(s sighting) bool { return (s.by.index < size/2) != (s.Member.Addr.Compare(addr(size/2)) < 0) })
	c.summary()
}

func TestMemberThatOnlyStreamsReachLives(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.formAcquainted()
	c.network.Lose(t,
		fmt.Sprintf("ip saddr %v ip protocol udp counter name one drop", netns.Host(3)),
		fmt.Sprintf("ip daddr %v ip protocol udp counter name two drop", netns.Host(3)))
	endure(8 * time.Second)
	var own, others uint64
	for _, l := range c.living() {
		if s := l.report().Stats; l.index == 3 {
			own = s.StreamAcks
		} else {
			others += s.StreamAcks
		}
	}
	t.Logf("acks over streams: %d at it, %d at the others", own, others)
	if own == 0 || others == 0 {
		t.Error("streams did not keep it alive")
	}
	c.awaitOneView(spread)
	c.wantNoDowns(nil)
	c.network.Lose(t)
	c.awaitOneView(spread)
	c.wantNoDowns(nil)
	c.summary()
}

func TestPairThatOnlyStreamsJoinLives(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.formAcquainted()
	c.network.Lose(t,
		fmt.Sprintf("ip saddr %v ip daddr %v ip protocol udp counter name one drop", netns.Host(3), netns.Host(4)),
		fmt.Sprintf("ip saddr %v ip daddr %v ip protocol udp counter name two drop", netns.Host(4), netns.Host(3)))
	endure(2 * 2 * size * period) // each probes all others: every second probe goes to its neighbour
	if c.agents[3].report().Stats.StreamAcks+c.agents[4].report().Stats.StreamAcks == 0 {
		t.Error("neither had an ack over a stream")
	}
	c.wantNoDowns(nil)
	c.awaitOneView(spread)
	c.summary()
}

// Everybody is cut off from four others, and reaches them through the rest.
//
// One of the four may hold a member down for a moment, and nobody else may. That
// needs no busy machine: a probe fails if all three helpers are cut off too, the
// suspect refutes, and gossip misses one of the four with that. No packet of the
// suspect corrects this one, which becomes the second accuser when a probe of its
// own fails. In 12 hours of a simulated cluster of this shape on a perfect machine 142
// such verdicts fell, 27 of them with two accusers.
func TestMembersThatReachEachOtherOnlyThroughOthersLive(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.formAcquainted()
	var rules []string
	cut := make(map[[2]netip.AddrPort]bool)
	for i := range size {
		for _, step := range []int{1, 7, size - 1, size - 7} {
			j := (i + step) % size
			rules = append(rules, fmt.Sprintf("ip saddr %v ip daddr %v drop", netns.Host(i), netns.Host(j)))
			cut[[2]netip.AddrPort{addr(i), addr(j)}] = true
		}
	}
	cutOff := func(s sighting) bool { return cut[[2]netip.AddrPort{addr(s.by.index), s.Member.Addr}] }
	c.network.Lose(t, rules...)
	endure(10 * time.Second)
	c.wantNoDowns(cutOff)
	c.network.Lose(t)
	c.awaitOneView(spread)
	c.wantNoDowns(cutOff)
	c.summary()
}

// A path that swallows large packets lets small ones pass, so that everybody seems
// to be there while news do not arrive.
func TestClusterConvergesWhereLargePacketsGetLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	large := func(p *program) { p.Tags = map[string]string{"about": strings.Repeat("x", 300)} }
	for i := range size / 2 {
		c.start(i, large)
	}
	c.awaitOneView(20 * time.Second)
	c.network.Lose(t,
		"ip protocol udp meta length > 600 counter name one drop",
		"ip protocol tcp meta length > 600 counter name two drop")
	for i := size / 2; i < size; i++ {
		l := c.start(i, large)
		for range 4 { // fill what carries the news of it
			l.tell(strings.Repeat("y", 400))
		}
	}
	c.awaitOneView(40 * time.Second)
	c.awaitDescribed(40 * time.Second)
	lost, streams := c.network.Hub.Count(t, "bridge", "one"), c.network.Hub.Count(t, "bridge", "two")
	t.Logf("lost %d datagrams and %d segments", lost.Packets, streams.Packets)
	if lost.Packets == 0 {
		t.Error("nothing was lost")
	}
	c.wantNoDowns(nil)
	c.summary()
}
