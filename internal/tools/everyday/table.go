package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
)

// A figure is one cell of the table, as the probe prints it.
type figure struct {
	Title     string
	Unit      string // empty for a count
	Condition string // the row, such as a network
	Size      string // the column, such as "5 members"

	Value  float64
	Limit  float64 // what is possible at best
	Bound  float64 // which Value must not exceed; negative if there is none
	Margin float64 // by how much Value may exceed that of a release; 0 if they are not compared
}

func (f figure) isMissed() bool { return f.Bound >= 0 && f.Value > f.Bound }

// isWorseThan reports whether the figure exceeds that of a release by more than its margin.
func (f figure) isWorseThan(release []figure) bool {
	theirs, exists := findCell(release, f, f.Size)
	return exists && f.Margin > 0 && f.Value > theirs.Value+f.Margin
}

// findCell returns the figure for a size in the row of another figure.
func findCell(all []figure, row figure, size string) (figure, bool) {
	for _, f := range all {
		if f.Title == row.Title && f.Condition == row.Condition && f.Size == size {
			return f, true
		}
	}
	return figure{}, false
}

// printTable prints a section for each workload, with a row for each condition and a column for
// each size. It returns how many of our figures exceed their bounds, and how many are clearly worse
// than those of the release.
func printTable(out io.Writer, release string, ours, theirs []figure) (missed, worse int) {
	fmt.Fprintf(out, "Each cell has the working tree, and %s in parentheses.\n", release)
	fmt.Fprintln(out, "An exclamation mark is a missed bound, and a star is clearly worse than the release.")
	for _, title := range distinct(ours, func(f figure) string { return f.Title }) {
		section := slices.DeleteFunc(slices.Clone(ours), func(f figure) bool { return f.Title != title })
		printSection(out, section, theirs)
	}
	for _, f := range ours {
		if f.isMissed() {
			missed++
		}
		if f.isWorseThan(theirs) {
			worse++
		}
	}
	return missed, worse
}

// printSection prints our figures of one workload.
func printSection(out io.Writer, ours, theirs []figure) {
	heading := ours[0].Title
	if ours[0].Unit != "" {
		heading += ", in " + ours[0].Unit
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintf(w, "\n%s\nCondition\tLimit\tBound", heading)
	sizes := distinct(ours, func(f figure) string { return f.Size })
	for _, size := range sizes {
		fmt.Fprintf(w, "\t%s", size)
	}
	for _, condition := range distinct(ours, func(f figure) string { return f.Condition }) {
		first := ours[slices.IndexFunc(ours, func(f figure) bool { return f.Condition == condition })]
		fmt.Fprintf(w, "\n%s\t%s\t%s", condition, formatNumber(first.Limit), formatBound(first.Bound))
		for _, size := range sizes {
			fmt.Fprintf(w, "\t%s (%s)", formatCell(ours, theirs, first, size), formatCell(theirs, nil, first, size))
		}
	}
	fmt.Fprintln(w)
}

// formatCell returns the value for a size in the row of a figure, or a question mark if it was not
// measured. It marks a value that misses its bound, or is clearly worse than that of the release.
func formatCell(all, release []figure, row figure, size string) string {
	f, exists := findCell(all, row, size)
	if !exists {
		return "?"
	}
	text := formatNumber(f.Value)
	if f.isMissed() {
		text += "!"
	}
	if f.isWorseThan(release) {
		text += "*"
	}
	return text
}

func formatBound(bound float64) string {
	if bound < 0 {
		return "-"
	}
	return formatNumber(bound)
}

// formatNumber shows tenths of small numbers that are not whole.
func formatNumber(x float64) string {
	if x < 100 && x != float64(int(x)) {
		return strconv.FormatFloat(x, 'f', 1, 64)
	}
	return strconv.FormatFloat(x, 'f', 0, 64)
}

// distinct returns the values of a property of some figures, in the order in which they first
// appear.
func distinct(figures []figure, property func(figure) string) (values []string) {
	for _, f := range figures {
		if !slices.Contains(values, property(f)) {
			values = append(values, property(f))
		}
	}
	return values
}
