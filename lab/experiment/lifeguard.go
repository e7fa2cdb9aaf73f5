package experiment

import (
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// The experiments of the Lifeguard paper run a cluster on one machine. Some members
// block, all at the same moments. The others are healthy.
const (
	agents = 128

	// The paper's factors: alpha for the minimum suspicion timeout, and beta for the
	// maximum as a multiple of the minimum.
	alpha, beta = 5, 6
)

// A variant is a named version of the protocol.
type variant struct {
	name       string
	config     swim.Config
	without    mutate.Parts // parts that no setting can switch off
	trustsDead bool         // see sim.Node.TrustsDead
}

// everything has all parts that memberlist without Lifeguard lacks. Rule 2.4 stays,
// because a down is about one incarnation there too.
const everything = mutate.Accusers | mutate.Notices | mutate.Buddy | mutate.Nacks | mutate.Digests | mutate.EarlyGossip

// plain returns SWIM with some settings, without Lifeguard and without extensions of ours.
func plain(cfg swim.Config) variant {
	cfg.MaxHealth, cfg.Confirmations = swim.Off, swim.Off
	cfg.StallLimit, cfg.DeafLimit, cfg.LongestPause = swim.Off, swim.Off, swim.Off
	cfg.HoldStreams = false
	return variant{name: "plain SWIM", config: cfg, without: everything}
}

// paperSWIM is the SWIM of the Lifeguard paper: memberlist with Lifeguard off. A
// member that was declared down raises its incarnation there, and takes its next
// identity here. The measurements treat both alike.
//
// Three rules cannot be switched off, and make this variant better than the paper's.
// Every header refutes (rule 2.2). A member that is down is notified at once (rule
// 4.11). A member that renewed several times has to wait (rule 2.7).
func paperSWIM(alpha int) variant {
	cfg := swim.LAN(agents)
	cfg.SuspicionFactor = alpha
	v := plain(cfg)
	v.name, v.trustsDead = "SWIM", true
	return v
}

// paperLifeguard is the Lifeguard of the paper, with its two parameters.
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

// parts returns our protocol, and variants that each lack a part of it.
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

// protocol has the parts that are left out at the moment, and the number of running
// trials.
var protocol = struct {
	*sync.Cond // signals that no trial runs
	without    mutate.Parts
	trials     int
}{Cond: sync.NewCond(new(sync.Mutex))}

// trial returns a trial that runs with the protocol of the variant. The switches are
// global, so it waits until trials of other variants have ended.
func (v variant) trial(run Trial) Trial {
	return func() Observations {
		p := &protocol
		p.L.Lock()
		for p.trials > 0 && p.without != v.without {
			p.Wait()
		}
		p.without = v.without
		p.trials++
		mutate.LeaveOut(v.without)
		p.L.Unlock()
		defer func() {
			p.L.Lock()
			if p.trials--; p.trials == 0 {
				mutate.LeaveOut(0)
				p.Broadcast()
			}
			p.L.Unlock()
		}()
		return run()
	}
}

// reading is the time that an anomalous member takes for each input. Between two
// blocks it may not read all waiting packets, and so miss refutations. The paper does
// not give this time. The value is about that of memberlist, and reproduces the
// published failures of Lifeguard. With 0 there are none, and with 50 µs five times as
// many.
const reading = 10 * time.Microsecond

// A blockingCluster is a cluster whose anomalous members block now and then.
type blockingCluster struct {
	*sim.World
	anomalous []bool
}

// newBlockingCluster returns a cluster with a number of random anomalous members.
func newBlockingCluster(seed uint64, v variant, anomalous int) *blockingCluster {
	p := sim.Local // all agents were in one machine
	p.Config = v.config
	w := &blockingCluster{World: sim.NewReached(seed, p, agents), anomalous: make([]bool, agents)}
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
func (w *blockingCluster) block(d time.Duration) {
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
