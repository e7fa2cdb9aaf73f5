package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/savedmaps"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/settings"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/spf13/cobra"
)

// discardedMaps is the output of 'map discard -o json'.
type discardedMaps struct {
	Files []string `json:"files"` // Files has the new names of the files of maps.
}

func (a *app) discardCommand() *cobra.Command {
	var cluster, dataDir string
	c := &cobra.Command{
		Use:        "discard",
		SuggestFor: []string{"reset", "clear", "wipe", "purge"},
		Short:      "Discard the maps that stopped agents have saved on this machine",
		Long: `Discard the maps that stopped agents have saved on this machine, as after an experiment.
The command works on the default directories of all your agents with one cluster name, or
on one data directory. It changes nothing if one of those agents is running.

The agents then start as new ones, without maps and without saved members. If they join a
member that still has the maps, they copy them again. The files maps and state are renamed
to maps.aside-TIME and state.aside-TIME. To undo the command, rename both back.`,
		Example: "  selkie map discard\n  selkie map discard --cluster shop\n  selkie map discard --data-dir ./data",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := checkExclusive(c, "cluster", "data-dir"); err != nil {
				return err
			}
			switch {
			case dataDir != "":
				dir := safefile.Expand(dataDir)
				return a.discardMaps([]string{dir}, dir+" has no saved maps")
			case c.Flags().Changed("data-dir"):
				return exit.Errorf(exit.Usage, "--data-dir is empty: name a directory, or leave the flag out for the default directories")
			case !c.Flags().Changed("cluster"):
				cluster = cmp.Or(os.Getenv("SELKIE_CLUSTER"), cluster)
			}
			dirs, err := settings.DefaultDirs(cluster)
			if err != nil {
				return fmt.Errorf("the default directories cannot be found: %w", err)
			}
			return a.discardMaps(dirs, fmt.Sprintf("no default directory has maps of the cluster %s: "+
				"for other maps, pass --cluster or --data-dir", escape.Quote(cluster)))
		},
	}
	c.Flags().StringVar(&cluster, "cluster", settings.DefaultCluster, "cluster name of the agents; also read from SELKIE_CLUSTER")
	c.Flags().StringVar(&dataDir, "data-dir", "", "data directory to use in place of the default directories")
	return a.prints(c, "text", "json")
}

// discardMaps sets the maps in some directories aside, and says ifNone if there are none.
func (a *app) discardMaps(dirs []string, ifNone string) error {
	aside, err := savedmaps.Discard(dirs, slog.New(slog.NewTextHandler(a.err, nil)))
	for _, name := range aside {
		a.say("set the maps aside as %s", name)
	}
	switch {
	case errors.Is(err, savedmaps.ErrRunning):
		return fmt.Errorf("%w: stop it first", err)
	case err != nil:
		return err
	case a.output == "json":
		return printJSON(a.out, discardedMaps{Files: append([]string{}, aside...)})
	case len(aside) == 0:
		a.say("%s", ifNone)
	}
	return nil
}
