package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/spf13/cobra"
)

type importFlags struct {
	replace, allowEmpty, dryRun bool
	timeout                     time.Duration
}

func (a *app) importCommand() *cobra.Command {
	var flags importFlags
	c := &cobra.Command{
		Use:        "import MAP [FILE|-]",
		SuggestFor: []string{"restore", "load"},
		Short:      "Write the entries of a file into a map",
		Long: `Write the entries of FILE or standard input into a map. The input is what "selkie map list"
prints with -o json or -o jsonl. The command checks all of it first, writes only the entries
that differ, and returns when the agent has saved them and, unless it is alone,
another member has them.

Keys that the input lacks stay, unless you add --replace. An import is not atomic: readers
see one write after another, and if it is interrupted, you can run it again.`,
		Example: "  selkie map list settings -o jsonl > settings.jsonl\n  selkie map import settings settings.jsonl --replace --dry-run",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			if !flags.replace {
				a.warnOfIgnored(c, "without --replace", "allow-empty")
			}
			if err := checkTimeout(flags.timeout); err != nil {
				return err
			}
			wanted, err := a.readExport(c.Context(), args[1:])
			if err != nil {
				return err
			}
			if len(wanted) == 0 && flags.replace && !flags.allowEmpty {
				return exit.Errorf(exit.Usage, "the input has no entries: to delete all keys of the map, add --allow-empty")
			}
			return a.importMap(c.Context(), args[0], wanted, flags)
		},
	}
	c.Flags().BoolVar(&flags.replace, "replace", false, "also delete the keys that the input lacks")
	c.Flags().BoolVar(&flags.allowEmpty, "allow-empty", false, "let --replace empty the map if the input has no entries")
	c.Flags().BoolVar(&flags.dryRun, "dry-run", false, "print the changes, and write nothing")
	c.Flags().DurationVar(&flags.timeout, "timeout", time.Minute, "time limit for the writes to be safe, after the last one")
	a.prints(c, "text", "json", "jsonl")
	return c
}

// readExport returns the checked entries of the file that the arguments name, or of standard input.
func (a *app) readExport(ctx context.Context, args []string) ([]api.ExportedEntry, error) {
	source := "standard input"
	var content []byte
	var err error
	if len(args) > 0 && args[0] != "-" {
		source = args[0]
		content, err = os.ReadFile(source)
	} else {
		content, err = a.readInput(ctx, exportInput, len(args) > 0)
	}
	if err != nil {
		return nil, err
	}
	var entries []api.ExportedEntry
	lines := make(map[string]int)
	for e, err := range api.ReadExport(content) {
		if err = cmp.Or(err, checkExported(e, lines[e.Key])); err != nil {
			return nil, exit.Errorf(exit.Usage, "%s: %w; nothing was written", source, err)
		}
		lines[e.Key] = e.Line
		entries = append(entries, e)
	}
	return entries, nil
}

// checkExported checks an entry whose key has occurred on an earlier line, or has not if that is zero.
func checkExported(e api.ExportedEntry, earlier int) error {
	switch {
	case earlier != 0:
		return fmt.Errorf("line %d: the key %s is also on line %d", e.Line, escape.Short(e.Key), earlier)
	case len(e.Key) > replica.MaxName:
		return fmt.Errorf("line %d: the key has %d bytes, and at most %d are allowed", e.Line, len(e.Key), replica.MaxName)
	case len(e.Value) > replica.MaxValue:
		return fmt.Errorf("line %d: the value has %d bytes, and at most %d are allowed", e.Line, len(e.Value), replica.MaxValue)
	}
	return nil
}

// A mapChange is one write of an import.
type mapChange struct {
	api.ExportedEntry
	verb   string // add, change or delete
	growth int    // in bytes, as the limit of the maps counts them
}

// planImport returns the writes that lead from the present entries of a map to the wanted ones. They have the order of the
// input, and the keys that it lacks are deleted last.
func planImport(name string, present []client.Entry, wanted []api.ExportedEntry, replace bool) (changes []mapChange) {
	size := func(key string, value []byte) int { return replica.Overhead + len(name) + len(key) + len(value) }
	values := make(map[string][]byte, len(present))
	for _, e := range present {
		values[cmp.Or(string(e.KeyBytes), e.Key)] = e.Value
	}
	for _, e := range wanted {
		old, exists := values[e.Key]
		delete(values, e.Key)
		switch {
		case e.Value == nil && exists:
			changes = append(changes, mapChange{e, "delete", -size(e.Key, old)})
		case e.Value == nil:
		case !exists:
			changes = append(changes, mapChange{e, "add", size(e.Key, e.Value)})
		case !bytes.Equal(old, e.Value):
			changes = append(changes, mapChange{e, "change", len(e.Value) - len(old)})
		}
	}
	if replace {
		for _, key := range slices.Sorted(maps.Keys(values)) {
			changes = append(changes, mapChange{api.ExportedEntry{Key: key}, "delete", -size(key, values[key])})
		}
	}
	return changes
}

// fitImport returns an error if the maps have no room for the result of some changes. If they have none for a step on the
// way, it puts the changes first that free room.
func fitImport(changes []mapChange, used int) error {
	total, peak := used, used
	for _, change := range changes {
		total += change.growth
		peak = max(peak, total)
	}
	if total > max(replica.MaxBytes, used) {
		return fmt.Errorf("the maps would take %d bytes, and at most %d are allowed; nothing was written", total, replica.MaxBytes)
	}
	if peak > replica.MaxBytes {
		slices.SortStableFunc(changes, func(a, b mapChange) int { return cmp.Compare(min(a.growth, 0), min(b.growth, 0)) })
	}
	return nil
}

func (a *app) importMap(ctx context.Context, name string, wanted []api.ExportedEntry, flags importFlags) error {
	if err := a.awaitWholeMaps(ctx); err != nil {
		return err
	}
	present, err := ask(ctx, a, listingTime, func(c *client.Client, ctx context.Context) ([]client.Entry, error) { return c.Entries(ctx, name) })
	if err != nil {
		return err
	}
	stats, err := ask(ctx, a, answerTime, (*client.Client).Stats)
	if err != nil {
		return err
	}
	changes := planImport(name, present, wanted, flags.replace)
	if err := fitImport(changes, stats.MapBytes); err != nil {
		return err
	}
	counts := make(map[string]int)
	for _, change := range changes {
		counts[change.verb]++
	}
	summary := "entries read: %d, added: %d, changed: %d, deleted: %d"
	if flags.dryRun {
		summary = "entries read: %d, to add: %d, to change: %d, to delete: %d; nothing was written"
	} else if err := a.writeChanges(ctx, name, changes, flags.timeout); err != nil {
		a.say("selkie: the import is not complete: run it again to write the rest")
		return err
	}
	if flags.dryRun || a.wantsJSON() {
		if err := a.printChanges(changes); err != nil {
			return err
		}
	}
	a.say(summary, len(wanted), counts["add"], counts["change"], counts["delete"])
	return nil
}

// awaitWholeMaps gives an agent that has just started a few seconds to read the maps of its cluster.
func (a *app) awaitWholeMaps(ctx context.Context) error {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		self, err := ask(ctx, a, answerTime, (*client.Client).Self)
		switch {
		case err != nil || self.Incomplete == "":
			return err
		case time.Since(began) > answerTime:
			return fmt.Errorf("the agent cannot tell yet what the map has: %s", self.Incomplete)
		}
	}
}

func (a *app) printChanges(changes []mapChange) error {
	type row struct {
		Action string `json:"action"`
		Key    string `json:"key"`
	}
	var rows []row
	var table [][]string
	for _, change := range changes {
		rows = append(rows, row{change.verb, change.Key})
		table = append(table, []string{change.verb, escape.Quote(change.Key)})
	}
	if a.wantsJSON() {
		return printList(a, rows)
	}
	return printTable(a.out, table)
}

// writeChanges writes one change after another, and waits with the last one until all are safe.
func (a *app) writeChanges(ctx context.Context, name string, changes []mapChange, timeout time.Duration) error {
	if len(changes) == 0 { // An earlier import may have ended before its writes were safe.
		return a.tell(ctx, timeout+answerTime, func(c *client.Client, ctx context.Context) error {
			err := c.Call(ctx, http.MethodPost, "/api/v1/sync", api.SyncRequest{TimeoutSeconds: timeout.Seconds()}, nil)
			if statusOfRefusal(err) == http.StatusNotFound { // An older agent can wait only with a write.
				return nil
			}
			return err
		})
	}
	showsProgress := cli.IsInteractive(a.err)
	if showsProgress {
		defer fmt.Fprint(a.err, "\r\x1b[K")
	}
	var shown time.Time
	for i, change := range changes {
		if showsProgress && time.Since(shown) > 200*time.Millisecond {
			fmt.Fprintf(a.err, "\rwriting %d of %d", i+1, len(changes))
			shown = time.Now()
		}
		e := describe.Entry(selkie.Entry{Key: change.Key, Value: change.Value})
		err := a.tell(ctx, timeout+answerTime, func(c *client.Client, ctx context.Context) error {
			if i < len(changes)-1 {
				return writePatiently(func() error { return c.Write(ctx, name, e) })
			}
			return writePatiently(func() error { return c.WriteSync(ctx, name, e, timeout) })
		})
		if err != nil {
			return fmt.Errorf("write %d of %d, of the key %s: %w", i+1, len(changes), escape.Short(change.Key), err)
		}
	}
	return nil
}

// writePatiently repeats a write while the agent refuses it as one too many. The limit on the rate passes within a moment,
// so a refusal that lasts for seconds means that the maps are full.
func writePatiently(write func() error) error {
	const pause, patience = 50 * time.Millisecond, 3 * time.Second
	for began := time.Now(); ; time.Sleep(pause) {
		if err := write(); statusOfRefusal(err) != http.StatusTooManyRequests || time.Since(began) > patience {
			return err
		}
	}
}
