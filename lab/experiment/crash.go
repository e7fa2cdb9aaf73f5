package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// crashExperiment measures the detection time of a crash in a quiet cluster, with and
// without each part of the protocol.
var crashExperiment = Experiment{
	ID:       "crash",
	Title:    "when a crash among 128 members is noticed",
	Source:   "ours",
	Variants: true,
	trials:   crashTrials,
	conclude: concludeCrash,
}

// crashLasts limits the wait for the detection of a crash, and for the return of the
// member.
const crashLasts = time.Minute

// A crashRun is a run in which members crash one after the other.
type crashRun struct {
	variant
	repeat, crashes int
}

func crashTrials(full bool) []Trial {
	var all []Trial
	for _, v := range parts(holding(swim.LAN(agents))) {
		for repeat := range sized(full, 20, 100) {
			all = append(all, v.trial(crashRun{v, repeat, 10}.observe))
		}
	}
	return all
}

// observe crashes a member, waits until all others report it down, and restarts it. It
// repeats this when all know the member again.
func (c crashRun) observe() Observations {
	seed := seedOf("crash", c.repeat)
	w := sim.NewReached(seed, onLAN(c.config), agents)
	o, d := Observations{}, newRNG(seed, "victims")
	var reported []bool
	var count, victim int
	var began swim.Instant
	onDown(w, func(n, about uint32) {
		if int(about) != victim || reported[n] {
			return
		}
		reported[n] = true
		after := w.Now().Sub(began).Seconds()
		if count++; count == 1 {
			o.add(c.name+" first", after)
		}
		if count == agents-1 {
			o.add(c.name+" everywhere", after)
		}
	})
	for range c.crashes {
		w.Run(d.duration(0, time.Second)) // a random moment within the period
		reported, count, victim, began = make([]bool, agents), 0, d.IntN(agents), w.Now()
		gone := w.Nodes()[victim]
		known := gone.Records()
		gone.Crash()
		o.add(c.name+" crashes", 1)
		w.RunUntil(crashLasts, func() bool { return count == agents-1 })
		gone.Start(sim.Boot{Known: known})
		w.RunUntil(crashLasts, func() bool { return w.AllSee(agents - 1) })
	}
	return o
}

func concludeCrash(o Observations, out *Outcome) {
	fig := Figure{
		Title: "When a crash is noticed",
		Text: fmt.Sprintf("One of %d members crashes. The curves show the part of the crashes that at least one member has detected, "+
			"with the default and with parts of the protocol switched off.", agents),
		X: Axis{Label: "seconds since the crash"}, Y: Axis{Label: "part of the detected failures"},
	}
	for _, v := range parts(holding(swim.LAN(agents))) {
		first, everywhere, crashes := o[v.name+" first"], o[v.name+" everywhere"], o[v.name+" crashes"]
		if v.name == "default" {
			out.atMost("default, first median s", 0.75, 0.9, quantile(first, 0.5), len(first))
			out.atMost("default, everywhere median s", 0.8, 0.9, quantile(everywhere, 0.5), len(everywhere))
			out.within("default, crashes that all noticed, %", 100, 100, 100, percent(float64(len(everywhere)), float64(len(crashes))), len(crashes))
		} else {
			out.shown(v.name+", first median s", quantile(first, 0.5), len(first))
			out.shown(v.name+", everywhere median s", quantile(everywhere, 0.5), len(everywhere))
		}
		out.shown(v.name+", first p99 s", quantile(first, 0.99), len(first))
		out.shown(v.name+", everywhere p99 s", quantile(everywhere, 0.99), len(everywhere))
		fig.Series = append(fig.Series, distribution(v.name, first, 200))
	}
	out.Figures = append(out.Figures, fig)
}
