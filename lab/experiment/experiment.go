// Package experiment compares measurements in simulated clusters with published results and with
// theory.
package experiment

import (
	"fmt"
	"slices"
)

// An Experiment measures something that was published or follows from theory. Its trials are
// independent, and may run concurrently. Conclude compares their observations with the expected
// values.
//
//	var all []Observations
//	for _, trial := range e.Trials(false) {
//		all = append(all, trial())
//	}
//	outcome := e.Conclude(all)
type Experiment struct {
	ID     string // such as "E1"
	Title  string // a few words about the measured value
	Source string // where the expected values come from
	// Variants is true if the experiment leaves out parts of the protocol. The program
	// must then be built with the switches of package mutate.
	Variants bool

	trials   func(full bool) []Trial
	conclude func(o Observations, out *Outcome)
}

// New returns an experiment for tests of programs that show experiments.
func New(id, title, source string, trials func(full bool) []Trial, conclude func(o Observations, out *Outcome)) Experiment {
	return Experiment{ID: id, Title: title, Source: source, trials: trials, conclude: conclude}
}

// A Trial is one run of a part of an experiment. It always has the same seed, and returns the same
// observations.
type Trial func() Observations

// longestFirst collects trials and sorts them by their time, the longest first. So several workers
// finish at about the same time.
type longestFirst []job

// A job is a trial and its relative time.
type job struct {
	work  int
	trial Trial
}

// add adds a trial.
func (l *longestFirst) add(work int, trial Trial) {
	*l = append(*l, job{work, trial})
}

// list returns the trials in their order.
func (l longestFirst) list() []Trial {
	slices.SortStableFunc(l, func(a, b job) int { return b.work - a.work })
	trials := make([]Trial, len(l))
	for i := range l {
		trials[i] = l[i].trial
	}
	return trials
}

// Observations are measured values by name.
type Observations map[string][]float64

// add appends values.
func (o Observations) add(name string, values ...float64) { o[name] = append(o[name], values...) }

// Trials returns the trials to run. They take about two minutes of two processors, or much longer with
// full, which has the sizes of the publications.
func (e *Experiment) Trials(full bool) []Trial { return e.trials(full) }

// sized returns the usual value of a parameter, or that of a full run.
func sized[T any](full bool, usually, inFull T) T {
	if full {
		return inFull
	}
	return usually
}

// Conclude compares the observations of the trials, in their order, with the expected values.
func (e *Experiment) Conclude(trials []Observations) Outcome {
	all := Observations{}
	for _, o := range trials {
		for name, values := range o { // each name has a list of its own, so the order does not matter
			all.add(name, values...)
		}
	}
	out := Outcome{}
	e.conclude(all, &out)
	for i := range out.Findings {
		out.Findings[i].ID = e.ID
	}
	return out
}

// An Outcome has the results of an experiment.
type Outcome struct {
	Findings []Finding
	Figures  []Figure
}

// A Finding is a measured value and the expected one.
type Finding struct {
	ID     string `json:"id"`
	Metric string `json:"metric"`
	// Expected is the published or theoretical value.
	Expected float64 `json:"expected"`
	// Tolerance is how far the measured value may be from it, as a text. It is "none" if the two are not
	// compared.
	Tolerance string  `json:"tolerance"`
	Measured  float64 `json:"measured"`
	Samples   int     `json:"samples"` // observations behind the measured value
	OK        bool    `json:"ok"`
}

// near adds a finding that must be within some percent of the expected value.
func (out *Outcome) near(metric string, expected, percent, measured float64, samples int) {
	off := expected * percent / 100
	out.Findings = append(out.Findings, Finding{Metric: metric, Expected: expected, Tolerance: fmt.Sprintf("± %.4g %%", percent),
		Measured: measured, Samples: samples, OK: samples > 0 && measured >= expected-off && measured <= expected+off})
}

// within adds a finding that must be between least and most.
func (out *Outcome) within(metric string, expected, least, most, measured float64, samples int) {
	out.Findings = append(out.Findings, Finding{Metric: metric, Expected: expected, Tolerance: fmt.Sprintf("%.4g to %.4g", least, most),
		Measured: measured, Samples: samples, OK: samples > 0 && measured >= least && measured <= most})
}

// atMost adds a finding that must not exceed most.
func (out *Outcome) atMost(metric string, expected, most, measured float64, samples int) {
	out.Findings = append(out.Findings, Finding{Metric: metric, Expected: expected, Tolerance: fmt.Sprintf("at most %.4g", most),
		Measured: measured, Samples: samples, OK: samples > 0 && measured <= most})
}

// goal adds a finding that must not exceed its goal. If the goal is known to be missed, held is the
// value that it must not exceed instead; otherwise held is 0.
func (out *Outcome) goal(metric string, goal, held, measured float64, samples int) {
	out.atMost(metric, goal, max(goal, held), measured, samples)
	if held > 0 && measured > goal {
		out.Findings[len(out.Findings)-1].Tolerance += " (goal missed)"
	}
}

// shown adds a finding without an expected value.
func (out *Outcome) shown(metric string, measured float64, samples int) {
	out.Findings = append(out.Findings, Finding{Metric: metric, Tolerance: "none", Measured: measured, Samples: samples, OK: true})
}

// beside adds a finding with a published value, but without a tolerance.
func (out *Outcome) beside(metric string, published, measured float64, samples int) {
	out.shown(metric, measured, samples)
	out.Findings[len(out.Findings)-1].Expected = published
}

// A Figure has the data of a plot.
type Figure struct {
	Title string
	// Text explains the figure to readers who do not know the code.
	Text   string
	X      Axis
	Y      Axis
	Series []Series
}

// series returns the series with a name, and adds it if it is new. The pointer is valid until the next one is added.
func (f *Figure) series(name string, mark SeriesMark) *Series {
	if i := slices.IndexFunc(f.Series, func(s Series) bool { return s.Name == name }); i >= 0 {
		return &f.Series[i]
	}
	f.Series = append(f.Series, Series{Name: name, Mark: mark})
	return &f.Series[len(f.Series)-1]
}

// An Axis is the x or y axis of a figure.
type Axis struct {
	Label string
	Log   bool
	Names []string // names for the values 0, 1, …
}

// A Series is a list of points, sorted by X.
type Series struct {
	Name string
	Mark SeriesMark
	X    []float64
	Y    []float64
}

// add appends a point.
func (s *Series) add(x, y float64) { s.X, s.Y = append(s.X, x), append(s.Y, y) }

// A SeriesMark is the way in which a series is drawn.
type SeriesMark string

// The marks.
const (
	MarkLine   SeriesMark = "line"   // measured, as a line
	MarkTheory SeriesMark = "theory" // expected, as a dashed line
	MarkPoints SeriesMark = "points" // measured, as dots
	MarkBars   SeriesMark = "bars"
)

// distribution returns the cumulative distribution of values, as a series of at most points points.
func distribution(name string, values []float64, points int) Series {
	s := Series{Name: name, Mark: MarkLine}
	sorted := slices.Sorted(slices.Values(values))
	for i := range points {
		if len(sorted) == 0 {
			break
		}
		at := (len(sorted) - 1) * i / max(points-1, 1)
		s.add(sorted[at], float64(at+1)/float64(len(sorted)))
	}
	return s
}

// quantile returns a quantile of values.
func quantile(values []float64, part float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return sorted[min(len(sorted)-1, int(part*float64(len(sorted))))]
}

// counted returns the shares of values that are 1, 2 and so on.
func counted(name string, values []float64, most int) Series {
	s := Series{Name: name, Mark: MarkBars, X: make([]float64, most), Y: make([]float64, most)}
	for i := range most {
		s.X[i] = float64(i + 1)
	}
	for _, v := range values {
		if at := int(v) - 1; at >= 0 && at < most {
			s.Y[at] += 1 / float64(len(values))
		}
	}
	return s
}

// sum adds values up.
func sum(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum
}

// mean returns the average.
func mean(values []float64) float64 { return sum(values) / float64(max(len(values), 1)) }

// All returns all experiments, in the order in which to print them. Each is defined
// in a file of its own.
func All() []Experiment { return slices.Clone(experiments) }

var experiments = []Experiment{
	probeTime, completeness, messageLoad, falseSuspicion, infection, gossipLayer,
	thresholdExperiment, intervalExperiment, lossExperiment, crashExperiment, detectionExperiment, accuracyExperiment, bootstrap, bandwidth, syncCost, healing, churn,
}
