package nodes

import (
	"bytes"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
)

// TestRefusedMemberIsNamedWithTheReason within ten seconds, for as long as it tries.
func TestRefusedMemberIsNamedWithTheReason(t *testing.T) {
	t.Parallel()
	idA, idB := parttest.KeyA.ID().String(), parttest.KeyB.ID().String()
	of := func(cluster string, keys ...selkie.Key) func(*selkie.Config) {
		return func(c *selkie.Config) { c.Cluster, c.Keys = cluster, keys }
	}
	foca := func(c *selkie.Config) { c.Wire = selkie.WireFoca }
	for _, c := range []struct {
		name            string
		ours, strangers func(*selkie.Config)
		want            string
	}{
		{"another key", of("blue", parttest.KeyA), of("blue", parttest.KeyB), "uses key " + idB + ", but this member uses " + idA},
		{"another cluster", of("blue", parttest.KeyA), of("red", parttest.KeyA), `is of another cluster, but this member uses "blue"`},
		{"no key", of("blue", parttest.KeyA), of("blue"), "has no key, but this member uses " + idA},
		{"a key, and we have none", of("blue"), of("blue", parttest.KeyB), "uses key " + idB + ", but this member has none"},
		{"another cluster without a key", of("blue"), of("red"), `is of another cluster, but this member uses "blue"`},
		{"another wire", of("blue", parttest.KeyA), foca, "speaks another version, or is another program"},
		{"our wire, and we have another", foca, of("blue", parttest.KeyA), "speaks another version, or is another program"},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			node := nodetest.Start(t, network, parttest.Addr(0), c.ours)
			stranger := nodetest.Start(t, network, parttest.Addr(1), c.strangers, nodetest.Seeds(parttest.Addr(0)))
			time.Sleep(10 * time.Second)
			for range 5 {
				if got, want := nodetest.ProblemOf(node, selkie.ProblemRefused), "packets are refused: "+parttest.Addr(1)+" "+c.want; got != want {
					t.Errorf("%s: %q, want %q", c.name, got, want)
				}
				time.Sleep(time.Minute)
			}
			stranger.Close()
			time.Sleep(refusalShown + time.Minute)
			if got := nodetest.ProblemOf(node, selkie.ProblemRefused); got != "" {
				t.Errorf("%s, gone: %q", c.name, got)
			}
		})
	}
}

// TestOrdinaryErrorsAreNoRefusals: strangers that are challenged, repetitions, forged and
// damaged packets say nothing about the configuration of a member.
func TestOrdinaryErrorsAreNoRefusals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var node *selkie.Node
		from, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(99)))
		if err != nil {
			t.Fatal(err)
		}
		nodes := nodetest.SealedCluster(t, network, 10)
		node = nodes[0]
		nodes[3].Close()
		nodetest.Start(t, network, parttest.Addr(3), nodetest.WithKeys(parttest.KeyA), nodetest.Seeds(parttest.Addr(0)))
		hash, key := sealed.ClusterOf(""), parttest.KeyA.ID()
		packet := append([]byte{0x36, 0}, append(hash[:], append(key[:], make([]byte, 100)...)...)...)
		for _, datagram := range [][]byte{nil, {0}, []byte("hello"), packet, packet[:50]} {
			if err := from.WriteTo(datagram, node.Self().Addr()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		for _, n := range nodes {
			if got := nodetest.ProblemOf(n, selkie.ProblemRefused); got != "" {
				t.Errorf("%v: %s", n.Self(), got)
			}
		}
		if refused := node.Stats().Refused; refused["forged"] == 0 || refused["short"] == 0 || refused["unknown"] == 0 {
			t.Errorf("nothing was refused: %v", refused)
		}
	})
}

func TestRefusalEndsWhenTheMemberIsRepaired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		node := nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(parttest.KeyA))
		stranger := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(parttest.KeyB), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(5 * time.Second)
		if nodetest.ProblemOf(node, selkie.ProblemRefused) == "" {
			t.Error("nobody was refused")
		}
		stranger.Close()
		nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(parttest.KeyA), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(20 * time.Second)
		if got := nodetest.ProblemOf(node, selkie.ProblemRefused); got != "" {
			t.Errorf("it is a member, and still there is %q", got)
		}
	})
}

// TestThoseRefusedTogetherAreNamedInOneLine of the log, where the next comes a minute later.
func TestThoseRefusedTogetherAreNamedInOneLine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var said bytes.Buffer
		node := nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(parttest.KeyA), func(c *selkie.Config) { c.Log = slog.New(slog.NewTextHandler(&said, nil)) })
		for i, with := range []func(*selkie.Config){nodetest.WithKeys(parttest.KeyB), nodetest.WithKeys(), func(c *selkie.Config) { c.Keys, c.Cluster = []selkie.Key{parttest.KeyA}, "red" }} {
			time.Sleep(500 * time.Millisecond)
			nodetest.Start(t, network, parttest.Addr(1+i), with, nodetest.Seeds(parttest.Addr(0)))
		}
		time.Sleep(8 * time.Second)
		node.Close()
		for i := range 3 {
			if !strings.Contains(said.String(), parttest.Addr(1+i)) {
				t.Errorf("%s is not named:\n%s", parttest.Addr(1+i), &said)
			}
		}
	})
}
