package experiment

import (
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/mutate"
	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// The experiments of the Lifeguard paper are about agents members of a cluster
// in one machine. Some of them block, all at the same moments; the others are
// healthy.
const (
	agents = 128

	// The paper chose how long a suspect may refute for its SWIM, and for how
	// long at most, as a multiple of it, for Lifeguard.
	alpha, beta = 5, 6
)

// A variant is a protocol under the name that findings give it.
type variant struct {
	name       string
	config     swim.Config
	without    mutate.Parts // what settings cannot switch off
	trustsDead bool         // its members are, see Node
}

// everything that can be left out is what memberlist without Lifeguard does not have.
// That verdicts are about an incarnation (rule 2.4) is so there too.
const everything = mutate.Accusers | mutate.Notices | mutate.Buddy | mutate.Nacks | mutate.Digests | mutate.EarlyGossip

// plain returns SWIM with some settings, without Lifeguard and without extensions of ours.
func plain(cfg swim.Config) variant {
	cfg.MaxHealth, cfg.Confirmations = swim.Off, swim.Off
	cfg.StallLimit, cfg.DeafLimit, cfg.LongestPause = swim.Off, swim.Off, swim.Off
	return variant{name: "plain SWIM", config: cfg, without: everything}
}

// paperSWIM is what the Lifeguard paper calls SWIM: memberlist with all of
// Lifeguard off. A member that hears of its verdict raises its incarnation
// there, here it takes the next identity; what counts members takes both for the
// same.
//
// Some things cannot be switched off, and make this SWIM better than that one:
// every header refutes (rule 2.2), not only what is gossiped, a member that went down is
// told so at once (rule 4.11), and one that renewed several times has to wait (rule 2.7).
func paperSWIM(alpha int) variant {
	cfg := swim.LAN(agents)
	cfg.SuspicionFactor = alpha
	v := plain(cfg)
	v.name, v.trustsDead = "SWIM", true
	return v
}

// paperLifeguard is what the paper calls Lifeguard, with its two parameters.
func paperLifeguard(alpha, beta int) variant {
	return paperSWIM(alpha).withHealth().withConfirmations(beta).withBuddy().named("Lifeguard")
}

func (v variant) named(name string) variant {
	v.name = name
	return v
}

// The parts of Lifeguard, as the paper switches them: nacks belong to health.

func (v variant) withHealth() variant {
	v.config.MaxHealth = 8
	v.without &^= mutate.Nacks
	return v
}

func (v variant) withConfirmations(beta int) variant {
	v.config.Confirmations, v.config.MaxSuspicion = 3, beta
	return v
}

func (v variant) withBuddy() variant {
	v.without &^= mutate.Buddy
	return v
}

// paperVariants are the protocols that the paper compares, and our own default with the
// times of the paper.
func paperVariants() []variant {
	ours := swim.LAN(agents)
	ours.SuspicionFactor, ours.MaxSuspicion = alpha, beta
	return []variant{
		paperSWIM(alpha),
		paperSWIM(alpha).withHealth().named("LHA-Probe"),
		paperSWIM(alpha).withConfirmations(beta).named("LHA-Suspicion"),
		paperSWIM(alpha).withBuddy().named("Buddy"),
		paperLifeguard(alpha, beta),
		{name: "selkie", config: ours},
	}
}

// parts are our protocol, and the same without some of its parts.
func parts(cfg swim.Config) []variant {
	noHealth, noConfirmations, noLifeguard := cfg, cfg, cfg
	noHealth.MaxHealth, noConfirmations.Confirmations = swim.Off, swim.Off
	noLifeguard.MaxHealth, noLifeguard.Confirmations = swim.Off, swim.Off
	return []variant{
		{name: "default", config: cfg},
		{name: "without second accusers", config: cfg, without: mutate.Accusers},
		{name: "without notices to suspects", config: cfg, without: mutate.Notices},
		{name: "without digests", config: cfg, without: mutate.Digests},
		{name: "without early gossip", config: cfg, without: mutate.EarlyGossip},
		{name: "without health", config: noHealth, without: mutate.Nacks},
		{name: "without confirmations", config: noConfirmations},
		{name: "without buddy", config: cfg, without: mutate.Buddy},
		{name: "without Lifeguard", config: noLifeguard, without: mutate.Nacks | mutate.Buddy},
		plain(cfg),
	}
}

// protocol says which parts of the protocol are left out, and how many trials need that.
var protocol = struct {
	sync.Mutex
	free    sync.Cond
	without mutate.Parts
	trials  int
}{}

func init() { protocol.free.L = &protocol }

// trial returns a trial that runs with the protocol of the variant. All cores of a program
// have the same, so it waits for trials that need another one.
func (v variant) trial(run Trial) Trial {
	return func() Observations {
		p := &protocol
		p.Lock()
		for p.trials > 0 && p.without != v.without {
			p.free.Wait()
		}
		p.without = v.without
		p.trials++
		mutate.LeaveOut(v.without)
		p.Unlock()
		defer func() {
			p.Lock()
			if p.trials--; p.trials == 0 {
				mutate.LeaveOut(0)
				p.free.Broadcast()
			}
			p.Unlock()
		}()
		return run()
	}
}

// reading is how long a member that blocks takes for each packet or timer event
// once it goes on: in a millisecond it may not get through what waits in its socket,
// and declares members dead whose refutation it has not read yet. What it took the
// 128 agents on their 16 cores is not known. This is about what memberlist needs,
// and leaves about as many failures with Lifeguard as were published. With nothing
// there are none; with 50 us they are five times as many.
const reading = 10 * time.Microsecond

// A ward is a cluster in which some members block now and then. Its nodes are
// anomalous or healthy.
type ward struct {
	*sim.World
	anomalous []bool
}

// newWard returns one with so many anomalous members, drawn at random.
func newWard(seed uint64, v variant, anomalous int) *ward {
	p := sim.Local // all agents were in one machine
	p.Config = v.config
	w := &ward{World: sim.NewReached(seed, p, agents), anomalous: make([]bool, agents)}
	w.Backlog = 4096 // memberlist asks for a buffer of 2 MB
	for i := range w.anomalous {
		w.anomalous[i] = i < anomalous
	}
	newRNG(seed, "anomalous").Shuffle(agents, func(i, j int) {
		w.anomalous[i], w.anomalous[j] = w.anomalous[j], w.anomalous[i]
	})
	for i, n := range w.Nodes() {
		n.TrustsDead = v.trustsDead
		if w.anomalous[i] {
			n.Cost = reading
		}
	}
	return w
}

// block lets the anomalous members block for a time.
func (w *ward) block(d time.Duration) {
	for i, n := range w.Nodes() {
		if w.anomalous[i] {
			n.Block()
		}
	}
	w.Run(d)
	for i, n := range w.Nodes() {
		if w.anomalous[i] {
			n.Unblock()
		}
	}
}

// onDown has a function called whenever a node is told of the failure of another.
func (w *ward) onDown(told func(n, about uint32)) {
	for _, n := range w.Nodes() {
		n.OnNotify = func(note swim.Notification[sim.ID]) {
			if m := &note.Member; note.Kind == swim.NotifyDown && m.State == swim.Down && m.ID.Node < agents {
				told(n.Number(), m.ID.Node)
			}
		}
	}
}

// beside adds a finding that is not judged beside what was published.
func (out *Outcome) beside(metric string, published, measured float64, samples int) {
	out.shown(metric, measured, samples)
	out.Findings[len(out.Findings)-1].Expected = published
}

// series returns a series of the values that f has at some points.
func series(name string, mark SeriesMark, points int, f func(i int) (x, y float64)) Series {
	s := Series{Name: name, Mark: mark}
	for i := range points {
		x, y := f(i)
		s.X, s.Y = append(s.X, x), append(s.Y, y)
	}
	return s
}
