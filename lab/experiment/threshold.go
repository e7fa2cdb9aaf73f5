package experiment

import (
	"fmt"
	"slices"
	"time"
)

// thresholdExperiment measures how soon failures are noticed. As in the Lifeguard
// paper, some agents block once. The expected time is the wait for the first healthy
// prober, its probe, and the suspicion timeout:
//
//	Exp(n / healthy) + period + 5·log10(128) s
var thresholdExperiment = Experiment{
	ID:       "E9",
	Title:    "when members that block are noticed",
	Source:   "Lifeguard, sections V and VI, tables V and VII",
	Variants: true,
	trials:   thresholdTrials,
	conclude: concludeThreshold,
}

// thresholdCounts are the numbers of blocked members, and thresholdTimes the times of a block. No
// member is declared down within 10.5 s, so only the last two times have results. The others run with
// full, to show that.
var (
	thresholdCounts = []int{1, 4, 8, 12, 16, 20, 24, 28, 32}
	thresholdTimes  = []int{128, 512, 2048, 8192, 16384, 32768} // ms
)

// A detection is a line of table V: medians and tails of the seconds until the first healthy member
// noticed, and until all did.
type detection struct {
	name        string
	first, full [3]float64 // p50, p99, p99.9
	judged      bool
}

var tableV = []detection{
	{"SWIM", [3]float64{12.44, 16.96, 19.40}, [3]float64{12.90, 16.93, 20.17}, true},
	{"LHA-Probe", [3]float64{12.42, 17.75, 20.10}, [3]float64{12.90, 17.98, 20.56}, false},
	{"LHA-Suspicion", [3]float64{12.42, 17.47, 25.41}, [3]float64{12.89, 17.33, 23.80}, false},
	{"Buddy", [3]float64{12.45, 17.12, 19.16}, [3]float64{12.92, 17.18, 19.81}, false},
	{"Lifeguard", [3]float64{12.45, 17.90, 21.20}, [3]float64{12.91, 18.05, 21.68}, true},
}

// A cell is a value of table VII: the median until the first healthy member noticed with other
// parameters of Lifeguard, in percent of SWIM's with alpha 5.
type cell struct {
	alpha, beta int
	first       float64
}

// tableVII leaves out alpha 5 with beta 6, which is the row Lifeguard of table V.
var tableVII = []cell{
	{2, 2, 53.14}, {2, 4, 54.10}, {2, 6, 54.34},
	{4, 2, 82.96}, {4, 4, 83.04}, {4, 6, 83.12},
	{5, 2, 99.76}, {5, 4, 99.52},
}

func (c cell) name() string { return fmt.Sprintf("Lifeguard a%d b%d", c.alpha, c.beta) }

// A threshold is one run.
type threshold struct {
	variant
	count, lasts, repeat int
}

// thresholdRuns returns the trials of a variant for all numbers of blocked members.
func thresholdRuns(v variant, times []int, repeats int) (all []Trial) {
	for _, count := range thresholdCounts {
		for _, lasts := range times {
			for repeat := range repeats {
				all = append(all, v.trial(threshold{v, count, lasts, repeat}.observe))
			}
		}
	}
	return all
}

func thresholdTrials(full bool) (all []Trial) {
	times := sized(full, thresholdTimes[4:], thresholdTimes)
	for _, v := range paperVariants() {
		repeats := 8
		if v.name != "SWIM" && v.name != "Lifeguard" {
			repeats = 2 // these are shown only
		}
		all = append(all, thresholdRuns(v, times, sized(full, repeats, 10))...)
	}
	for _, cell := range tableVII {
		v := paperLifeguard(cell.alpha, cell.beta).named(cell.name())
		all = append(all, thresholdRuns(v, thresholdTimes[4:], sized(full, 2, 10))...) // two are enough for a median
	}
	return all
}

// observe blocks the members once, and runs until all are active again, for at most
// two minutes.
func (t threshold) observe() Observations {
	seed := seedOf("threshold", t.count, t.lasts, t.repeat)
	w := newBlockingCluster(seed, t.variant, t.count)
	var noticed [agents][]uint32 // by whom
	o, began := Observations{}, w.Now()
	onDown(w.World, func(n, about uint32) {
		if !w.anomalous[about] || w.anomalous[n] || slices.Contains(noticed[about], n) {
			return
		}
		noticed[about] = append(noticed[about], n)
		after := w.Now().Sub(began).Seconds()
		if len(noticed[about]) == 1 {
			o.add(t.name+" first", after)
		}
		if len(noticed[about]) == agents-t.count {
			o.add(t.name+" full", after)
		}
	})
	o.add(t.name+" blocked", float64(t.count))
	w.block(time.Duration(t.lasts) * time.Millisecond)
	w.RunUntil(2*time.Minute-w.Now().Sub(began), func() bool { return w.AllSee(agents - 1) })
	return o
}

func concludeThreshold(o Observations, out *Outcome) {
	fig := Figure{
		Title: "When the first healthy member notices",
		Text: fmt.Sprintf("Of %d members 1 to 32 block for 16 or 33 s. The curves show the part of them that a healthy member has declared down by then; "+
			"the rest are noticed later, or recovered before.", agents),
		X: Axis{Label: "seconds since they block"}, Y: Axis{Label: "part of the detected failures"},
	}
	for _, row := range tableV {
		first, full := o[row.name+" first"], o[row.name+" full"]
		row.judge(out, "first", row.first, first)
		row.judge(out, "everywhere", row.full, full)
		fig.Series = append(fig.Series, distribution(row.name, first, 200))
	}
	first, everywhere := o["selkie first"], o["selkie full"]
	for i, part := range detectionParts {
		out.shown("selkie, first "+detectionNames[i]+" s", quantile(first, part), len(first))
		out.shown("selkie, everywhere "+detectionNames[i]+" s", quantile(everywhere, part), len(everywhere))
	}
	fig.Series = append(fig.Series, distribution("selkie", first, 200), predicted())
	was := quantile(o["SWIM first"], 0.5)
	for _, cell := range append(tableVII, cell{alpha, beta, 100.08}) {
		first := o[cell.name()+" first"]
		if cell.alpha == alpha && cell.beta == beta {
			first = o["Lifeguard first"]
		}
		out.near(cell.name()+", first median, % of SWIM", cell.first, 4, percent(quantile(first, 0.5), was), len(first))
	}
	out.Figures = append(out.Figures, fig)
}

var (
	detectionParts = []float64{0.5, 0.99, 0.999}
	detectionNames = []string{"median", "p99", "p99.9"}
)

// judge compares quantiles with the table: the median within 3 %, p99 within 8 %.
// There are too few samples to check p99.9.
func (d detection) judge(out *Outcome, what string, want [3]float64, values []float64) {
	for i, part := range detectionParts {
		metric, got := fmt.Sprintf("%s, %s %s s", d.name, what, detectionNames[i]), quantile(values, part)
		switch {
		case d.judged && i == 0:
			out.near(metric, want[i], 3, got, len(values))
		case d.judged && i == 1:
			out.near(metric, want[i], 8, got, len(values))
		default:
			out.beside(metric, want[i], got, len(values))
		}
	}
}

// predicted draws samples from the formula for SWIM. Blocked members do not probe.
func predicted() Series {
	var values []float64
	d := newRNG(9, "theory")
	for _, count := range thresholdCounts {
		mean := time.Second * agents / time.Duration(agents-count)
		for range 50 * count {
			values = append(values, d.ExpFloat64()*mean.Seconds()+1+refutation)
		}
	}
	s := distribution("theory", values, 200)
	s.Mark = MarkTheory
	return s
}

// refutation is 5·log10(128) seconds.
const refutation = 10.536
