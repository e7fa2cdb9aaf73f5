package experiment

import (
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// Quick returns the experiment at a size that can run for every change: without its largest
// clusters, and without variants that are only shown. Seeds and limits stay the same. It has no
// figures.
func (e *Experiment) Quick() Experiment {
	quick, conclude := *e, e.conclude
	if trials, ok := quickTrials[e.ID]; ok {
		quick.trials = func(bool) []Trial { return trials() }
	}
	if e.ID == intervalExperiment.ID {
		conclude = concludeQuickInterval
	}
	quick.conclude = func(o Observations, out *Outcome) {
		conclude(o, out)
		out.Figures = nil
		// A limit without samples stays, and fails.
		out.Findings = slices.DeleteFunc(out.Findings, func(f Finding) bool { return f.OK && f.Samples == 0 })
	}
	return quick
}

// quickTrials has the experiments that take long at their usual size.
var quickTrials = map[string]func() []Trial{
	thresholdExperiment.ID: quickThreshold,
	intervalExperiment.ID:  quickInterval,
	probeTime.ID:           quickProbeTime,
	lossExperiment.ID:      quickLoss,
	detectionExperiment.ID: quickDetection,
	crashExperiment.ID:     func() []Trial { return ofDefault(crashTrials(false), parts(holding(swim.LAN(agents)))) },
	accuracyExperiment.ID:  func() []Trial { return ofDefault(accuracyTrials(false), accuracyVariants()) },
	// The trials of these are sorted, with the largest clusters first.
	infection.ID:   func() []Trial { return infectionTrials(false)[2:] },
	gossipLayer.ID: func() []Trial { return gossipTrials(false)[3:] },
	bootstrap.ID:   func() []Trial { return bootstrapTrials(false)[2:] },
	bandwidth.ID:   func() []Trial { return bandwidthTrials(false)[1:4] },
	syncCost.ID:    func() []Trial { return syncTrials(false)[1:] },
	healing.ID:     func() []Trial { return healTrials(false)[1:] },
	churn.ID:       func() []Trial { return churnTrials(false)[1:] },
}

// ofDefault returns the trials of the first variant, if all variants have equally many.
func ofDefault(trials []Trial, variants []variant) []Trial {
	return trials[:len(trials)/len(variants)]
}

func quickThreshold() []Trial {
	longest := []int{slices.Max(thresholdTimes)}
	all := thresholdRuns(paperSWIM(alpha), longest, 8)
	all = append(all, thresholdRuns(paperLifeguard(alpha, beta), longest, 8)...)
	for _, cell := range tableVII {
		all = append(all, thresholdRuns(paperLifeguard(cell.alpha, cell.beta).named(cell.name()), longest, 1)...)
	}
	return all
}

func quickProbeTime() (all []Trial) {
	for i, s := range probeTimeSetups(false) {
		if s.nodes <= 100 {
			all = append(all, func() Observations { return s.observe(seedOf("E1", i, 0), s.samples) })
		}
	}
	return all
}

func quickInterval() (all []Trial) {
	for _, v := range paperVariants() {
		if v.name != "SWIM" && v.name != "Lifeguard" && v.name != "selkie" {
			continue
		}
		for _, on := range thresholdTimes[4:] {
			for _, off := range []int{4, 64} {
				all = append(all, v.trial(interval{v, 16, on, off, 0}.observe))
			}
		}
	}
	return all
}

// concludeQuickInterval checks the main result of the paper. Its other values are means over
// hundreds of combinations, and cannot be compared with a few.
func concludeQuickInterval(o Observations, out *Outcome) {
	plain, ours := o["SWIM everywhere"], o["selkie everywhere"]
	out.within("SWIM, runs with failures of healthy members", float64(len(plain)), 1, float64(len(plain)), above(plain, 0), len(plain))
	for _, row := range tableIV {
		if row.name == "Lifeguard" {
			row.judge(o, out)
		}
	}
	out.atMost("selkie, failures of healthy members per run", 0, mean(o["Lifeguard everywhere"]), mean(ours), len(ours))
}

func quickLoss() (all []Trial) {
	v := parts(swim.LAN(lossMembers))[0]
	for _, rate := range lossRates {
		all = append(all, v.trial(lossRun{v, rate, 0, lossLasts}.observe))
	}
	return all
}

// quickDetection keeps one of the large clusters: the one that misses its goal.
func quickDetection() []Trial {
	return detectionTrialsOf(slices.DeleteFunc(failureRuns(), func(v failureRun) bool {
		held, _ := v.held()
		return v.pause == swim.Off || v.nodes > agents && held == 0
	}), false)
}
