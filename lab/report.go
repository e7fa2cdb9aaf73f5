package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/selkie-go/selkie/lab/experiment"
	"github.com/spf13/cobra"
)

func (a *app) reportCommand() *cobra.Command {
	full, dir := false, ""
	c := &cobra.Command{
		Use:   "report --out DIR ID...|all",
		Short: "Run experiments, and write their results as a page",
		Long: `Run experiments as lab experiment does, and write the results to a directory:

  index.html  a page with all findings and figures
  ID.json     the findings and the data of the figures
  ID.csv      the same as a table

The exit code is 1 if a value is not as expected; the files are written anyway.`,
		Example: "  lab report --out report all\n  lab report --out report E1 E5 --full",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			chosen, err := a.chooseExperiments(args)
			if err != nil {
				return err
			}
			if err := makeDirectory(dir); err != nil {
				return err
			}
			return a.withVariants(c.Context(), chosen, func() error { return a.report(c.Context(), chosen, full, dir) })
		},
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return append([]string{"all"}, a.experimentIDs()...), cobra.ShellCompDirectiveNoFileComp
		},
	}
	addFull(c, &full)
	c.Flags().StringVar(&dir, "out", "", "directory for the files")
	if err := c.MarkFlagDirname("out"); err != nil {
		panic(err) // the flag does not exist
	}
	return c
}

// makeDirectory creates the directory if needed, before the experiments run.
func makeDirectory(dir string) error {
	if dir == "" {
		return fail(exitUsage, "--out must name a directory")
	}
	info, err := os.Stat(dir)
	switch {
	case err == nil && !info.IsDir():
		return fail(exitUsage, "--out %s is not a directory", dir)
	case err == nil || !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return os.MkdirAll(dir, 0o755)
}

// report runs experiments and writes their results.
func (a *app) report(ctx context.Context, chosen []experiment.Experiment, full bool, dir string) error {
	results, err := a.runExperiments(ctx, chosen, full, func(r *experimentResult) error {
		a.printFindings(r)
		return writeData(dir, r)
	})
	if err != nil {
		return err
	}
	page := filepath.Join(dir, "index.html")
	if err := writeFile(page, func(f *os.File) error { return writePage(f, results, full) }); err != nil {
		return err
	}
	fmt.Fprintf(a.out, "wrote %s\n", page)
	return judgeExperiments(results)
}

// writeFile replaces a file when the new one is complete.
func writeFile(name string, write func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	err = errors.Join(write(f), f.Chmod(0o644), f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), name)
}
