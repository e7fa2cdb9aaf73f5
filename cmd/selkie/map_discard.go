package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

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

	// Remaining has all files that still hold values, including those of earlier runs.
	Remaining []string `json:"remaining"`
}

const discardHelp = `Discard the maps that stopped agents have saved on this machine, as after an experiment.
The command works on the default directories of all your agents with one cluster name, or
on one data directory. It changes nothing if one of those agents is running.

An agent whose maps were discarded starts as a new one, without saved members. If it joins
a member that still has the maps, it copies them again.

The values stay on the disk, because the files maps and state are only renamed to
maps.aside-TIME and state.aside-TIME. To undo the command, rename both back. Every run lists
the files that still hold values, and the commands that delete them.

The maps of the packaged service, in /var/lib/selkie, are discarded only if --data-dir names
that directory. Without --data-dir, the command discards the others, and then fails if that
directory has maps or you cannot read it. It prints the command to run in that case.

This command is not enough before you make an image of a machine. Stop the agents, and delete
everything in their data directories and default directories, apart from a key file that the
image needs. That also removes the values, the agents' identities and a voter's log.`

func (a *app) discardCommand() *cobra.Command {
	var cluster, dataDir string
	c := &cobra.Command{
		Use:        "discard",
		SuggestFor: []string{"reset", "clear", "wipe", "purge"},
		Short:      "Discard the maps that stopped agents have saved on this machine",
		Long:       discardHelp,
		Example: "  selkie map discard\n  selkie map discard --cluster shop\n  selkie map discard --data-dir ./data\n" +
			"  sudo -u selkie selkie map discard --data-dir /var/lib/selkie",
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := checkExclusive(c, "cluster", "data-dir"); err != nil {
				return err
			}
			switch {
			case dataDir != "":
				return a.discardDataDir(safefile.Expand(dataDir))
			case c.Flags().Changed("data-dir"):
				return exit.Errorf(exit.Usage, "--data-dir is empty: name a directory, or leave the flag out for the default directories")
			case !c.Flags().Changed("cluster"):
				cluster = cmp.Or(os.Getenv("SELKIE_CLUSTER"), cluster)
			}
			return a.discardDefaultDirs(cluster)
		},
	}
	c.Flags().StringVar(&cluster, "cluster", settings.DefaultCluster, "cluster name of the agents; also read from SELKIE_CLUSTER")
	c.Flags().StringVar(&dataDir, "data-dir", "", "data directory to use in place of the default directories")
	return a.prints(c, "text", "json")
}

func (a *app) discardDataDir(dir string) error {
	result, err := a.discardMaps([]string{dir})
	return a.reportDiscard(result, err, dir+" has no saved maps")
}

// discardDefaultDirs only looks at the package's directory, because a user who cleans up after an
// experiment must not discard the maps of the machine's service by accident.
func (a *app) discardDefaultDirs(cluster string) error {
	packagedCopies, packagedErr := checkPackagedDir(settings.PackagedDir())
	dirs, err := settings.DefaultDirs(cluster)
	if err != nil {
		return errors.Join(fmt.Errorf("the default directories cannot be found: %w", err), packagedErr)
	}
	result, err := a.discardMaps(dirs)
	result.Remaining = append(result.Remaining, packagedCopies...)
	return a.reportDiscard(result, errors.Join(err, packagedErr), fmt.Sprintf(
		"no default directory has maps of the cluster %s: for other maps, pass --cluster or --data-dir", escape.Quote(cluster)))
}

// checkPackagedDir returns the copies of maps in the package's directory. It fails unless that
// directory is known to have no maps that the service would load.
func checkPackagedDir(dir string) (copies []string, err error) {
	const advice = "To discard those maps, stop the service and run:"
	found, err := savedmaps.Inspect(dir)
	switch {
	case err != nil:
		return nil, fmt.Errorf("the packaged service may still have maps, because its directory cannot be read: %w\n%s\n  %s",
			err, advice, discardLine(dir))
	case found.HasMaps:
		return found.Copies, fmt.Errorf("the packaged service still has maps in %s\n%s\n  %s", dir, advice, discardLine(dir))
	}
	return found.Copies, nil
}

// discardMaps sets the maps in some directories aside. After an error, the result says what was
// done until then.
func (a *app) discardMaps(dirs []string) (discardedMaps, error) {
	aside, err := savedmaps.Discard(dirs, slog.New(slog.NewTextHandler(a.err, nil)))
	if other, ok := errors.AsType[*savedmaps.OwnerError](err); ok {
		err = fmt.Errorf("%w\nRun the command as that user:\n  %s", err, discardLine(other.Dir))
	} else if errors.Is(err, savedmaps.ErrRunning) {
		err = fmt.Errorf("%w: stop it first", err)
	}
	result := discardedMaps{Files: append([]string{}, aside...), Remaining: []string{}}
	if err != nil && len(aside) == 0 {
		return result, err
	}
	for _, dir := range dirs {
		found, unreadable := savedmaps.Inspect(dir)
		if unreadable != nil {
			err = errors.Join(err, fmt.Errorf("the files that still hold values cannot be listed: %w", unreadable))
		}
		result.Remaining = append(result.Remaining, found.Copies...)
	}
	return result, err
}

// reportDiscard says what was done and where values remain, and returns the failure, if any. It
// says ifNone only if there is known to be nothing.
func (a *app) reportDiscard(result discardedMaps, failure error, ifNone string) error {
	for _, name := range result.Files {
		a.say("set the maps aside as %s", name)
	}
	if len(result.Remaining) > 0 {
		a.say("The values can still be read on this disk. To delete the files that hold them, run:")
		for _, name := range result.Remaining {
			a.say("  rm %s", shellPath(name))
		}
		a.say("Before you make an image of this machine, empty the agents' directories: see 'selkie map discard --help'.")
	}
	switch {
	case failure != nil:
		return failure
	case a.output == "json":
		return printJSON(a.out, result)
	case len(result.Files) > 0:
	case len(result.Remaining) > 0:
		a.say("This run has discarded nothing. For other maps, pass --cluster or --data-dir.")
	default:
		a.say("%s", ifNone)
	}
	return nil
}

// discardLine returns the command line that discards the maps of a directory as its owner.
func discardLine(dir string) string {
	line := "selkie map discard --data-dir " + shellPath(dir)
	info, err := os.Stat(dir)
	if err != nil || safefile.Owner(info) == os.Geteuid() {
		return line
	}
	id := strconv.Itoa(safefile.Owner(info))
	name := "#" + id // This is how sudo takes a number.
	if owner, err := user.LookupId(id); err == nil {
		name = owner.Username
	}
	return "sudo -u " + escape.Quote(name) + " " + line
}

// shellPath returns a path as one word of a command line. It is absolute, so that it works in any
// directory and cannot be taken for a flag.
func shellPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if strings.Contains(path, "[") { // Quote leaves brackets bare, and they could match other files.
		return escape.InQuotes(path)
	}
	return escape.Quote(path)
}
