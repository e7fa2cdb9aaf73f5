package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/selkie-go/selkie/lab/chart"
	"github.com/selkie-go/selkie/lab/experiment"
	"github.com/spf13/cobra"
)

func (a *app) experimentCommand() *cobra.Command {
	full, quick, figures := false, false, ""
	c := &cobra.Command{
		Use:   "experiment ID...|list|all",
		Short: "Compare measurements with published results and theory",
		Long: `Measure in simulated clusters what others published or what follows from theory, and
compare the two. The results are the same on every machine. The exit code is 1 if a
value is not as expected.

Some experiments compare protocols without one of their parts. For these the command
builds itself again with patches, so it needs the source and Go.

Most experiments take at most two minutes on two processors, and E10 takes six. With
--full they are as large as in the publications, which can take hours.`,
		Example: "  lab experiment list\n  lab experiment E1 E4\n  lab experiment all -o json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 && args[0] == "list" {
				return a.listExperiments()
			}
			chosen, err := a.chooseExperiments(args)
			if err != nil {
				return err
			}
			if quick {
				if full || figures != "" {
					return fail(exitUsage, "--quick cannot be combined with --full or --figures")
				}
				chosen = slices.Clone(chosen)
				for i := range chosen {
					chosen[i] = chosen[i].Quick()
				}
			}
			return a.withVariants(c.Context(), chosen, func() error { return a.experiment(c.Context(), chosen, full, figures) })
		},
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return append([]string{"list", "all"}, a.experimentIDs()...), cobra.ShellCompDirectiveNoFileComp
		},
	}
	addFull(c, &full)
	c.Flags().BoolVar(&quick, "quick", false, "fewer runs and smaller clusters, with the same limits")
	c.Flags().StringVar(&figures, "figures", "", "directory for the figures, as SVG")
	return a.prints(c, "text", "json")
}

func addFull(c *cobra.Command, full *bool) {
	c.Flags().BoolVar(full, "full", false, "as large as in the publications")
}

func (a *app) experimentIDs() []string {
	var ids []string
	for _, e := range a.experiments {
		ids = append(ids, e.ID)
	}
	return ids
}

// chooseExperiments returns the experiments of the arguments, each once.
func (a *app) chooseExperiments(args []string) ([]experiment.Experiment, error) {
	if len(args) == 1 && args[0] == "all" {
		return a.experiments, nil
	}
	var chosen []experiment.Experiment
	for _, arg := range args {
		is := func(e experiment.Experiment) bool { return strings.EqualFold(e.ID, arg) }
		i := slices.IndexFunc(a.experiments, is)
		if i < 0 {
			return nil, fail(exitUsage, "there is no experiment %q: there are %s, or all", arg, strings.Join(a.experimentIDs(), ", "))
		}
		if !slices.ContainsFunc(chosen, is) {
			chosen = append(chosen, a.experiments[i])
		}
	}
	return chosen, nil
}

// An experimentInfo is an experiment in the output.
type experimentInfo struct {
	ID     string `json:"id"`
	Title  string `json:"title"`
	Source string `json:"source"`
}

func (a *app) listExperiments() error {
	infos := []experimentInfo{}
	rows := [][]string{}
	for _, e := range a.experiments {
		infos = append(infos, experimentInfo{e.ID, e.Title, e.Source})
		rows = append(rows, []string{e.ID, e.Title, e.Source})
	}
	if a.output == "json" {
		return printJSON(a.out, infos)
	}
	return printTable(a.out, rows)
}

// A findingInfo is a finding in JSON. Values that are not finite are null, and so is an expected value
// that does not exist. Without a tolerance, the expected value is for comparison only.
type findingInfo struct {
	ID        string `json:"id"`
	Metric    string `json:"metric"`
	Expected  number `json:"expected"`
	Tolerance string `json:"tolerance"`
	Measured  number `json:"measured"`
	Samples   int    `json:"samples"`
	OK        bool   `json:"ok"`
}

func newFindingInfos(findings []experiment.Finding) []findingInfo {
	infos := []findingInfo{}
	for _, f := range findings {
		info := findingInfo{f.ID, f.Metric, number(f.Expected), f.Tolerance, number(f.Measured), f.Samples, f.OK}
		if !judged(f) && f.Expected == 0 {
			info.Expected = number(math.NaN())
		}
		infos = append(infos, info)
	}
	return infos
}

// judged reports whether a finding is compared with its expected value.
func judged(f experiment.Finding) bool { return f.Tolerance != "none" }

// A number is a value in JSON. It is null if it is not finite.
type number float64

func (n number) MarshalJSON() ([]byte, error) {
	if v := float64(n); !math.IsNaN(v) && !math.IsInf(v, 0) {
		return json.Marshal(v)
	}
	return []byte("null"), nil
}

// experiment runs some experiments and prints their results.
func (a *app) experiment(ctx context.Context, chosen []experiment.Experiment, full bool, figures string) error {
	var all []experiment.Finding
	results, err := a.runExperiments(ctx, chosen, full, func(r *experimentResult) error {
		all = append(all, r.Findings...)
		if a.output == "text" {
			a.printFindings(r)
		}
		return writeFigures(r, figures)
	})
	if err != nil {
		return err
	}
	if a.output == "json" {
		if err := printJSON(a.out, newFindingInfos(all)); err != nil {
			return err
		}
	}
	return judgeExperiments(results)
}

// writeFigures writes the figures of an experiment to dir, unless that is empty.
func writeFigures(r *experimentResult, dir string) error {
	if dir == "" {
		return nil
	}
	for i, f := range r.Figures {
		path := filepath.Join(dir, fmt.Sprintf("%s-%d.svg", strings.ToLower(r.ID), i+1))
		if err := os.WriteFile(path, []byte(chart.File(f, 640, 320)), 0o644); err != nil {
			return fail(exitFailed, "%v", err)
		}
	}
	return nil
}

// printFindings prints the findings of an experiment as a table.
func (a *app) printFindings(r *experimentResult) {
	fmt.Fprintf(a.out, "%s  %s\n    %s\n", r.ID, r.Title, r.Source)
	rows := [][]string{{"METRIC", "EXPECTED", "TOLERANCE", "MEASURED", "SAMPLES", ""}}
	for _, f := range r.Findings {
		rows = append(rows, append([]string{f.Metric}, findingCells(f)...))
	}
	if len(rows) > 1 {
		_ = printTable(a.out, rows)
	}
	fmt.Fprintln(a.out)
}

// findingCells returns the cells of a finding after its metric.
func findingCells(f experiment.Finding) []string {
	result := "ok"
	switch {
	case !f.OK:
		result = "NOT OK"
	case !judged(f) && f.Expected != 0: // a published value for comparison
		return []string{chart.Number(f.Expected), "-", chart.Number(f.Measured), chart.Count(f.Samples), "-"}
	case !judged(f):
		return []string{"-", "-", chart.Number(f.Measured), chart.Count(f.Samples), "-"}
	}
	return []string{chart.Number(f.Expected), readable(f.Tolerance), chart.Number(f.Measured), chart.Count(f.Samples), result}
}

// readable returns a tolerance with formatted numbers.
func readable(tolerance string) string {
	words := strings.Fields(tolerance)
	for i, word := range words {
		if v, err := strconv.ParseFloat(word, 64); err == nil {
			words[i] = chart.Number(v)
		}
	}
	return strings.Join(words, " ")
}

// judgeExperiments returns an error if a value is not as expected.
func judgeExperiments(results []*experimentResult) error {
	switch t := tallyOf(results...); {
	case t.Failed > 0:
		return fail(exitFailed, "%d of %d experiments failed, and %d of %d findings are not as expected", t.Failed, len(results), t.Wrong, t.Judged)
	case t.Wrong > 0:
		return fail(exitFailed, "%d of %d findings are not as expected", t.Wrong, t.Judged)
	}
	return nil
}
