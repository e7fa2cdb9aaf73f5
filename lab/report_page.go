package main

import (
	_ "embed" // the template of the page
	"html/template"
	"io"
	"runtime/debug"
	"strings"

	"github.com/selkie-go/selkie/lab/chart"
	"github.com/selkie-go/selkie/lab/experiment"
)

//go:embed report.html
var pageText string

// Package chart escapes all texts, so its pictures are safe as HTML.
var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{
	"together": together.Replace,
	"cells":    findingCells,
	"legend":   chart.Legend,
	"omitted":  chart.Omitted,
	"swatch":   func(e chart.Entry) template.HTML { return template.HTML(e.Swatch) },
	"wide":     func(f experiment.Figure) template.HTML { return template.HTML(chart.SVG(f, wideWidth, wideHeight)) },
	"narrow":   func(f experiment.Figure) template.HTML { return template.HTML(chart.SVG(f, narrowWidth, narrowHeight)) },
}).Parse(pageText))

// A pageInfo is the data of the page.
type pageInfo struct {
	Style       template.CSS
	Version     string
	Full        bool
	Experiments []pageExperiment
	tally
}

// A pageExperiment is a section of the page.
type pageExperiment struct {
	experiment.Experiment
	experiment.Outcome
	Trials, Took string
	Failure      string
	tally
}

// Sizes of the figures for a screen and for a phone.
const (
	wideWidth, wideHeight     = 860, 420
	narrowWidth, narrowHeight = 360, 320
)

// writePage writes the page. It loads nothing from a network.
func writePage(w io.Writer, results []*experimentResult, full bool) error {
	page := pageInfo{Style: template.CSS(chart.Style), Version: version(), Full: full, tally: tallyOf(results...)}
	for _, r := range results {
		page.Experiments = append(page.Experiments, newPageExperiment(r))
	}
	return pageTemplate.Execute(w, page)
}

// version returns the version of the code, if the build knows it.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return "unknown"
}

// together prevents line breaks in formulas.
var together = strings.NewReplacer(" = ", "\u00a0=\u00a0", " %", "\u00a0%")

func newPageExperiment(r *experimentResult) pageExperiment {
	e := pageExperiment{
		Experiment: r.Experiment, Outcome: r.Outcome, tally: tallyOf(r),
		Trials: chart.Count(r.trials), Took: brief(r.took).String(),
	}
	if r.err != nil {
		e.Failure = r.err.Error()
	}
	return e
}
