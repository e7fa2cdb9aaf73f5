package main

import (
	"github.com/spf13/cobra"
)

func (a *app) seedCommand() *cobra.Command {
	var m mixture
	var v outputFlags
	c := &cobra.Command{
		Use:   "seed SEED",
		Short: "Run one seed of a swarm again",
		Long: `Run one seed again. --large, --nodes, --wire, --least and --most must be those of the
swarm, because they change the plan of a seed.`,
		Example: `  lab seed 1234 --explain
  lab seed 1234 --shrink --save sim/testdata/bugs/lost-leave.json`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			seed, err := parseSeed(args[0])
			if err != nil {
				return fail(exitUsage, "SEED %w", err)
			}
			draw, err := m.drawing()
			if err != nil {
				return err
			}
			return a.plantAndShow(c.Context(), &v, draw(seed))
		},
	}
	m.add(c)
	v.add(c)
	return a.prints(c, "text", "json")
}
