package agent

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// wait returns when the agent is to exit. It has left the cluster then. The admin endpoint serves already.
func (g *agent) wait() error {
	signals := g.signals
	manager := &notifier{socket: os.Getenv(notifyVariable), log: g.log}
	defer manager.flush()
	manager.tell("READY=1")
	input := make(chan struct{})
	if g.set.whileInput {
		go func() {
			_, _ = io.Copy(io.Discard, g.in)
			close(input)
		}()
	}
	go func() {
		for range signals.reload {
			_, _ = g.reload() // reload logs its errors
		}
	}()
	go func() {
		for range signals.dump {
			g.dump()
		}
	}()
	stopping := sync.OnceFunc(func() { manager.tell("STOPPING=1") })
	left := g.awaitEnd(input, stopping)
	stopping()
	signals.mustEnd()
	var err error
	if !left {
		err = g.leave(context.Background(), signals.isRestart.Load())
	}
	if err = errors.Join(err, g.node.Close()); err != nil {
		g.log.Error(err.Error())
		return exit.Errorf(exit.Failed, "%w", exit.ErrSaid)
	}
	return nil
}

// awaitEnd returns when it is time to leave, or the agent has left. It calls stopping if a drain comes first.
func (g *agent) awaitEnd(input <-chan struct{}, stopping func()) (left bool) {
	for {
		select {
		case <-g.left:
			return true
		case <-input:
			return false
		case <-g.signals.end:
			g.log.Info("leaving")
			return false
		case wait := <-g.signals.drain:
			stopping()
			if err := g.drainer.drainToEnd(); err != nil {
				g.log.Error("not drained", "error", err)
			}
			g.log.Info("draining before leaving: another signal ends the wait", "for", wait)
		}
	}
}

// leave leaves the cluster within --leave-timeout. For a restart it makes the other members and the next process keep the services.
func (g *agent) leave(ctx context.Context, isRestart bool) error {
	if isRestart {
		g.log.Info("keeping the services for a restart")
		g.announceRestart()
	}
	// The protocol has a little less time, so that it can report that no member has acked.
	ctx, cancel := context.WithTimeout(ctx, g.set.leaveTimeout+time.Second/4)
	defer cancel()
	g.leases.close(g.set.leaveTimeout / 2) // a voter can hand over its duties only while it is a member
	if g.dns != nil {
		_ = g.dns.Close() // a client tries again after silence, but may give up after SERVFAIL
	}
	err := g.leaveCluster(ctx)
	if isRestart {
		err = errors.Join(err, g.saveHandover())
	}
	return err
}

// leaveCluster tells the other members that this one leaves.
func (g *agent) leaveCluster(ctx context.Context) error {
	switch err := g.node.Leave(ctx); {
	case errors.Is(err, selkie.ErrUnconfirmed):
		return exit.Errorf(exit.Failed, "left without handing over all data: %w", err)
	case err != nil:
		return exit.Errorf(exit.Failed, "some members may not know that this one left: %w", err)
	}
	return nil
}
