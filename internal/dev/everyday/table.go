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
	Title   string
	Unit    string // empty for a count
	Network string
	Members int

	Value float64
	Limit float64 // what the network allows at best
	Bound float64 // which Value must not exceed; negative if there is none
}

func (f figure) isMissed() bool { return f.Bound >= 0 && f.Value > f.Bound }

// printTable prints a section for each workload, with a row for each network and a column for each size of cluster. It
// returns how many of our figures exceed their bounds.
func printTable(out io.Writer, release string, ours, theirs []figure) (missed int) {
	fmt.Fprintf(out, "Each cell has the working tree, and %s in parentheses. An exclamation mark is a missed bound.\n", release)
	sizes := distinct(ours, func(f figure) int { return f.Members })
	for _, title := range distinct(ours, func(f figure) string { return f.Title }) {
		section := slices.DeleteFunc(slices.Clone(ours), func(f figure) bool { return f.Title != title })
		printSection(out, sizes, section, theirs)
	}
	for _, f := range ours {
		if f.isMissed() {
			missed++
		}
	}
	return missed
}

// printSection prints our figures of one workload.
func printSection(out io.Writer, sizes []int, ours, theirs []figure) {
	heading := ours[0].Title
	if ours[0].Unit != "" {
		heading += ", in " + ours[0].Unit
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintf(w, "\n%s\nNetwork\tLimit\tBound", heading)
	for _, size := range sizes {
		fmt.Fprintf(w, "\t%d members", size)
	}
	for _, network := range distinct(ours, func(f figure) string { return f.Network }) {
		first := ours[slices.IndexFunc(ours, func(f figure) bool { return f.Network == network })]
		fmt.Fprintf(w, "\n%s\t%s\t%s", network, formatNumber(first.Limit), formatBound(first.Bound))
		for _, size := range sizes {
			fmt.Fprintf(w, "\t%s (%s)", formatCell(ours, first, size), formatCell(theirs, first, size))
		}
	}
	fmt.Fprintln(w)
}

// formatCell returns the value for a size of cluster in the row of a figure, or a question mark if it was not measured.
func formatCell(all []figure, row figure, size int) string {
	i := slices.IndexFunc(all, func(f figure) bool { return f.Title == row.Title && f.Network == row.Network && f.Members == size })
	switch {
	case i < 0:
		return "?"
	case all[i].isMissed():
		return formatNumber(all[i].Value) + "!"
	}
	return formatNumber(all[i].Value)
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

// distinct returns the values of a property of some figures, in the order in which they first appear.
func distinct[T comparable](figures []figure, property func(figure) T) (values []T) {
	for _, f := range figures {
		if !slices.Contains(values, property(f)) {
			values = append(values, property(f))
		}
	}
	return values
}
