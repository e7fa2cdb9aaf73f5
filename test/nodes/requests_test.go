package nodes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// withoutStreams hides those of the transport.
func withoutStreams(c *selkie.Config) { c.Transport = struct{ selkie.Transport }{c.Transport} }

// lossy loses every third datagram.
func lossy(network *mem.Network) {
	chance := rand.New(rand.NewPCG(1, 2))
	network.Change(func(n *mem.Network) {
		n.Lost = func(_, _ netip.AddrPort) bool { return chance.IntN(3) == 0 }
	})
}

// TestMessagesArriveOnce from a member that has just joined, whatever gets lost.
func TestMessagesArriveOnce(t *testing.T) {
	t.Parallel()
	key := selkie.NewKey()
	for name, c := range map[string]struct {
		configure func(*selkie.Config)
		path      func(*mem.Network)
	}{
		"framed":           {func(*selkie.Config) {}, func(*mem.Network) {}},
		"sealed":           {keys(key), func(*mem.Network) {}},
		"lossy":            {keys(key), lossy},
		"lossy, datagrams": {withoutStreams, lossy},
		"streams alone": {keys(key), func(network *mem.Network) {
			network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return true } })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				network.Latency = time.Millisecond
				var mu sync.Mutex
				got := make(map[string]int)
				var cluster []*selkie.Node
				for i := range 12 {
					n := nodetest.Start(t, network, parttest.Addr(i), c.configure, nodetest.Seeds(parttest.Addr(0)))
					cluster = append(cluster, nodetest.Receive(n, func(m selkie.Message) {
						mu.Lock()
						defer mu.Unlock()
						got[fmt.Sprint(i, " from ", m.From.Addr(), ": ", string(m.Payload))]++
						if known, ok := n.Member(m.From.Addr().AddrPort()); !ok || known.ID != m.From {
							t.Errorf("%d is given a message of %v, whom it does not know", i, m.From)
						}
					}))
				}
				time.Sleep(10 * time.Second)
				c.path(network)
				greet := func(n *selkie.Node, what string) {
					t.Helper()
					sent := make(map[string]bool)
					var all sync.WaitGroup
					for m := range n.Members() {
						if m.Self || !m.State.Active() {
							continue
						}
						sent[m.Addr().String()] = true
						all.Go(func() {
							if err := n.Send(t.Context(), m.ID, []byte(what)); err != nil {
								t.Errorf("%s: %v", what, err)
							}
						})
					}
					all.Wait()
					time.Sleep(3 * time.Second) // copies may be on their way
					mu.Lock()
					defer mu.Unlock()
					for i := range cluster {
						count := got[fmt.Sprint(i, " from ", n.Self().Addr(), ": ", what)]
						if count > 1 || (count == 1) != sent[parttest.Addr(i)] {
							t.Errorf("%s: %d got it %d times, sent: %v", what, i, count, sent[parttest.Addr(i)])
						}
					}
					if len(sent) == 0 {
						t.Errorf("%s: nobody is known", what)
					}
				}
				late := nodetest.Start(t, network, parttest.Addr(50), c.configure)
				join(t, late, parttest.Addr(0))
				greet(late, "joined")
				late.Close()
				late = nodetest.Start(t, network, parttest.Addr(50), c.configure)
				join(t, late, parttest.Addr(1))
				greet(late, "started again")
				if err := late.Leave(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := late.Send(t.Context(), cluster[0].Self().ID, nil); !errors.Is(err, swim.ErrLeft) {
					t.Errorf("who left sends: %v", err)
				}
				join(t, late, parttest.Addr(2))
				greet(late, "joined again")
			})
		})
	}
}

// join joins a member, which is known to all that it knows afterwards.
func join(t *testing.T, n *selkie.Node, at string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := n.Join(ctx, at); err != nil {
		t.Fatal(err)
	}
}

// TestSendSaysWhatBecameOfAMessage if it does not arrive.
func TestSendSaysWhatBecameOfAMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		block := make(chan struct{})
		takes := func(n *selkie.Node) *selkie.Node { return nodetest.Receive(n, func(selkie.Message) { <-block }) }
		n := nodetest.Start(t, network, parttest.Addr(0))
		deaf := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		small := takes(nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.MaxMessage = 10 }))
		busy := takes(nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.EventBuffer = 1 }))
		dies := takes(nodetest.Start(t, network, parttest.Addr(4), nodetest.Seeds(parttest.Addr(0))))
		again := takes(nodetest.Start(t, network, parttest.Addr(5), nodetest.Seeds(parttest.Addr(0))))
		t.Cleanup(func() { close(block) })
		time.Sleep(10 * time.Second)
		for _, size := range []int{20, 20_000} {
			for to, want := range map[*selkie.Node]error{deaf: errors.ErrUnsupported, small: swim.ErrTooBig} {
				if err := n.Send(t.Context(), to.Self().ID, make([]byte, size)); !errors.Is(err, want) {
					t.Errorf("%d bytes to %v: %v, want %v", size, to.Self(), err, want)
				}
			}
		}
		var err error
		for range 3 { // one is being handled, one waits
			err = n.Send(t.Context(), busy.Self().ID, nil)
			synctest.Wait()
		}
		if !errors.Is(err, swim.ErrFull) {
			t.Errorf("to one that is busy: %v", err)
		}
		dies.Close()
		if err := n.Send(t.Context(), dies.Self().ID, nil); !errors.Is(err, selkie.ErrNotMember) {
			t.Errorf("to one that has died: %v", err)
		}
		before := again.Self().ID
		again.Close()
		time.Sleep(time.Second)
		takes(nodetest.Start(t, network, parttest.Addr(5)))
		if err := n.Send(t.Context(), before, nil); !errors.Is(err, selkie.ErrNotMember) {
			t.Errorf("to an earlier life: %v", err)
		}
		if err := n.Send(t.Context(), n.Self().ID, nil); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("to ourselves, who take none: %v", err)
		}
	})
}

func TestMessagesAreReadAsTheyWereWritten(t *testing.T) {
	t.Parallel()
	for _, from := range parttest.IDsOfEachFamily(t) {
		for _, to := range parttest.IDsOfEachFamily(t) {
			b := link.AppendMessage(nil, link.KindEntries, from, to)
			if len(b) > link.MaxHeader {
				t.Errorf("a header of %d bytes, of at most %d", len(b), link.MaxHeader)
			}
			m, ok := link.ReadMessage(append(b, "body"...))
			if !ok || m.Kind != link.KindEntries || m.From != from || m.To != to || string(m.Body) != "body" {
				t.Errorf("read %+v, %v", m, ok)
			}
			for n := range b {
				if m, ok := link.ReadMessage(b[:n]); ok {
					t.Errorf("cut to %d bytes it is %+v", n, m)
				}
			}
		}
	}
}

func TestMessagesOfUnknownKindsAreRefused(t *testing.T) {
	t.Parallel()
	for _, kind := range []link.Kind{0, link.KindCompare + 1} {
		_, ok := link.ReadMessage(parttest.Encode(link.Message{Kind: kind, From: parttest.Ann, To: parttest.Me}))
		assert.Equal(t, fmt.Sprint("kind ", kind), ok, false)
	}
}
