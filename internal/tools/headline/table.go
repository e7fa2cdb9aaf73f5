package main

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"text/tabwriter"
)

// A row has the samples of one metric. A side has none if its library cannot report the metric.
type row struct {
	benchmark        string
	metric           metric
	release, current []sample
}

// notAvailable stands for a figure that was not measured or cannot be computed.
const notAvailable = "n/a"

// printTable prints the medians and ranges of both sides, and the ratios of the medians.
func printTable(w io.Writer, releaseName, currentName string, rows []row) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "benchmark\tmetric\t%s\trange\t%s\trange\tratio\n", releaseName, currentName)
	previous := ""
	for _, r := range rows {
		title := r.benchmark
		if title == previous {
			title = ""
		}
		previous = r.benchmark
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", title, r.metric.title,
			formatSide(r.release, r.metric.unit), formatSide(r.current, r.metric.unit), formatRatio(r.current, r.release))
	}
	table.Flush()
	fmt.Fprintf(w, "\nThe figures are medians. A ratio above 1 means that the %s is worse.\n", currentName)
	fmt.Fprintln(w, "Where the ranges overlap, the difference may be noise.")
}

// formatSide returns two cells: the median and the range.
func formatSide(samples []sample, unit string) string {
	if len(samples) == 0 {
		return notAvailable + "\t"
	}
	s := summarize(samples)
	median := formatSample(s.median, unit)
	if s.min == s.max {
		return median + "\t" + formatSample(s.min, unit)
	}
	return median + "\t" + formatSample(s.min, unit) + " to " + formatSample(s.max, unit)
}

// formatSample returns a value with its unit. A lower bound never appears as a plain number.
func formatSample(s sample, unit string) string {
	number := formatNumber(s.Value)
	switch {
	case unit == "" && s.LowerBound:
		return "at least " + number // A count need not have grown any further.
	case unit == "":
		return number
	case s.LowerBound:
		return "more than " + number + " " + unit
	}
	return number + " " + unit
}

// formatNumber rounds a value to three significant digits, but keeps all digits before the point.
func formatNumber(value float64) string {
	if math.Round(value) >= 100 {
		return strconv.FormatFloat(value, 'f', 0, 64)
	}
	return strconv.FormatFloat(value, 'g', 3, 64)
}

// formatRatio returns the median of the working tree divided by that of the release.
func formatRatio(current, release []sample) string {
	if len(current) == 0 || len(release) == 0 {
		return notAvailable
	}
	dividend, divisor := summarize(current).median, summarize(release).median
	if divisor.Value == 0 || dividend.LowerBound && divisor.LowerBound {
		return notAvailable
	}
	ratio := fmt.Sprintf("%.2f", dividend.Value/divisor.Value)
	switch {
	case dividend.LowerBound:
		return "more than " + ratio
	case divisor.LowerBound:
		return "less than " + ratio
	}
	return ratio
}
