package selkie

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
)

func withKeys(keys ...Key) func(*Config) { return func(c *Config) { c.Keys = keys } }

// sealedCluster returns nodes with a key that know and describe each other.
func sealedCluster(t *testing.T, network *mem.Network, size int, configure ...func(*Config)) []*Node {
	t.Helper()
	var nodes []*Node
	for i := range size {
		named := func(c *Config) { c.Name, c.Keys = fmt.Sprintf("node-%d", i), []Key{parttest.KeyA} }
		nodes = append(nodes, start(t, network, parttest.Addr(i), append([]func(*Config){named, seeds(parttest.Addr(0))}, configure...)...))
	}
	time.Sleep(4 * time.Second) // so that most have answered each other
	settle(nodes, func(n *Node) bool {
		known := 0
		for m := range n.Members() {
			if m.State == Alive && m.Name() != "" {
				known++
			}
		}
		return known == size
	})
	for _, n := range nodes {
		wantStates(t, n, Alive, size)
		for i := range size {
			if m, _ := n.Member(netip.MustParseAddrPort(parttest.Addr(i))); m.Name() != fmt.Sprintf("node-%d", i) {
				t.Errorf("%v knows %v as %q", n.Self(), m, m.Name())
			}
		}
	}
	return nodes
}

func TestSealedNodesFindEachOtherWithMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := sealedCluster(t, mem.NewNetwork(), 30)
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
	for reason, stranger := range map[string]func(*Config){
		"version": func(*Config) {},
		"key":     withKeys(parttest.KeyB),
		"cluster": func(c *Config) { c.Keys, c.Cluster = []Key{parttest.KeyA}, "another" },
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			nodes := sealedCluster(t, network, 3)
			other := start(t, network, parttest.Addr(7), stranger, seeds(parttest.Addr(0), parttest.Addr(1)))
			time.Sleep(time.Minute)
			wantStates(t, other, Alive, 1)
			for _, n := range nodes {
				wantStates(t, n, Alive, 3)
			}
			if s := nodes[0].Stats(); s.Refused[reason] == 0 {
				t.Errorf("%s: refused %v", reason, s.Refused)
			}
		})
	}
}

func TestTagsArriveAndAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := sealedCluster(t, mem.NewNetwork(), 12, func(c *Config) { c.Tags = map[string]string{"zone": "a", "role": "db"} })
		at := netip.MustParseAddrPort(parttest.Addr(3))
		seen := record(t, nodes[7])
		for i, large := range []int{10, 2000, 60_000, 3} {
			value := strings.Repeat("x", large)
			if err := nodes[3].SetTags(map[string]string{"zone": "b", "what": value}); err != nil {
				t.Fatal(err)
			}
			settle(nodes, func(n *Node) bool {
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
		if got := seen.kinds(parttest.Addr(3)); got != "updated updated updated updated" {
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
		if err := nodes[3].SetTags(map[string]string{"k": strings.Repeat("x", MaxMetadata)}); !errors.Is(err, swim.ErrTooBig) {
			t.Errorf("too large: %v", err)
		}
		if now := nodes[3].Self(); now != before {
			t.Error("tags that are too large changed something")
		}
	})
}

func TestSendAndPing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		type got struct {
			from    ID
			payload string
		}
		arrived := make(chan got, 10)
		nodes := sealedCluster(t, network, 3)
		receive(nodes[2], func(m Message) { arrived <- got{m.From, string(m.Payload)} })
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
		if err := nodes[1].Send(ctx, stranger, nil); !errors.Is(err, ErrNotMember) {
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
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := sealedCluster(t, network, 2)
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return true } })
		time.Sleep(2 * time.Minute)
		for _, n := range nodes {
			wantStates(t, n, Alive, 2)
			if s := n.Stats(); s.StreamProbes < 50 || s.StreamAcks < s.StreamProbes-1 {
				t.Errorf("%d probes over streams, %d answered", s.StreamProbes, s.StreamAcks)
			}
		}
		network.Change(func(n *mem.Network) { n.CutStream = func(_, _ netip.AddrPort) bool { return true } })
		time.Sleep(time.Minute)
		for i, n := range nodes {
			wantState(t, n, parttest.Addr(1-i), Down)
		}
	})
}

// TestKeysAreRotatedWithoutLosingAPacket follows docs/operations.md.
func TestKeysAreRotatedWithoutLosingAPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := sealedCluster(t, mem.NewNetwork(), 8)
		status := func(n *Node, id KeyID) KeyStatus {
			for _, s := range n.Keys() {
				if s.ID == id {
					return s
				}
			}
			t.Fatalf("%v knows nothing of %v", n.Self(), id)
			return KeyStatus{}
		}
		reload := func(n *Node, keys ...Key) {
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
			wantStates(t, n, Alive, 8)
			if got := n.Stats().Refused[sealed.FaultKey.String()]; got != 0 {
				t.Errorf("%v refused %d packets for their key", n.Self(), got)
			}
		}
		if err := nodes[0].ReloadKeys(); !errors.Is(err, sealed.ErrKey) {
			t.Errorf("without a key: %v", err)
		}
		wantStates(t, nodes[0], Alive, 8)
	})
}

// TestRestartFromDisk: a member that is killed and started again without a seed
// within half a second finds the cluster again, and no member sees it down.
func TestRestartFromDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := sealedCluster(t, network, 5)
		dir := filepath.Join(t.TempDir(), "made", "by", "the", "node")
		configure := func(c *Config) { c.Keys, c.DataDir, c.Name = []Key{parttest.KeyA}, dir, "kept" }
		kept := start(t, network, parttest.Addr(9), configure, seeds(parttest.Addr(0)))
		time.Sleep(30 * time.Second)
		before := kept.Self().ID
		seen := record(t, nodes[1])
		if err := kept.Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second / 2)
		kept = start(t, network, parttest.Addr(9), configure)
		if got := len(slices.Collect(kept.Members())); got != 6 {
			t.Errorf("it remembers %d members", got)
		}
		own := record(t, kept)
		if !kept.Self().ID.Supersedes(before) {
			t.Errorf("it began as %v, and was %v", kept.Self().ID, before)
		}
		time.Sleep(2 * time.Second)
		for _, n := range append(nodes, kept) {
			wantStates(t, n, Alive, 6)
		}
		if got := seen.kinds(parttest.Addr(9)); got != "restarted" {
			t.Errorf("others saw: %s", got)
		}
		if got := own.kinds(parttest.Addr(2)); got != "" {
			t.Errorf("it saw of one that it remembered: %s", got)
		}
	})
}

// TestKeyDoesNotWaitForMembersThatNeverAnswered before a new key is used: others may have made it up.
func TestKeyDoesNotWaitForMembersThatNeverAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := sealedCluster(t, mem.NewNetwork(), 3)
		p := swim.Packet[ID]{Header: swim.Header[ID]{Src: nodes[1].Self().ID, Dst: nodes[0].Self().ID, Message: swim.MessageGossip},
			Updates: []swim.Update[ID]{{Member: swim.Member[ID]{ID: parttest.NumberedID(t, 1), Metadata: 1}}}}
		packet, err := swim.Compact().Append(nil, 1400, &p)
		if err != nil {
			t.Fatal(err)
		}
		if err := part[*loop.Loop](nodes[0]).Do(func() { part[*loop.Loop](nodes[0]).Receive(link.ReadPacket(packet)) }); err != nil {
			t.Fatal(err)
		}
		if missing := nodes[0].Keys()[0].Missing; len(missing) != 1 {
			t.Errorf("%v are waited for before they were asked", missing)
		}
		time.Sleep(3 * time.Second)
		active := false
		if err := part[*loop.Loop](nodes[0]).Do(func() { active = part[*loop.Loop](nodes[0]).IsActive(parttest.NumberedID(t, 1)) }); err != nil || !active {
			t.Fatalf("it is down already (%v)", err)
		}
		if missing := nodes[0].Keys()[0].Missing; len(missing) > 0 {
			t.Errorf("%v are waited for", missing)
		}
	})
}
