package experiment

import (
	"time"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// accuracyExperiment shows which rules against false deaths are needed beside witnesses.
var accuracyExperiment = Experiment{
	ID:       "accuracy",
	Title:    "false deaths under bad conditions, with and without the rules against them",
	Source:   "ours",
	Variants: true,
	trials:   accuracyTrials,
	conclude: concludeAccuracy,
}

const (
	accuracyMembers = 64
	accuracyLasts   = 3 * time.Minute
)

// A condition is a network fault in a cluster whose members all keep running.
type condition struct {
	name      string
	tolerated bool // the default has no false death
	young     bool // most members have never exchanged a packet
	wire      sim.Wire
	begin     func(*sim.World, rng)
}

var conditions = []condition{
	{name: "30 % loss, encrypted", tolerated: true, wire: sim.WireSealed, begin: losing(0.3)},
	{name: "30 % loss, right after the start", tolerated: true, young: true, begin: losing(0.3)},
	{name: "20 % loss, clocks drift by 5 %", tolerated: true, begin: func(w *sim.World, rnd rng) {
		losing(0.2)(w, rnd)
		for _, n := range w.Nodes() {
			n.SetClockRate(rnd.IntN(100_000) - 50_000)
		}
	}},
	{name: "60 % loss", begin: losing(0.6)},
	{name: "4 members lose 80 % of what they receive", begin: func(w *sim.World, rnd rng) {
		w.Impair("deaf", nil, some(rnd, accuracyMembers, 4), sim.Link{Loss: 0.8})
	}},
	{name: "a third of the paths is cut", begin: func(w *sim.World, rnd rng) {
		for _, n := range w.Nodes() {
			w.Impair("cut", sim.Set{n.Number()}, some(rnd, accuracyMembers, accuracyMembers/3), sim.Link{Cut: true})
		}
	}},
}

func losing(part float64) func(*sim.World, rng) {
	return func(w *sim.World, _ rng) { w.Impair("loss", nil, nil, sim.Link{Loss: part}) }
}

func accuracyVariants() []variant {
	cfg := swim.LAN(accuracyMembers)
	unconfirmed := cfg
	unconfirmed.Confirmations = swim.Off
	return []variant{
		{name: "default", config: cfg},
		{name: "without more refutations", config: cfg, without: mutate.MoreRefutations},
		{name: "without confirmations", config: unconfirmed},
	}
}

func accuracyTrials(full bool) (all []Trial) {
	for _, v := range accuracyVariants() {
		for _, c := range conditions {
			for repeat := range sized(full, 4, 20) {
				all = append(all, v.trial(func() Observations { return c.observe(v, seedOf("accuracy", repeat)) }))
			}
		}
	}
	return all
}

func (c condition) observe(v variant, seed uint64) Observations {
	w, downs := c.cluster(v, seed), 0.0
	onDown(w, func(_, _ uint32) { downs++ })
	c.begin(w, newRNG(seed, "condition"))
	before := w.Traffic().Bytes
	w.Run(accuracyLasts)
	name := c.name + ", " + v.name
	return Observations{name: {downs}, name + " bytes": {float64(w.Traffic().Bytes-before) / accuracyMembers / accuracyLasts.Seconds()}}
}

func (c condition) cluster(v variant, seed uint64) *sim.World {
	profile := onLAN(v.config)
	profile.Wire = c.wire
	if !c.young {
		return sim.NewReached(seed, profile, accuracyMembers)
	}
	w := sim.New(seed, profile)
	w.Watch = false
	w.Grow(accuracyMembers)
	return w
}

func concludeAccuracy(o Observations, out *Outcome) {
	for _, c := range conditions {
		for i, v := range accuracyVariants() {
			name := c.name + ", " + v.name
			if downs := o[name]; i == 0 && c.tolerated {
				out.atMost(name+", downs", 0, 0, sum(downs), len(downs))
			} else {
				out.shown(name+", downs", sum(downs), len(downs))
			}
			out.shown(name+", bytes/s", mean(o[name+" bytes"]), len(o[name]))
		}
	}
}
