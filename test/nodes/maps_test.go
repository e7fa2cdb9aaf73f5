package nodes

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func mergingWords(c *selkie.Config) {
	c.Merge = map[string]selkie.MergeFunc{"m": func(_ string, a, b []byte) []byte {
		words := slices.Sorted(strings.FieldsSeq(string(a) + " " + string(b)))
		return []byte(strings.Join(slices.Compact(words), " "))
	}}
}

func TestDeleteWinsOverAnEarlierWriteOnItsWay(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		network.Change(func(n *mem.Network) { n.Latency = 20 * time.Millisecond })
		set(t, nodes[0].Map("m"), "k", "v")
		time.Sleep(10 * time.Millisecond)
		assert.Must(t, nodes[1].Map("m").Delete("k"))
		time.Sleep(time.Second)
		for _, n := range nodes {
			wantEntries(t, n, "m", "")
		}
	})
}

func TestMergedValueThatOutgrowsItsLimitIsKept(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		word := func(letter string) string { return strings.Repeat(letter, 40_000) }
		set(t, nodes[0].Map("m"), "k", word("a"))
		assert.WantError(t, "growth at one member", nodes[0].Map("m").Set("k", []byte(word("c"))), swim.ErrTooBig)
		set(t, nodes[1].Map("m"), "k", word("b"))
		time.Sleep(3 * time.Second)
		for _, n := range nodes {
			wantEntries(t, n, "m", "k="+word("a")+" "+word("b"))
			assert.WantError(t, "further growth", n.Map("m").Set("k", []byte("c")), swim.ErrTooBig)
			assert.Equal(t, "it is a problem", nodetest.ProblemOf(n, selkie.ProblemMaps) != "", true)
		}
		assert.Must(t, nodes[0].Map("m").Delete("k"))
		time.Sleep(3 * time.Second)
		assert.Equal(t, "problems after the deletion", nodes[1].Problems(), nil)
	}, mergingWords)
}

func TestJoinerGetsMoreThanAQuarterOfTheMapsFromOneWriter(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		fill(t, nodes[0].Map("a"), 150, 60_000)
		fill(t, nodes[1].Map("b"), 150, 60_000)
		time.Sleep(5 * time.Second)
		fill(t, nodes[0].Map("b"), 150, 60_000)
		time.Sleep(5 * time.Second)
		late := nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(1)))
		assert.AtMost(t, "the copy", timeUntil([]*selkie.Node{late}, 0, hasEntries(300)), 5*time.Second)
	})
}

func TestWrongClockIsAProblemAndLosesNoWrite(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		nodes = append(nodes, nodetest.StartOn(t, clockOff(2*day), network, 1, nodetest.Seeds(parttest.Addr(0))))
		for i := range 4 {
			set(t, nodes[i%2].Map("m"), "k", fmt.Sprint(i))
			time.Sleep(time.Second)
			wantEntries(t, nodes[1-i%2], "m", fmt.Sprint("k=", i))
			assert.Equal(t, "it is a problem", strings.Contains(nodetest.ProblemOf(nodes[i%2], selkie.ProblemClock), "48 hours"), true)
		}
	})
}

func TestSlowMergeDelaysNeitherProbesNorBroadcasts(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		got := countMessages(nodes[1])
		set(t, nodes[0].Map("m"), "k", "a")
		set(t, nodes[1].Map("m"), "k", "b")
		for i := range int64(20) {
			assert.Must(t, nodes[0].Broadcast(nil))
			time.Sleep(time.Second)
			assert.Equal(t, "broadcasts", got.Load(), i+1)
		}
		assert.Equal(t, "failed probes", nodes[0].Stats().Protocol.ProbesFailed, 0)
	}, func(c *selkie.Config) {
		c.Merge = map[string]selkie.MergeFunc{"m": func(string, []byte, []byte) []byte { time.Sleep(5 * time.Second); return []byte("c") }}
	})
}

func TestWatcherGetsNoEventWithoutAChange(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		m := nodes[0].Map("m")
		set(t, m, "a", "1")
		next, stop := iter.Pull(m.Watch(t.Context()))
		defer stop()
		next()
		for _, value := range []string{"1", "2", "1"} {
			set(t, m, "a", value)
		}
		assert.Must(t, errors.Join(m.Delete("unknown"), m.Set("brief", nil), m.Delete("brief"), m.Set("empty", nil)))
		e, _ := next()
		assert.Equal(t, "the next event", e, selkie.Entry{Key: "empty", Value: []byte{}})
	})
}

func TestIdleClusterSendsNothingForItsData(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 5, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		n := nodes[1]
		fill(t, n.Map("m"), 100, 1000)
		assert.Must(t, n.Broadcast(nil))
		besideProtocol := func() uint64 {
			synctest.Sleep(5 * time.Minute)
			s := n.Stats()
			for _, count := range s.Protocol.Sent {
				s.PacketsSent -= count
			}
			return s.PacketsSent + s.Streams
		}
		before := besideProtocol()
		assert.Equal(t, "datagrams and streams", besideProtocol(), before)
	})
}

// The member's own probes are rare after a cut, and the others do not compare while their maps keep
// changing.
func TestMemberThatWasDeclaredDownCatchesUpAtOnce(t *testing.T) {
	t.Parallel()
	for _, length := range []time.Duration{20 * time.Second, 23 * time.Second} {
		nodetest.OnLAN(t, 5, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			keepWriting(t, nodes[1], time.Second/2)
			cutWhere(network, func(from, to netip.AddrPort) bool {
				return from.String() == parttest.Addr(2) || to.String() == parttest.Addr(2)
			})
			set(t, nodes[0].Map("m"), "k", "v")
			time.Sleep(length)
			cutWhere(network, nil)
			timeUntil(nodes, 4, func(n *selkie.Node) bool { return n != nodes[2] && nodetest.Count(n, selkie.Alive) == 5 })
			assert.AtMost(t, "from its return until it has the write", timeUntil(nodes[2:3], 0, hasEntries(2)), time.Second/2)
		})
	}
}

// keepWriting changes one key until the node is closed.
func keepWriting(t *testing.T, n *selkie.Node, every time.Duration) {
	go func() {
		for i := 0; n.Map("busy").Set("k", fmt.Append(nil, i)) == nil; i++ {
			select {
			case <-time.After(every):
			case <-t.Context().Done():
				return
			}
		}
	}()
}

func TestReadersMayAppendToAValue(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		set(t, nodes[0].Map("m"), "merged", "a")
		set(t, nodes[1].Map("m"), "merged", "b")
		set(t, nodes[0].Map("plain"), "k", "v")
		time.Sleep(time.Second)
		for _, m := range []*selkie.Map{nodes[0].Map("m"), nodes[0].Map("plain"), nodes[1].Map("plain")} {
			next, stop := iter.Pull(m.Watch(t.Context()))
			watched, _ := next()
			stop()
			got, _ := m.Get(watched.Key)
			var results []string
			values := [][]byte{append(watched.Value, '1'), append(got, '2'), append(maps.Collect(m.All())[watched.Key], '3'), append(got, '4')}
			for _, value := range values {
				results = append(results, string(value[len(got):]))
			}
			assert.Equal(t, "what the readers appended", results, []string{"1", "2", "3", "4"})
		}
	}, mergingWords)
}

func TestEmptiedMapIsFreed(t *testing.T) {
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		held := nodes[0].Map("held")
		for _, name := range []string{"held", "emptied", "in use"} {
			fill(t, nodes[0].Map(name), 2, 1)
			fill(t, nodes[0].Map(name), 2, 2)
			assert.Must(t, nodes[0].Map(name).Delete("0"))
		}
		emptied, inUse := weak.Make(nodes[0].Map("emptied")), weak.Make(nodes[0].Map("in use"))
		time.Sleep(time.Second)
		assert.Must(t, errors.Join(nodes[1].Map("emptied").Delete("1"), held.Delete("1")))
		time.Sleep(time.Second)
		runtime.GC()
		assert.Equal(t, "the emptied map is freed", emptied.Value() == nil, true)
		assert.Equal(t, "the map with an entry is kept", inUse.Value() != nil, true)
		set(t, nodes[1].Map("held"), "k", "v")
		time.Sleep(time.Second)
		_, ok := held.Get("k")
		assert.Equal(t, "an emptied map that is still used gets entries", ok, true)
	})
}

func TestFullMapsAreAProblem(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		m, value := n.Map("m"), make([]byte, 60_000)
		var err error
		for i := 0; err == nil; i++ {
			err = m.Set(fmt.Sprint(i), value)
		}
		assert.WantError(t, "the last write", err, selkie.ErrFull)
		time.Sleep(30 * time.Second)
		assert.Equal(t, "it is a problem", nodetest.ProblemOf(n, selkie.ProblemMaps) != "", true)

		assert.Must(t, m.Delete("0"))
		assert.Must(t, m.Delete("1"))
		time.Sleep(30 * time.Second)
		assert.Equal(t, "the problem after some deletions", nodetest.ProblemOf(n, selkie.ProblemMaps), "")
	})
}
