package nodes

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A caller asks the node about itself for every line.
type caller struct {
	slog.Handler
	node chan *selkie.Node
}

func (c caller) Enabled(context.Context, slog.Level) bool { return true }

func (c caller) Handle(context.Context, slog.Record) error {
	n := <-c.node
	n.Stats()
	c.node <- n
	return nil
}

// TestLogMayCallTheNode: it is not the goroutine of the protocol that calls it.
func TestLogMayCallTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		log := caller{slog.DiscardHandler, make(chan *selkie.Node, 1)}
		n := nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.Log = slog.New(log) })
		log.node <- n
		nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(time.Minute)
		nodetest.WantStates(t, n, selkie.Alive, 2)
		if lost := n.Stats().LogLost; lost != 0 {
			t.Errorf("%d lines were lost", lost)
		}
	})
}
