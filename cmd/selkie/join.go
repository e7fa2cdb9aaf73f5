package main

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/spf13/cobra"
)

func (a *app) joinCommand() *cobra.Command {
	var timeout time.Duration
	c := &cobra.Command{
		Use:   "join host:port...",
		Short: "Join the cluster of other members",
		Long: `Make an agent join the cluster of other members. It contacts all of them at once,
and the command ends when the first one has answered.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, seeds []string) error {
			if timeout <= 0 || timeout > time.Hour {
				return fail(exitUsage, "--timeout must be more than 0 and at most 1h")
			}
			for _, seed := range seeds {
				if !isHostPort(seed) {
					return fail(exitUsage, "%q is not host:port", seed)
				}
			}
			return a.join(c.Context(), seeds, timeout)
		},
	}
	c.Flags().DurationVar(&timeout, "timeout", 10*time.Second, "longest time to wait for an answer")
	return a.talks(c)
}

func (a *app) join(ctx context.Context, seeds []string, timeout time.Duration) error {
	var members []selkie.Member
	request := joinRequest{Seeds: seeds, TimeoutSeconds: timeout.Seconds()}
	if err := a.request(ctx, timeout+answerTime, http.MethodPost, "/api/v1/join", request, &members); err != nil {
		return err
	}
	a.say("joined: %s", summary(countStates(slices.Values(members))))
	return nil
}
