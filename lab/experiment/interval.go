package experiment

import (
	"fmt"
	"time"
)

// intervalExperiment measures how many healthy members are declared dead in the set-up
// of the Lifeguard paper: some agents block again and again for two minutes.
var intervalExperiment = Experiment{
	ID:       "E10",
	Title:    "healthy members that are declared dead while others block again and again",
	Source:   "Lifeguard, section V, tables IV and VI",
	Variants: true,
	trials:   intervalTrials,
	conclude: concludeInterval,
}

// intervalTimes are the times in milliseconds between two blocks. The numbers of blocked members and
// the times of a block are those of thresholdExperiment.
var intervalTimes = []int{1, 4, 16, 64, 256, 1024, 4096, 16384}

// A falseDownRow is a line of table IV: the failures of healthy members relative to
// SWIM's, at any member and at healthy ones, with the tolerances here. Rare events
// have an upper limit only.
type falseDownRow struct {
	name                 string
	all, healthy         float64 // percent of SWIM's
	leastAll, mostAll    float64
	leastHere, mostHere  float64 // at healthy members; not checked if zero
	perRun, perRunHealth float64
}

// enoughRuns is how many runs are needed to compare failures at healthy members. They are rare and
// come a hundred at once: a false down spreads to nearly all members before it is refuted.
const enoughRuns = 4000

// The health score alone (LHA-Probe) is not compared, because it removes no failures here.
// docs/internals/experiments.md says why.
var tableIV = []falseDownRow{
	{name: "SWIM", all: 100, healthy: 100, perRun: 78.5, perRunHealth: 0.307},
	{name: "LHA-Probe", all: 67.72, healthy: 32.88, perRun: 53.1, perRunHealth: 0.101},
	{name: "LHA-Suspicion", all: 3.00, healthy: 6.71, leastAll: 1, mostAll: 6, perRun: 2.36, perRunHealth: 0.021},
	{name: "Buddy", all: 94.08, healthy: 44.57, leastHere: 30, mostHere: 60, perRun: 73.8, perRunHealth: 0.137},
	{name: "Lifeguard", all: 1.53, healthy: 1.89, mostAll: 3, mostHere: 4, perRun: 1.20, perRunHealth: 0.0058},
}

// An interval is one run.
type interval struct {
	variant
	count, on, off, repeat int
}

// intervalTrials returns all combinations: once, or with full as often as in the
// paper.
func intervalTrials(full bool) []Trial {
	var all []Trial
	for _, v := range paperVariants() {
		for _, count := range thresholdCounts {
			for _, on := range thresholdTimes {
				for _, off := range intervalTimes {
					for repeat := range sized(full, 1, 10) {
						all = append(all, v.trial(interval{v, count, on, off, repeat}.observe))
					}
				}
			}
		}
	}
	return all
}

// observe lets the members block again and again, for at least two minutes.
func (i interval) observe() Observations {
	seed := seedOf("interval", i.count, i.on, i.off, i.repeat)
	w := newBlockingCluster(seed, i.variant, i.count)
	everywhere, healthy := 0, 0
	onDown(w.World, func(n, about uint32) {
		if w.anomalous[about] {
			return
		}
		everywhere++
		if !w.anomalous[n] {
			healthy++
		}
	})
	began, before := w.Now(), w.Traffic()
	for w.Now().Sub(began) < 2*time.Minute {
		w.block(time.Duration(i.on) * time.Millisecond)
		w.Run(time.Duration(i.off) * time.Millisecond)
	}
	sent, memberSeconds := w.Traffic(), agents*w.Now().Sub(began).Seconds()
	o := Observations{}
	o.add(i.name+" everywhere", float64(everywhere))
	o.add(i.name+" healthy", float64(healthy))
	o.add(fmt.Sprint(i.name, " count ", i.count), float64(everywhere))
	o.add(fmt.Sprint(i.name, " on ", i.on), float64(everywhere))
	o.add(fmt.Sprint(i.name, " off ", i.off), float64(everywhere))
	o.add(i.name+" packets", float64(sent.Packets-before.Packets)/memberSeconds)
	o.add(i.name+" bytes", float64(sent.Bytes-before.Bytes)/memberSeconds)
	return o
}

func concludeInterval(o Observations, out *Outcome) {
	for _, row := range tableIV {
		row.judge(o, out)
	}
	for _, v := range paperVariants() {
		name := v.name
		runs := len(o[name+" packets"])
		for _, what := range []string{"packets", "bytes"} {
			was, is := mean(o["SWIM "+what]), mean(o[name+" "+what])
			metric := fmt.Sprintf("%s, %s per member and second", name, what)
			out.shown(metric, is, runs)
			if name != "Lifeguard" {
				continue
			}
			if metric = fmt.Sprintf("Lifeguard, %s, %% of SWIM", what); what == "packets" {
				out.within(metric, 110.59, 105, 115, percent(is, was), runs)
			} else {
				out.beside(metric, 97.97, percent(is, was), runs) // Updates are far smaller here than in the paper.
			}
		}
		if name == "selkie" {
			most := mean(o["Lifeguard everywhere"])
			out.atMost("selkie, failures of healthy members per run", 0, most, mean(o[name+" everywhere"]), runs)
			out.shown("selkie, of these at healthy ones", mean(o[name+" healthy"]), runs)
		}
	}
	out.Figures = append(out.Figures, falseFailures(o),
		failuresOver(o, "count", "members that block", thresholdCounts, false),
		failuresOver(o, "on", "duration of a block, ms", thresholdTimes, true),
		failuresOver(o, "off", "time between two blocks, ms", intervalTimes, true))
}

// percent returns a as a percentage of b.
func percent(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return 100 * a / b
}

// above counts the values above a bound.
func above(values []float64, bound float64) (count float64) {
	for _, v := range values {
		if v > bound {
			count++
		}
	}
	return count
}

// judge compares the failures of a variant, relative to SWIM, with the table.
func (f falseDownRow) judge(o Observations, out *Outcome) {
	all, healthy := o[f.name+" everywhere"], o[f.name+" healthy"]
	runs := len(all)
	out.beside(f.name+", failures of healthy members per run", f.perRun, mean(all), runs)
	out.beside(f.name+", of these at healthy ones", f.perRunHealth, mean(healthy), runs)
	out.shown(f.name+", runs with any at healthy ones, %", percent(above(healthy, 0), float64(runs)), runs)
	if f.name == "SWIM" {
		return
	}
	part := percent(mean(all), mean(o["SWIM everywhere"]))
	metric := f.name + ", failures, % of SWIM"
	if f.mostAll > 0 {
		out.within(metric, f.all, f.leastAll, f.mostAll, part, runs)
	} else {
		out.beside(metric, f.all, part, runs)
	}
	metric = f.name + ", failures at healthy members, % of SWIM"
	was := sum(o["SWIM healthy"])
	switch {
	case runs >= enoughRuns && f.leastHere > 0:
		out.within(metric, f.healthy, f.leastHere, f.mostHere, percent(sum(healthy), was), runs)
	case runs >= enoughRuns && f.mostHere > 0:
		out.atMost(metric+", upper bound", f.healthy, f.mostHere, percent(poissonUpper(int(sum(healthy))), was), runs)
	default:
		out.beside(metric, f.healthy, percent(sum(healthy), was), runs)
	}
}

// falseFailures shows the false downs of each variant.
func falseFailures(o Observations) Figure {
	fig := Figure{
		Title: "Healthy members declared dead",
		Text: fmt.Sprintf("Of %d members 1 to 32 block again and again for two minutes. The bars count the reports in a run that a healthy member is dead: "+
			"at all members, and at the healthy ones.", agents),
		Y: Axis{Label: "failures per run", Log: true},
	}
	for i, v := range paperVariants() {
		fig.X.Names = append(fig.X.Names, v.name)
		fig.series("at all members", MarkBars).add(float64(i), mean(o[v.name+" everywhere"]))
		fig.series("at healthy members", MarkBars).add(float64(i), mean(o[v.name+" healthy"]))
	}
	return fig
}

// failuresOver shows the false downs by one parameter of the runs.
func failuresOver(o Observations, of, label string, values []int, log bool) Figure {
	fig := Figure{
		Title: "Healthy members declared dead, by " + label,
		Text:  "The same runs, by " + label + ".",
		X:     Axis{Label: label, Log: log},
		Y:     Axis{Label: "failures per run", Log: true},
	}
	for _, v := range paperVariants() {
		line := fig.series(v.name, MarkLine)
		for _, value := range values {
			line.add(float64(value), mean(o[fmt.Sprint(v.name, " ", of, " ", value)]))
		}
	}
	return fig
}
