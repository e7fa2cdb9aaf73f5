package selkie

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/transport/mem"
)

// A stuck handler takes a line, and does not return until it is let go.
type stuck struct {
	slog.Handler
	release chan struct{}
}

func (s stuck) Enabled(context.Context, slog.Level) bool { return true }

func (s stuck) Handle(context.Context, slog.Record) error {
	<-s.release
	return nil
}

// TestBlockedLogDelaysNothing: the member lives on, says that lines are lost, and
// ends when it is told.
func TestBlockedLogDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := cluster(t, network, 3)
		log := stuck{slog.DiscardHandler, make(chan struct{})}
		n := start(t, network, parttest.Addr(5), seeds(parttest.Addr(0)), func(c *Config) { c.Log = slog.New(log) })
		seen := record(t, nodes[1])
		for range 10_000 { // each is a line
			if err := n.SetTags(map[string]string{"now": time.Now().String()}); err != nil {
				t.Fatal(err)
			}
			part[*loop.Loop](n).Log().Info("one more")
		}
		time.Sleep(time.Minute)
		wantStates(t, n, Alive, 4)
		if got := seen.kinds(parttest.Addr(5)); got == "" || n.Stats().LogLost == 0 {
			t.Errorf("seen: %s, lost: %d", got, n.Stats().LogLost)
		}
		wantStates(t, nodes[1], Alive, 4)
		if problems := n.Problems(); len(problems) != 1 || problems[0].Kind != ProblemLost {
			t.Errorf("problems: %v", problems)
		}
		began := time.Now()
		n.Close()
		if took := time.Since(began); took > time.Second {
			t.Errorf("it took %v to close it", took)
		}
		close(log.release) // the test fails if a goroutine is left
	})
}

// A caller asks the node about itself for every line.
type caller struct {
	slog.Handler
	node chan *Node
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
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		log := caller{slog.DiscardHandler, make(chan *Node, 1)}
		n := start(t, network, parttest.Addr(0), func(c *Config) { c.Log = slog.New(log) })
		log.node <- n
		start(t, network, parttest.Addr(1), seeds(parttest.Addr(0)))
		time.Sleep(time.Minute)
		wantStates(t, n, Alive, 2)
		if lost := n.Stats().LogLost; lost != 0 {
			t.Errorf("%d lines were lost", lost)
		}
	})
}
