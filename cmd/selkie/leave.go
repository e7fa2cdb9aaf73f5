package main

import "github.com/spf13/cobra"

func (a *app) leaveCommand() *cobra.Command {
	return a.talks(&cobra.Command{
		Use:         "leave",
		SuggestFor:  []string{"stop", "quit", "exit", "shutdown"},
		Annotations: otherwise("the agent itself leaves, not another member"),
		Short:       "Make an agent leave the cluster and exit",
		Long: `Make an agent leave the cluster and exit. The others report it as left, not as down.
The agent first hands over its writes and broadcasts, and the command fails if it
cannot. It ends when other members have acked the leave, or after --leave-timeout.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			agent, err := a.dial()
			if err != nil {
				return err
			}
			self, err := agent.Leave(c.Context())
			if err != nil {
				return agent.explain(c.Context(), err)
			}
			a.say("%s has left", self.Addr())
			return nil
		},
	})
}
