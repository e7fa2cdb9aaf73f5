package nodes

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestSealedNodesFindEachOtherWithMetadata(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.SealedCluster(t, mem.NewNetwork(), 30)
		for _, n := range nodes {
			for reason, count := range n.Stats().Refused {
				// Some of the first packets come from members that are not known yet.
				if count > 0 && reason != sealed.FaultUnknown.String() {
					t.Errorf("%v refused %d packets: %s", n.Self(), count, reason)
				}
			}
		}
	})
}

// TestPacketsWithoutTheKeyAreRefused: neither without a key, nor with another one, nor
// in another cluster.
func TestPacketsWithoutTheKeyAreRefused(t *testing.T) {
	t.Parallel()
	for reason, stranger := range map[string]func(*selkie.Config){
		"version": func(*selkie.Config) {},
		"key":     nodetest.WithKeys(parttest.KeyB),
		"cluster": func(c *selkie.Config) { c.Keys, c.Cluster = []selkie.Key{parttest.KeyA}, "another" },
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			nodes := nodetest.SealedCluster(t, network, 3)
			other := nodetest.Start(t, network, parttest.Addr(7), stranger, nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
			time.Sleep(time.Minute)
			nodetest.WantStates(t, other, selkie.Alive, 1)
			for _, n := range nodes {
				nodetest.WantStates(t, n, selkie.Alive, 3)
			}
			if s := nodes[0].Stats(); s.Refused[reason] == 0 {
				t.Errorf("%s: refused %v", reason, s.Refused)
			}
		})
	}
}

func TestTagsArriveAndAreReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.SealedCluster(t, mem.NewNetwork(), 12, func(c *selkie.Config) { c.Tags = map[string]string{"zone": "a", "role": "db"} })
		at := netip.MustParseAddrPort(parttest.Addr(3))
		seen := nodetest.Record(t, nodes[7])
		for i, large := range []int{10, 2000, 60_000, 3} {
			value := strings.Repeat("x", large)
			if err := nodes[3].SetTags(map[string]string{"zone": "b", "what": value}); err != nil {
				t.Fatal(err)
			}
			nodetest.Settle(t, nodes, func(n *selkie.Node) bool {
				m, _ := n.Member(at)
				got, _ := m.Tag("what")
				return got == value
			})
			for _, n := range nodes {
				m, _ := n.Member(at)
				if got, _ := m.Tag("what"); got != value {
					t.Errorf("change %d: %v knows %d bytes, want %d", i, n.Self(), len(got), large)
				}
				if _, ok := m.Tag("role"); ok || m.Name() != "node-3" {
					t.Errorf("change %d: %v knows %q with a tag of before", i, n.Self(), m.Name())
				}
			}
		}
		if got := seen.Kinds(parttest.Addr(3)); got != "updated updated updated updated" {
			t.Errorf("events: %s", got)
		}
		var list []string
		for k, v := range nodes[3].Self().Tags() {
			list = append(list, k+"="+v)
		}
		if got := strings.Join(list, " "); got != "what=xxx zone=b" {
			t.Errorf("our own tags: %s", got)
		}
		before := nodes[3].Self()
		if err := nodes[3].SetTags(map[string]string{"k": strings.Repeat("x", selkie.MaxMetadata)}); !errors.Is(err, swim.ErrTooBig) {
			t.Errorf("too large: %v", err)
		}
		if now := nodes[3].Self(); now != before {
			t.Error("tags that are too large changed something")
		}
	})
}

func TestSendAndPing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		type got struct {
			from    selkie.ID
			payload string
		}
		arrived := make(chan got, 10)
		nodes := nodetest.SealedCluster(t, network, 3)
		nodetest.Receive(nodes[2], func(m selkie.Message) { arrived <- got{m.From, string(m.Payload)} })
		to, ctx := nodes[2].Self().ID, t.Context()
		if err := nodes[2].Send(ctx, to, []byte("to ourselves")); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if g := <-arrived; g.from != to || g.payload != "to ourselves" {
			t.Errorf("to ourselves: %+v", g)
		}
		for _, size := range []int{0, 5, 1200, 1400, 70_000, 1 << 20} {
			payload := bytes.Repeat([]byte("p"), size)
			if err := nodes[1].Send(ctx, to, payload); err != nil {
				t.Fatalf("%d bytes: %v", size, err)
			}
			synctest.Wait()
			select {
			case g := <-arrived:
				if g.from != nodes[1].Self().ID || g.payload != string(payload) {
					t.Errorf("%d bytes arrived from %v, want %d", len(g.payload), g.from, size)
				}
			default:
				t.Errorf("%d bytes did not arrive", size)
			}
		}
		if err := nodes[1].Send(ctx, to, make([]byte, 1<<20+1)); !errors.Is(err, swim.ErrTooBig) {
			t.Errorf("too large: %v", err)
		}
		stranger, _ := swim.NewID(netip.MustParseAddrPort(parttest.Addr(50)), 1)
		if err := nodes[1].Send(ctx, stranger, nil); !errors.Is(err, selkie.ErrNotMember) {
			t.Errorf("to nobody: %v", err)
		}
		network.Change(func(n *mem.Network) { n.Latency = 20 * time.Millisecond })
		if took, err := nodes[1].Ping(ctx, to); err != nil || took != 40*time.Millisecond {
			t.Errorf("ping: %v, %v", took, err)
		}
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return true } })
		short, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		if _, err := nodes[1].Ping(short, to); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("ping of one that is cut off: %v", err)
		}
	})
}

// TestStreamsKeepMembersAliveWhenDatagramsAreLost: between two members all datagrams are
// lost, and no third member can relay probes.
func TestStreamsKeepMembersAliveWhenDatagramsAreLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := nodetest.SealedCluster(t, network, 2)
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return true } })
		time.Sleep(2 * time.Minute)
		for _, n := range nodes {
			nodetest.WantStates(t, n, selkie.Alive, 2)
			if s := n.Stats(); s.StreamProbes < 50 || s.StreamAcks < s.StreamProbes-1 {
				t.Errorf("%d probes over streams, %d answered", s.StreamProbes, s.StreamAcks)
			}
		}
		network.Change(func(n *mem.Network) { n.CutStream = func(_, _ netip.AddrPort) bool { return true } })
		time.Sleep(time.Minute)
		for i, n := range nodes {
			nodetest.WantState(t, n, parttest.Addr(1-i), selkie.Down)
		}
	})
}

// TestKeysAreRotatedWithoutLosingAPacket follows docs/agent/encryption.md.
func TestKeysAreRotatedWithoutLosingAPacket(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.SealedCluster(t, mem.NewNetwork(), 8)
		status := func(n *selkie.Node, id selkie.KeyID) selkie.KeyStatus {
			for _, s := range n.Keys() {
				if s.ID == id {
					return s
				}
			}
			t.Fatalf("%v knows nothing of %v", n.Self(), id)
			return selkie.KeyStatus{}
		}
		reload := func(n *selkie.Node, keys ...selkie.Key) {
			if err := n.ReloadKeys(keys...); err != nil {
				t.Fatal(err)
			}
			time.Sleep(700 * time.Millisecond)
		}
		for i, n := range nodes {
			reload(n, parttest.KeyA, parttest.KeyB)
			if s := status(nodes[0], parttest.KeyB.ID()); len(s.Missing) != 7-i {
				t.Errorf("after %d reloads %d members miss the key", i+1, len(s.Missing))
			}
		}
		for _, n := range nodes {
			reload(n, parttest.KeyB, parttest.KeyA)
		}
		if s := status(nodes[0], parttest.KeyA.ID()); len(s.Using) != 0 || s.Primary || !s.Held {
			t.Errorf("old key: %+v", s)
		}
		for _, n := range nodes {
			reload(n, parttest.KeyB)
		}
		time.Sleep(time.Minute)
		for _, n := range nodes {
			nodetest.WantStates(t, n, selkie.Alive, 8)
			if got := n.Stats().Refused[sealed.FaultKey.String()]; got != 0 {
				t.Errorf("%v refused %d packets for their key", n.Self(), got)
			}
		}
		if err := nodes[0].ReloadKeys(); !errors.Is(err, sealed.ErrKey) {
			t.Errorf("without a key: %v", err)
		}
		nodetest.WantStates(t, nodes[0], selkie.Alive, 8)
	})
}

// TestRestartFromDisk: a member that is killed and started again without a seed
// within half a second finds the cluster again, and no member sees it down.
func TestRestartFromDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := nodetest.SealedCluster(t, network, 5)
		dir := filepath.Join(t.TempDir(), "made", "by", "the", "node")
		configure := func(c *selkie.Config) { c.Keys, c.DataDir, c.Name = []selkie.Key{parttest.KeyA}, dir, "kept" }
		kept := nodetest.Start(t, network, parttest.Addr(9), configure, nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(30 * time.Second)
		before := kept.Self().ID
		seen := nodetest.Record(t, nodes[1])
		if err := kept.Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second / 2)
		kept = nodetest.Start(t, network, parttest.Addr(9), configure)
		if got := len(slices.Collect(kept.Members())); got != 6 {
			t.Errorf("it remembers %d members", got)
		}
		own := nodetest.Record(t, kept)
		if !kept.Self().ID.Supersedes(before) {
			t.Errorf("it began as %v, and was %v", kept.Self().ID, before)
		}
		time.Sleep(2 * time.Second)
		for _, n := range append(nodes, kept) {
			nodetest.WantStates(t, n, selkie.Alive, 6)
		}
		if got := seen.Kinds(parttest.Addr(9)); got != "restarted" {
			t.Errorf("others saw: %s", got)
		}
		if got := own.Kinds(parttest.Addr(2)); got != "" {
			t.Errorf("it saw of one that it remembered: %s", got)
		}
	})
}
