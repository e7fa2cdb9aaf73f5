package main

import (
	"encoding/csv"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"github.com/selkie-go/selkie/lab/chart"
	"github.com/selkie-go/selkie/lab/experiment"
)

// An outcomeInfo has the results of an experiment in JSON. It contains no dates, so the same code
// writes the same file.
type outcomeInfo struct {
	experimentInfo
	Error    string        `json:"error,omitempty"`
	Findings []findingInfo `json:"findings"`
	Figures  []figureInfo  `json:"figures"`
}

// A figureInfo is the data of a figure.
type figureInfo struct {
	experiment.Figure
	Series []seriesInfo `json:"series"`
}

// A seriesInfo is the data of a series.
type seriesInfo struct {
	Name string                `json:"name"`
	Mark experiment.SeriesMark `json:"mark"`
	X    []number              `json:"x"`
	Y    []number              `json:"y"`
}

func newOutcomeInfo(r *experimentResult) outcomeInfo {
	info := outcomeInfo{experimentInfo: experimentInfo{r.ID, r.Title, r.Source}, Findings: newFindingInfos(r.Findings), Figures: []figureInfo{}}
	if r.err != nil {
		info.Error = r.err.Error()
	}
	for _, f := range r.Figures {
		figure := figureInfo{f, []seriesInfo{}}
		for _, s := range f.Series {
			figure.Series = append(figure.Series, seriesInfo{s.Name, s.Mark, finite(s.X), finite(s.Y)})
		}
		info.Figures = append(info.Figures, figure)
	}
	return info
}

func finite(values []float64) []number {
	all := make([]number, len(values))
	for i, v := range values {
		all[i] = number(v)
	}
	return all
}

// writeData writes the results of an experiment as JSON and CSV.
func writeData(dir string, r *experimentResult) error {
	name := filepath.Join(dir, r.ID)
	err := writeFile(name+".json", func(f *os.File) error { return printJSON(f, newOutcomeInfo(r)) })
	if err != nil {
		return err
	}
	return writeFile(name+".csv", func(f *os.File) error { return writeCSV(f, r) })
}

// csvHead has the names of the columns. A line is a finding, or a value of a figure, and the columns
// of the other kind are empty.
var csvHead = []string{
	"id", "kind", "metric", "expected", "tolerance", "measured", "samples", "ok",
	"figure", "series", "mark", "x_label", "x", "x_name", "y_label", "y",
}

// writeCSV writes the results of an experiment as one table.
func writeCSV(w io.Writer, r *experimentResult) error {
	rows := [][]string{csvHead}
	for _, f := range newFindingInfos(r.Findings) {
		rows = append(rows, []string{
			r.ID, "finding", f.Metric, cell(float64(f.Expected)), f.Tolerance, cell(float64(f.Measured)), strconv.Itoa(f.Samples), strconv.FormatBool(f.OK),
			"", "", "", "", "", "", "", "",
		})
	}
	for _, f := range r.Figures {
		for _, s := range f.Series {
			for i := range min(len(s.X), len(s.Y)) {
				name, _ := chart.Name(f.X, s.X[i])
				rows = append(rows, []string{
					r.ID, "value", "", "", "", "", "", "",
					f.Title, s.Name, string(s.Mark), f.X.Label, cell(s.X[i]), name, f.Y.Label, cell(s.Y[i]),
				})
			}
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// cell returns a value with all digits, or nothing if it is not finite.
func cell(v float64) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return ""
	}
	return strconv.FormatFloat(v, 'g', -1, 64)
}
