package nodes

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// The code of an owner cannot harm the cluster (S31).

// TestOwnersThatMisbehaveDelayNothing: watchers and receivers that block for ever,
// call back into the node, or panic. While they do, the cluster finds a crash as
// quickly as ever, and the node that they belong to stays alive to all.
func TestOwnersThatMisbehaveDelayNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		block := make(chan struct{})
		var received, called atomic.Int32
		nodes := nodetest.SealedCluster(t, network, 5)
		n := nodetest.Start(t, network, parttest.Addr(8), func(c *selkie.Config) { c.EventBuffer = 4 }, nodetest.WithKeys(parttest.KeyA), nodetest.Seeds(parttest.Addr(0)))
		nodetest.Receive(n, func(selkie.Message) { received.Add(1); <-block })
		defer close(block)
		time.Sleep(2 * time.Second)

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { // never takes the second event
			for range n.Watch(ctx) {
				<-block
			}
		}()
		go func() { // calls whatever there is
			for range n.Watch(ctx) {
				_ = n.SetTags(map[string]string{"again": "and again"})
				_ = n.Stats()
				_ = n.Broadcast([]byte("from a watcher"))
				_ = n.Send(ctx, nodes[0].Self().ID, []byte("from a watcher"))
				for range n.Members() {
					called.Add(1)
				}
			}
		}()
		panicked := make(chan any, 1)
		go func() {
			defer func() { panicked <- recover() }()
			for range n.Watch(ctx) {
				panic("the owner's own")
			}
		}()
		for range 20 {
			if err := nodes[1].Broadcast([]byte("payload")); err != nil {
				t.Error(err)
			}
			if err := nodes[1].Send(ctx, n.Self().ID, []byte("payload")); err != nil && !errors.Is(err, swim.ErrFull) {
				t.Error(err)
			}
		}
		synctest.Wait()
		nodes[4].Close()
		time.Sleep(20 * time.Second)
		for _, o := range append(nodes[:4:4], n) {
			nodetest.WantStates(t, o, selkie.Alive, 5)
			nodetest.WantState(t, o, parttest.Addr(4), selkie.Down)
			if m := nodetest.WantState(t, o, parttest.Addr(8), selkie.Alive); m.Incarnation != 0 {
				t.Errorf("%v had to refute", m)
			}
		}
		if got := <-panicked; called.Load() == 0 || got != "the owner's own" || received.Load() != 1 {
			t.Errorf("%d members seen, panic %v, %d received", called.Load(), got, received.Load())
		}
		if s := n.Stats(); s.MessagesLost == 0 || s.BroadcastsLost == 0 {
			t.Errorf("nothing was lost to the slow owner: %+v", s)
		}
	})
}
