package main

import (
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/spf13/cobra"
)

func (a *app) leaveCommand() *cobra.Command {
	var restart bool
	c := &cobra.Command{
		Use:         "leave",
		SuggestFor:  []string{"stop", "quit", "exit", "shutdown"},
		Annotations: otherwise("it stops the agent that --admin names"),
		Short:       "Make an agent leave the cluster and exit",
		Long: `Make an agent leave the cluster and exit. The other members report it as left, not down.

The agent first hands over its pending writes and broadcasts, and the command fails if it
cannot. The command returns when other members have acknowledged the leave, or after the
agent's --leave-timeout. It does not wait for --drain-time.

With --restart, DNS keeps the agent's services for 30 seconds, in which you have to start
it again. With --data-dir, it then has its registered instances and health states back.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			agent, err := a.dial()
			if err != nil {
				return err
			}
			leave := agent.Leave
			if restart {
				leave = agent.LeaveForRestart
			}
			self, err := leave(c.Context())
			if err != nil {
				return agent.explain(c.Context(), err)
			}
			a.say("%s has left", self.Addr())
			if restart {
				a.say("start it again within %v; only with --data-dir does it keep its instances and health states", servicetag.RestartTime)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&restart, "restart", false, "keep the services while the agent is started again")
	return a.talks(c)
}
