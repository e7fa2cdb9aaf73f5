package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/leases"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/restart"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/settings"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/systemd"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// wait blocks until the agent has left the cluster and should exit. The admin endpoint must already
// be serving.
func (g *agent) wait() error {
	signals := g.signals
	manager := systemd.NewNotifier(g.log)
	defer manager.Flush()
	manager.Tell("READY=1")
	running, stop := context.WithCancel(context.Background())
	defer stop()
	go manager.FeedWatchdog(running, systemd.WatchdogTime(), func() { _ = g.node.Ready() }) // Any answer shows that the node runs.
	go g.host.run(running)
	input := make(chan struct{})
	if g.process.WhileInput {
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
	var told sync.Once
	stopping := func(drain time.Duration) {
		told.Do(func() { manager.TellStopping(drain + time.Duration(signals.limit.Load())) })
	}
	left, moved := g.awaitEnd(input, stopping)
	stopping(0)
	signals.mustEnd()
	var err error
	switch {
	case moved != nil:
		err = g.leaveForMove(moved)
	case !left:
		err = g.leave(context.Background(), signals.isRestart.Load())
	}
	// Saving large maps takes a while. The next process needs the endpoints, and waits for the rest.
	g.admin.Close()
	if err = errors.Join(err, g.node.Close()); err != nil {
		g.log.Error(inOneLine(err))
		return exit.Errorf(exit.Failed, "%w", exit.ErrSaid)
	}
	return nil
}

// inOneLine returns the text of joined errors without line breaks, which the log and the commands
// would escape.
func inOneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// awaitEnd returns when it is time to leave, the agent has left, or it has to start again at a new
// address. It calls stopping with the time of a drain that comes first.
func (g *agent) awaitEnd(input <-chan struct{}, stopping func(drain time.Duration)) (left bool, moved *settings.Move) {
	for {
		select {
		case <-g.left:
			return true, nil
		case m := <-g.host.moved:
			return false, &m
		case <-input:
			return false, nil
		case <-g.signals.end:
			g.log.Info("leaving")
			return false, nil
		case wait := <-g.signals.drain:
			stopping(wait)
			if err := g.services.DrainToEnd(); err != nil {
				g.log.Error("not drained", "error", err)
			}
			g.log.Info("draining before leaving: another signal ends the wait", "for", wait)
		}
	}
}

// leave leaves the cluster within --leave-timeout. For a restart it makes the other members and the
// next process keep the services.
func (g *agent) leave(ctx context.Context, isRestart bool) error {
	if isRestart {
		g.log.Info("keeping the services for a restart")
		g.announceRestart()
	}
	// The protocol has a little less time, so that it can report that no member has acked.
	ctx, cancel := context.WithTimeout(ctx, g.process.LeaveLimit+time.Second/4)
	defer cancel()
	// A voter can hand over its Raft role only while it is a member. Leases depend on the handover,
	// so it gets most of the timeout.
	leased := g.leases.Close(g.process.LeaveLimit * 4 / 5)
	if g.dns != nil {
		_ = g.dns.Close() // A client tries again after silence, but may give up after SERVFAIL.
	}
	err := g.node.Leave(ctx)
	switch {
	case errors.Is(err, selkie.ErrUnconfirmed):
		err = exit.Errorf(exit.Failed, "left without handing over all data: %w", err)
	case err != nil:
		err = exit.Errorf(exit.Failed, "some members may not know that this one left: %w", err)
	}
	if isRestart {
		err = errors.Join(err, g.saveHandover(leased))
	}
	return err
}

// leaveForMove prepares a restart at a new address, and returns the error with which the agent
// exits. The next process tells the other members that this one has left, in case they cannot hear
// it any more.
func (g *agent) leaveForMove(m *settings.Move) error {
	const patience = time.Second
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	g.leases.Close(patience / 2)
	_ = g.node.Leave(ctx) // It fails if the address of the member is the one that is gone.
	reason := fmt.Errorf("%v, so the agent exits to be started again", m)
	return errors.Join(reason, g.saveHandover(nil))
}

// spreadTime is how long other members need to learn a tag. A member that has left cannot be asked
// for it.
const spreadTime = time.Second

// announceRestart asks the other members to keep our services after we have left, and waits until
// they know. An agent that answers DNS queries waits too, so that it learns of the agents that were
// told to restart at the same moment.
func (g *agent) announceRestart() {
	if len(g.services.All()) == 0 && g.dns == nil {
		return
	}
	if _, err := g.tags.Change(map[string]string{servicetag.Restarting: time.Now().UTC().Format(time.RFC3339)}, nil); err != nil {
		g.log.Error("the other members will not keep the services during the restart", "error", err)
		return
	}
	time.Sleep(spreadTime)
}

// saveHandover saves the state of the services, and those of some leases, for the next process.
func (g *agent) saveHandover(leased []leases.Saved) error {
	state := restart.State{Time: time.Now(), Leased: leased}
	state.Configured, state.Registered = g.services.Save()
	return restart.Save(g.process.DataDir, state, g.log)
}
