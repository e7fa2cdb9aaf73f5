package main

import (
	"context"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/spf13/cobra"
)

func (a *app) initCommand() *cobra.Command {
	var timeout time.Duration
	c := &cobra.Command{
		Use:   "init",
		Short: "Let a waiting agent start a new cluster",
		Long: `Let an agent start a new cluster although its seeds are silent. Run it once, on one agent,
if the other machines of a first installation do not exist yet. Never put it into a boot
script: an agent behind a firewall would then be ready without the maps of its cluster.

The command returns when the agent has started or found a cluster, which takes until its
seeds have had ten seconds to answer. If the agent finds a cluster or has one already, the
command says that it has had no effect, and succeeds. It fails if the agent goes on waiting.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := checkTimeout(timeout); err != nil {
				return err
			}
			return a.initCluster(c.Context(), timeout)
		},
	}
	c.Flags().DurationVar(&timeout, "timeout", 20*time.Second, "how long to wait for the agent to start or find a cluster")
	return a.talks(c)
}

func (a *app) initCluster(ctx context.Context, timeout time.Duration) error {
	hasStarted, err := ask(ctx, a, timeout+answerTime, func(c *client.Client, ctx context.Context) (bool, error) {
		return c.Init(ctx, timeout)
	})
	switch {
	case err != nil:
		return err
	case hasStarted:
		a.say("started a new cluster")
	default:
		a.say("selkie: init has had no effect, because the agent has a cluster already")
	}
	return nil
}
