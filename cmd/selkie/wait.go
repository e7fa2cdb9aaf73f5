package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/spf13/cobra"
)

// A waiter has the conditions that the command waits for.
type waiter struct {
	ready   bool
	members int
	timeout time.Duration

	unmet error // the error for a timeout, according to the agent's latest answer, if any
}

func (a *app) waitCommand() *cobra.Command {
	var w waiter
	c := &cobra.Command{
		Use:         "wait --ready|--members N",
		Annotations: otherwise("use --ready or --members N"),
		Short:       "Wait until an agent is ready, or enough members are alive",
		Long: `Wait until an agent is ready, until it knows at least N alive members including itself, or
for both. The agent need not be running yet.

An agent is ready when its /readyz succeeds: it knows the members and has copied the shared
maps. One with saved maps that finds nobody is ready too, so use both flags after a restart.

After --timeout the exit code is 1, or 4 if the agent never responded.`,
		Example: "  selkie wait --ready\n  selkie wait --ready --members 3 --timeout 1m",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case c.Flags().Changed("members") && w.members < 1:
				return exit.Errorf(exit.Usage, "--members must be at least 1")
			case !w.ready && w.members == 0:
				return exit.Errorf(exit.Usage, "say what to wait for: --ready, --members N, or both")
			case w.timeout <= 0:
				return exit.Errorf(exit.Usage, "--timeout must be more than 0")
			}
			return a.wait(c.Context(), &w)
		},
	}
	c.Flags().BoolVar(&w.ready, "ready", false, "wait until the agent is ready")
	c.Flags().IntVar(&w.members, "members", 0, "number of members to wait for")
	c.Flags().DurationVar(&w.timeout, "timeout", 30*time.Second, "how long to wait")
	return a.talks(c)
}

// retry is how long wait pauses before it asks again.
const retry = 100 * time.Millisecond

func (a *app) wait(ctx context.Context, w *waiter) error {
	limited, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	failed := exit.Errorf(exit.Unreachable, "the agent did not answer within %v", w.timeout)
	var agent *remote
	for {
		var err error
		// A socket is searched for anew. A URL keeps its remote, which follows the token by itself.
		if agent == nil || agent.path != "" {
			agent, err = a.findAgent(limited)
		}
		if err == nil {
			err = w.await(limited, agent)
		}
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case limited.Err() != nil && w.unmet == nil:
			return failed
		case limited.Err() != nil:
			return w.unmet
		}
		if coded, ok := errors.AsType[*exit.Error](err); !ok || coded.Code != exit.Unreachable {
			return err
		}
		failed = err
		_ = chans.Sleep(limited, retry) // The next iteration notices the end of the context.
	}
}

// await returns when the agent meets the conditions, or is gone.
func (w *waiter) await(ctx context.Context, agent *remote) error {
	if err := w.awaitMembers(ctx, agent); err != nil || !w.ready {
		return err
	}
	if err := w.awaitReady(ctx, agent); err != nil {
		return err
	}
	// The agent may have restarted between two requests, and have become ready on its own.
	return w.awaitMembers(ctx, agent)
}

func (w *waiter) awaitMembers(ctx context.Context, agent *remote) error {
	if w.members == 0 {
		return nil
	}
	var known memberMap
	for e, err := range agent.Events(ctx) {
		if err != nil {
			return agent.explain(ctx, err)
		}
		known = known.learn(e)
		alive := known.alive()
		if alive >= w.members {
			w.unmet = nil
			return nil
		}
		w.unmet = fmt.Errorf("%d of %d members are alive after %v", alive, w.members, w.timeout)
	}
	return agent.gone(ctx)
}

func (w *waiter) awaitReady(ctx context.Context, agent *remote) error {
	for {
		err := agent.Call(ctx, http.MethodGet, "/readyz", nil, nil)
		refused, ok := errors.AsType[*client.Error](err)
		if !ok || refused.Status != http.StatusServiceUnavailable {
			return agent.explain(ctx, err)
		}
		w.unmet = fmt.Errorf("the agent is not ready after %v", w.timeout)
		if why := strings.TrimPrefix(strings.TrimPrefix(refused.Reason, "not ready"), ": "); why != "" {
			w.unmet = fmt.Errorf("%w: %s", w.unmet, why)
		}
		if err := chans.Sleep(ctx, retry); err != nil {
			return err
		}
	}
}
