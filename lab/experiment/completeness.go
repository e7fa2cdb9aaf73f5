package experiment

import (
	"fmt"
	"math"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// completeness is E2: the time until one given member probes another one.
//
// A member probes the others in rounds, each in a new random order. So each member probes a crashed
// one within two rounds. With random targets that would only be probable.
var completeness = Experiment{
	ID:       "E2",
	Title:    "time until one given member probes a crashed one",
	Source:   "SWIM, section 4.3",
	trials:   completenessTrials,
	conclude: concludeCompleteness,
}

var completenessSizes = []int{100, 1000}

// completenessSamples is the number of crashes in a trial. The tolerance of 3 % of the mean is then
// more than four times its error.
const completenessSamples = 8000

func completenessTrials(bool) []Trial {
	var trials []Trial
	for i, n := range completenessSizes {
		trials = append(trials, func() Observations {
			seed := seedOf("E2", i, 0)
			return Observations{
				roundWaits(n): roundRobinWaits(seed, n, completenessSamples),
				drawnWaits(n): randomWaits(seed, n, completenessSamples),
			}
		})
	}
	return trials
}

func roundWaits(n int) string { return fmt.Sprintf("waits, N = %d", n) }
func drawnWaits(n int) string { return fmt.Sprintf("waits at random, N = %d", n) }

// A prober is the only core of its cluster. The trial answers for the other members.
type prober struct {
	core    *sim.Core
	out     *swim.Outbox[sim.ID]
	now     swim.Instant
	rng     rng
	since   []swim.Instant     // by member: when it crashed
	down    []bool             // by member: it crashed, and the prober has not noticed it
	crashed int                // how many are down
	incs    []swim.Incarnation // by member
	waits   []float64          // in periods
}

// roundRobinWaits lets members crash, a few at a time, and returns how many
// periods passed until the prober began to probe each.
func roundRobinWaits(seed uint64, n, samples int) []float64 {
	cfg := sim.Paper.Config
	cfg.SuspicionFactor = 1000 // a crashed member remains a target
	cfg.Notify.ProbeFailed = true
	core, err := swim.New(sim.ID{Node: 0, Life: 1}, cfg, sim.WirePlain.Codec(), newRNG(seed, "core").Rand)
	if err != nil {
		panic(err)
	}
	p := &prober{core: core, rng: newRNG(seed, "crashes"), since: make([]swim.Instant, n), down: make([]bool, n), incs: make([]swim.Incarnation, n)}
	p.out = swim.NewOutbox[sim.ID](func() swim.Instant { return p.now })
	others := func(yield func(swim.Update[sim.ID]) bool) {
		for i := 1; i < n && yield(swim.Update[sim.ID]{Member: swim.Member[sim.ID]{ID: sim.ID{Node: uint32(i), Life: 1}}}); i++ {
		}
	}
	if err := core.Apply(others, false, p.out); err != nil {
		panic(err)
	}
	for round := 0; len(p.waits) < samples; round++ {
		if round > 2*n { // the position of the prober in its list is random by now
			p.crash()
		}
		p.live(cfg.Period)
	}
	return p.waits[:samples]
}

// crash makes a member crash within the next period, unless 2 % of them are down.
func (p *prober) crash() {
	at := 1 + p.rng.IntN(len(p.down)-1)
	if p.crashed >= len(p.down)/50 || p.down[at] {
		return
	}
	p.crashed++
	p.since[at], p.down[at] = p.now.Add(p.rng.duration(0, p.core.Config().Period)), true
}

// live runs the prober for some time.
func (p *prober) live(d time.Duration) {
	end := p.now.Add(d)
	for wake := p.out.Wake(); p.now.Add(wake) <= end; wake = p.out.Wake() {
		p.now = p.now.Add(wake)
		for event := range p.out.Due() {
			_ = p.core.HandleTimer(event, p.out) // the core counts what it ignores
			p.answer()
		}
	}
	p.now = end
}

// answer acks the pings of the prober, except those to members that are down.
func (p *prober) answer() {
	var ping, ack swim.Packet[sim.ID]
	for _, n := range p.out.Notifications {
		if at := n.Member.ID.Node; n.Kind == swim.NotifyProbeFailed {
			// It is back, and refutes with its next ack.
			p.incs[at] = n.Member.Incarnation + 1
			p.down[at] = false
			p.crashed--
		}
	}
	var acks [][]byte
	for _, sent := range p.out.Packets {
		at := sent.To.Node
		if err := sim.WirePlain.Codec().Parse(sent.Data, &ping); err != nil {
			panic(err)
		}
		if ping.Header.Message != swim.MessagePing {
			continue // there are no other members to ask
		}
		if p.down[at] && p.now >= p.since[at] {
			p.waits = append(p.waits, float64(p.now.Sub(p.since[at]))/float64(p.core.Config().Period))
			continue
		}
		ack.Reset()
		ack.Header = swim.Header[sim.ID]{Src: sent.To, Dst: p.core.Self().ID, SrcIncarnation: p.incs[at], Message: swim.MessageAck, Number: ping.Header.Number}
		data, err := sim.WirePlain.Codec().Append(nil, p.core.Config().MaxPacket, &ack)
		if err != nil {
			panic(err)
		}
		acks = append(acks, data)
	}
	p.out.Reset()
	for _, data := range acks {
		_ = p.core.HandleData(data, p.out) // the core counts what it ignores
	}
}

// randomWaits returns the waits of a prober with random targets.
func randomWaits(seed uint64, n, samples int) []float64 {
	d := newRNG(seed, "at random")
	waits := make([]float64, samples)
	for i := range waits {
		waits[i] = float64(d.IntN(1000)) / 1000
		for d.IntN(n-1) != 0 {
			waits[i]++
		}
	}
	return waits
}

func concludeCompleteness(o Observations, out *Outcome) {
	for _, n := range completenessSizes {
		rounds, drawn := o[roundWaits(n)], o[drawnWaits(n)]
		bound := float64(2*n - 1)
		metric := fmt.Sprintf("periods until one prober probes the crashed member, N = %d", n)
		out.atMost(metric+", longest", bound, bound, quantile(rounds, 1), len(rounds))
		// The gaps between two probes have a triangular distribution. A random moment is in a gap of 7/6
		// of the average on average.
		out.near(metric+", mean", 7*float64(n-1)/12, 3, mean(rounds), len(rounds))
		expected := math.Pow(1-1/float64(n-1), bound)
		out.near(fmt.Sprintf("part of the waits beyond 2N-1 if targets were drawn at random, N = %d", n), expected, 10, above(drawn, bound)/float64(len(drawn)), len(drawn))
		out.Figures = append(out.Figures, completenessFigure(n, rounds, drawn))
	}
}

func completenessFigure(n int, rounds, drawn []float64) Figure {
	bound := float64(2*n - 1)
	within := drawn[:0:0]
	for _, wait := range drawn {
		within = append(within, min(wait, 2*bound))
	}
	return Figure{
		Title: fmt.Sprintf("Until one given member probes a crashed one, N = %d", n),
		Text: "For each time, the part of all crashes that one given member had noticed by itself. " +
			"Members probe in rounds, so they notice each crash within two rounds (the dashed line). " +
			"If they drew each target at random, one in seven crashes would still be unnoticed then; " +
			"that curve ends at twice the bound, where longer waits are cut off.",
		X: Axis{Label: "periods since the crash"},
		Y: Axis{Label: "part of the crashes"},
		Series: []Series{
			distribution("round robin", rounds, 80),
			distribution("targets drawn at random", within, 80),
			{Name: "2N - 1", Mark: MarkTheory, X: []float64{bound, bound}, Y: []float64{0, 1}},
		},
	}
}
