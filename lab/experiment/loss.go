package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// lossExperiment counts false downs under packet loss, with and without each part of
// the protocol.
var lossExperiment = Experiment{
	ID:       "loss",
	Title:    "members wrongly held down while packets get lost",
	Source:   "ours",
	Variants: true,
	trials:   lossTrials,
	conclude: concludeLoss,
}

const (
	lossMembers = 100
	lossLasts   = 10 * time.Minute
)

// lossRates are in percent.
var lossRates = []int{5, 20, 30}

// A lossRun is a run with one variant and one loss rate.
type lossRun struct {
	variant
	rate   int // percent
	repeat int
	lasts  time.Duration
}

func lossTrials(full bool) []Trial {
	var all []Trial
	for _, v := range parts(swim.LAN(lossMembers)) {
		repeats := sized(full || v.name == "default", 2, 10)
		for _, rate := range lossRates {
			for repeat := range repeats {
				all = append(all, v.trial(lossRun{v, rate, repeat, lossLasts}.observe))
			}
		}
	}
	return all
}

// observe runs a cluster with packet loss. No member fails, so every reported failure is wrong.
func (l lossRun) observe() Observations {
	seed := seedOf("loss", l.rate, l.repeat)
	l.config.Notify.Suspect = true
	w := sim.NewReached(seed, onLAN(l.config), lossMembers)
	downs, suspicions := 0, 0
	for _, n := range w.Nodes() {
		n.OnNotify = func(note swim.Notification[sim.ID]) {
			switch {
			case note.Kind == swim.NotifySuspect:
				suspicions++
			case note.Kind == swim.NotifyDown && note.Member.State == swim.Down:
				downs++
			}
		}
	}
	w.Impair("loss", nil, nil, sim.Link{Loss: float64(l.rate) / 100})
	before := w.Traffic()
	w.Run(l.lasts)
	o, name := Observations{}, fmt.Sprintf("%s, %d %% loss", l.name, l.rate)
	o.add(name+", downs", float64(downs))
	o.add(name+", suspicions", float64(suspicions))
	o.add(name+", renewals", float64(counters(w).Renewals))
	o.add(name+", bytes", float64(w.Traffic().Bytes-before.Bytes)/lossMembers/l.lasts.Seconds())
	return o
}

func concludeLoss(o Observations, out *Outcome) {
	fig := Figure{
		Title: "Members wrongly held down under loss",
		Text: fmt.Sprintf("%d members run for %v with packet loss, and none fails. The lines count the reported downs, "+
			"with the default and with parts of the protocol switched off.", lossMembers, lossLasts),
		X: Axis{Label: "packets lost, %"}, Y: Axis{Label: "downs, at all members together", Log: true},
	}
	for _, v := range parts(swim.LAN(lossMembers)) {
		line := fig.series(v.name, MarkLine)
		for _, rate := range lossRates {
			name := fmt.Sprintf("%s, %d %% loss", v.name, rate)
			downs := o[name+", downs"]
			if v.name == "default" {
				out.atMost(name+", downs", 0, 0, mean(downs), len(downs))
			} else {
				out.shown(name+", downs", mean(downs), len(downs))
			}
			out.shown(name+", suspicions", mean(o[name+", suspicions"]), len(downs))
			out.shown(name+", renewals", mean(o[name+", renewals"]), len(downs))
			out.shown(name+", bytes per member and second", mean(o[name+", bytes"]), len(downs))
			line.add(float64(rate), mean(downs))
		}
	}
	out.Figures = append(out.Figures, fig)
}
