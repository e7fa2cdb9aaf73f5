package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/spf13/cobra"
)

func (a *app) waitCommand() *cobra.Command {
	var members int
	var timeout time.Duration
	c := &cobra.Command{
		Use:         "wait --members N",
		Annotations: otherwise("use --members N"),
		Short:       "Wait until a number of members are alive",
		Long: `Wait until an agent knows at least N alive members, including itself. The agent need not
be running yet, and it may not be ready yet when the command returns.

After --timeout the exit code is 1, or 4 if the agent never responded.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case members < 1:
				return exit.Errorf(exit.Usage, "--members must be at least 1: say how many members to wait for")
			case timeout <= 0:
				return exit.Errorf(exit.Usage, "--timeout must be more than 0")
			}
			return a.wait(c.Context(), members, timeout)
		},
	}
	c.Flags().IntVar(&members, "members", 0, "number of members to wait for")
	c.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "how long to wait")
	return a.talks(c)
}

// retry is how long wait pauses before it connects again.
const retry = 100 * time.Millisecond

func (a *app) wait(ctx context.Context, want int, timeout time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	alive := -1
	failed := exit.Errorf(exit.Unreachable, "the agent did not answer within %v", timeout)
	for {
		err := a.waitOnce(limited, want, &alive)
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case limited.Err() != nil && alive < 0:
			return failed
		case limited.Err() != nil:
			return fmt.Errorf("%d of %d members are alive after %v", alive, want, timeout)
		}
		if coded, ok := errors.AsType[*exit.Error](err); !ok || coded.Code != exit.Unreachable {
			return err
		}
		failed = err
		select {
		case <-limited.Done():
		case <-time.After(retry):
		}
	}
}

// waitOnce watches an agent until enough members are alive, and stores their number in alive.
func (a *app) waitOnce(ctx context.Context, want int, alive *int) error {
	agent, err := a.findAgent(ctx)
	if err != nil {
		return err
	}
	var known memberMap
	for e, err := range agent.Events(ctx) {
		if err != nil {
			return agent.explain(ctx, err)
		}
		known = known.learn(e)
		if *alive = known.alive(); *alive >= want {
			return nil
		}
	}
	return agent.gone(ctx)
}
