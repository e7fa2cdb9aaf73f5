package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// messageLoad is E3: the packets of probes.
//
// Each member sends a ping per period and gets an ack. If either is lost, it asks k relays. Each of
// these pings the target, gets an ack, and passes it on. So the number of packets does not depend on
// the number of members.
var messageLoad = Experiment{
	ID:       "E3",
	Title:    "packets sent for probing",
	Source:   "SWIM, figure 2",
	trials:   loadTrials,
	conclude: concludeLoad,
}

var loadSizes = []int{8, 32, 100, 316, 1000}

// loads are the measured loss rates and numbers of relays.
var loads = []struct {
	loss    float64
	helpers int
}{{0, 3}, {0.05, 1}, {0.05, 3}}

func loadName(n int, loss float64, helpers int) string {
	return fmt.Sprintf("packets, N = %d, loss %g %%, k = %d", n, 100*loss, helpers)
}

func loadTrials(bool) []Trial {
	var trials longestFirst
	for i, n := range loadSizes {
		trials.add(n, func() Observations { return observeLoad(seedOf("E3", i, 0), n, max(20, 40_000/n)) })
	}
	return trials.list()
}

// observeLoad counts the packets of all members in each period. After forty thousand periods of
// members, the error of the mean is below 1 %.
func observeLoad(seed uint64, n, periods int) Observations {
	o := Observations{}
	p := terse(undecided(sim.Paper))
	w := sim.NewKnown(seed, p, n)
	w.ReachOnFirstSend()
	w.Run(p.Config.Period) // by then all have begun to probe
	for _, load := range loads {
		lossy := w.Impair(loadName(n, load.loss, load.helpers), nil, nil, sim.Link{Loss: load.loss})
		setRelays(w, load.helpers)
		w.Run(3 * p.Config.Period) // earlier packets have arrived
		for range periods {
			before := counters(w)
			w.Run(p.Config.Period)
			o.add(loadName(n, load.loss, load.helpers), float64(probePackets(counters(w))-probePackets(before))/float64(n))
		}
		lossy.End()
	}
	return o
}

// undecided returns the profile with suspicions that do not end within the run, so that no member is
// declared down.
func undecided(p sim.Profile) sim.Profile {
	p.Config.SuspicionFactor = 1000
	return p
}

// terse returns the profile with room for one update in a packet, to save time when updates do not
// matter.
func terse(p sim.Profile) sim.Profile {
	p.Config.MaxPacket = sim.WirePlain.Codec().MaxHeader() + sim.WirePlain.Codec().MaxUpdate()
	return p
}

// setRelays sets the number of indirect probes at all members.
func setRelays(w *sim.World, helpers int) {
	for _, n := range w.Nodes() {
		cfg := n.Core().Config()
		cfg.IndirectProbes = helpers
		n.Do(func(c *sim.Core, rt swim.Runtime[sim.ID]) error { return c.Configure(cfg, rt) })
	}
}

// probePackets counts the packets of probes.
func probePackets(s swim.Stats) uint64 {
	return s.Sent[swim.MessagePing] + s.Sent[swim.MessageAck] + s.Sent[swim.MessagePingReq] +
		s.Sent[swim.MessageIndirectPing] + s.Sent[swim.MessageIndirectAck] + s.Sent[swim.MessageForwardedAck]
}

// theoryLoad is the number of packets that a member should send in a period.
func theoryLoad(loss float64, helpers int) float64 {
	q := 1 - loss // a packet arrives
	return 1 + q + (1-q*q)*float64(helpers)*(1+q+q*q+q*q*q)
}

func concludeLoad(o Observations, out *Outcome) {
	f := Figure{
		Title: "Packets for probing",
		Text: "How many packets a member sends in a period to probe and to answer probes, over the number of members. " +
			"The lines are flat: a member of a large cluster sends as much as one of a small cluster. " +
			"Without loss it is a ping and an ack. With loss it also asks k others to probe, which the dashed lines take into account.",
		X: Axis{Label: "members", Log: true},
		Y: Axis{Label: "packets sent per member and period"},
	}
	for _, load := range loads {
		name := fmt.Sprintf("loss %g %%, k = %d", 100*load.loss, load.helpers)
		expected := theoryLoad(load.loss, load.helpers)
		measured := Series{Name: name, Mark: MarkPoints}
		theory := Series{Name: name + ", theory", Mark: MarkTheory}
		for _, n := range loadSizes {
			packets := o[loadName(n, load.loss, load.helpers)]
			if len(packets) == 0 {
				continue
			}
			average := mean(packets)
			out.near(fmt.Sprintf("packets sent per member and period, N = %d, %s", n, name), expected, 2, average, n*len(packets))
			measured.add(float64(n), average)
			theory.add(float64(n), expected)
		}
		f.Series = append(f.Series, measured, theory)
	}
	out.Figures = append(out.Figures, f)
}

// periods returns the duration of count periods.
func periods(p sim.Profile, count int) time.Duration { return time.Duration(count) * p.Config.Period }
