package nodes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// In these tests an agent is a node without merge functions, and a program has that of the map "m".

// startReady returns the i-th node once it has joined the first.
func startReady(t *testing.T, network *mem.Network, i int, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	n := nodetest.Start(t, network, parttest.Addr(i), append(configure, nodetest.Seeds(parttest.Addr(0)))...)
	assert.Must(t, n.WaitReady(t.Context()))
	time.Sleep(2 * time.Second)
	return n
}

func syncBriefly(t *testing.T, n *selkie.Node) error {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	return n.Sync(ctx)
}

func wantNoFunction(t *testing.T, what, name string, err error) {
	t.Helper()
	assert.WantError(t, what, err, selkie.ErrUnconfirmed)
	if text := fmt.Sprint(err); !strings.Contains(text, fmt.Sprintf("map %q", name)) || !strings.Contains(text, "has the merge function") {
		t.Errorf("the error of %s lacks the reason: %v", what, err)
	}
}

func isUnmerged(n *selkie.Node) bool { return nodetest.ProblemOf(n, selkie.ProblemUnmerged) != "" }

func TestAgentKeepsMergedWritesButConfirmsNone(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		agent, program := nodes[0], startReady(t, network, 1, mergingWords)
		set(t, program.Map("plain"), "k", "v")
		set(t, program.Map("m"), "deleted", "x")
		assert.Must(t, errors.Join(program.Map("m").Delete("deleted"), syncBriefly(t, program)))
		for _, word := range []string{"z", "a"} {
			set(t, program.Map("m"), "k", word)
			wantNoFunction(t, "Sync", "m", syncBriefly(t, program))
		}
		assert.Equal(t, "problems beside the program", append(agent.Problems(), program.Problems()...), nil)
		wantNoFunction(t, "Leave", "m", program.Leave(t.Context()))
		time.Sleep(3 * time.Second)
		assert.Equal(t, "the only copy is a problem", isUnmerged(agent), true)
		next := startReady(t, network, 2, mergingWords)
		wantEntries(t, next, "m", "k=a z")
		time.Sleep(2 * time.Second)
		assert.Equal(t, "problems beside the next program", agent.Problems(), nil)
		wantNoFunction(t, "Leave without a write", "m", next.Leave(t.Context()))
		assert.Must(t, agent.Map("m").Delete("k"))
		time.Sleep(3 * time.Second)
		assert.Equal(t, "problems without entries", agent.Problems(), nil)
	})
}

func TestSyncReturnsWhenAMemberWithTheFunctionJoins(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, _ []*selkie.Node) {
		program, synced := startReady(t, network, 2, mergingWords), make(chan error, 1)
		set(t, program.Map("m"), "k", "a")
		go func() { synced <- program.Sync(t.Context()) }()
		time.Sleep(10 * time.Second)
		assert.Equal(t, "Sync has returned beside agents", len(synced), 0)
		next := startReady(t, network, 3, mergingWords)
		assert.Equal(t, "Sync has returned beside a program", len(synced), 1)
		assert.Must(t, errors.Join(<-synced, program.Leave(t.Context())))
		wantEntries(t, next, "m", "k=a")
	})
}

func TestEachMergedMapNeedsAMemberWithItsOwnFunction(t *testing.T) {
	t.Parallel()
	merging := func(names ...string) func(*selkie.Config) {
		return func(c *selkie.Config) {
			mergingWords(c)
			f := c.Merge["m"]
			clear(c.Merge)
			for _, name := range names {
				c.Merge[name] = f
			}
		}
	}
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, _ []*selkie.Node) {
		program := startReady(t, network, 1, merging("old", "new"))
		set(t, program.Map("old"), "k", "a")
		assert.Must(t, syncBriefly(t, program))
		set(t, program.Map("new"), "k", "a")
		wantNoFunction(t, "Sync", "new", syncBriefly(t, program))
		startReady(t, network, 2, merging("new"))
		assert.Must(t, errors.Join(syncBriefly(t, program), program.Leave(t.Context())))
	}, merging("old"))
}

func TestAgentsGetConcurrentWritesMergedAndThenRest(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		nodes = append(nodes, startReady(t, network, 3, mergingWords), startReady(t, network, 4, mergingWords))
		set(t, nodes[3].Map("m"), "k", "a")
		set(t, nodes[4].Map("m"), "k", "z")
		assert.Must(t, errors.Join(syncBriefly(t, nodes[3]), syncBriefly(t, nodes[4])))
		assert.AtMost(t, "until all have the merged value", timeUntil(nodes, 0, func(n *selkie.Node) bool {
			value, _ := n.Map("m").Get("k")
			return string(value) == "a z"
		}), 10*time.Second)
		besideProtocol := func() (sent uint64) {
			for range 20 {
				time.Sleep(time.Second)
				nodetest.WantCalm(t, nodes)
			}
			for _, n := range nodes {
				s := n.Stats()
				sent += s.PacketsSent + s.Streams
				for _, count := range s.Protocol.Sent {
					sent -= count
				}
			}
			return sent
		}
		time.Sleep(time.Second) // The streams of the last repair then end before the first count.
		before := besideProtocol()
		assert.Equal(t, "datagrams and streams", besideProtocol(), before)
	})
}

func TestAgentKeepsMergedValuesOverARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		program := startReady(t, network, 1, mergingWords)
		for _, word := range []string{"z", "a"} {
			set(t, program.Map("m"), "k", word)
			time.Sleep(time.Second)
		}
		wantNoFunction(t, "Leave", "m", program.Leave(t.Context()))
		assert.Must(t, errors.Join(program.Close(), nodes[0].Close()))
		agent := nodetest.Start(t, network, parttest.Addr(0), keeping(dir))
		assert.AtMost(t, "until it is a problem", timeUntil([]*selkie.Node{agent}, 0, isUnmerged), 20*time.Second)
		wantEntries(t, startReady(t, network, 2, mergingWords), "m", "k=a z")
	}, keeping(dir))
}
