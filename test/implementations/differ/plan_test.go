package differ

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	ours "github.com/selkie-go/selkie/memberlist"
)

// A plan is all that a seed decides. The libraries and the loss of packets are random in each run.
type plan struct {
	members  int
	settings []setting
	link     link
	slow     []slowness
	chatter  bool  // each program always has a broadcast
	relay    bool  // a program passes each new broadcast on, as Serf and dskit do
	selkies  []int // the members that are ours in the mixed cluster
	steps    []step
}

// A link describes the transport of each member.
type link struct {
	latency time.Duration
	write   time.Duration // how long WriteTo takes
	writers int           // calls of WriteTo that proceed at once; 0 for all
}

// A slowness is the time that a method of a delegate takes.
type slowness struct {
	method method
	takes  time.Duration
	all    bool // at all members, or only at member 0
}

// A step is a fault, and the calls that programs make meanwhile.
type step struct {
	fault   fault
	victims int           // the last so many members; never member 0
	lasts   time.Duration // of a fault that ends, or the time until a restart
	loss    float64       // for the fault lossy
	load    load
	timeout time.Duration // of Leave and UpdateNode
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func draw(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := plan{members: pick(r, 2, 3, 3, 3, 4, 4, 5, 6, 8, 12), settings: slices.Clone(pick(r, presets...)), relay: r.IntN(2) == 0}
	for range pick(r, 0, 0, 1, 1, 2, 3) {
		odd := pick(r, oddities...)
		p.settings = append(p.settings, setting{odd.field, pick(r, odd.values...)})
	}
	pace := p.pace()
	p.link.latency = pace.probe / pick[time.Duration](r, 5000, 1000, 50)
	if r.IntN(3) == 0 {
		p.link.write, p.link.writers = pace.probe/pick[time.Duration](r, 1000, 100, 16, 6), pick(r, 0, 0, 1, 3)
	}
	for range pick(r, 0, 0, 1, 2) {
		p.slow = append(p.slow, drawSlowness(r, pace))
	}
	p.chatter = p.members <= 4 && pace.probe <= 25*pace.gossip && r.IntN(8) == 0
	p.selkies = r.Perm(p.members)[:1+r.IntN(p.members-1)]
	p.steps = []step{{fault: forming, load: idle}}
	for range pick(r, 1, 1, 2) {
		p.steps = append(p.steps, step{
			fault: pick(r, faults...), victims: pick(r, 1, 1, 1+r.IntN(p.members-1), p.members-1),
			lasts: pace.probe * pick[time.Duration](r, 0, 1, 3, 8, 20), loss: pick(r, 0.05, 0.2, 0.4),
			load: pick(r, loads...), timeout: pace.probe * pick[time.Duration](r, 1, 4, 20) / 2,
		})
	}
	for i, s := range p.steps {
		if variant, ok := variants[s.fault]; ok && r.IntN(2) == 0 {
			p.steps[i].fault = variant
		}
	}
	return p
}

func drawSlowness(r *rand.Rand, pace pace) slowness {
	s := slowness{method: pick(r, methods...), all: r.IntN(2) == 0}
	switch s.method {
	case notifyEvent: // only ours waits, so it must be well within the margins
		s.takes = min(pace.gossip, pace.probe) / 20
	case notifyAlive: // and joins must not overlap more than those of originals
		s.takes = min(pace.gossip, pace.probe) / 2000
	case localState, mergeRemoteState, notifyMerge:
		s.takes = pace.probe * pick[time.Duration](r, 1, 4, 12) / 2 * 99 / 100 // a tie with TCPTimeout would be left to the scheduler
	default:
		s.takes = pace.probe / pick[time.Duration](r, 100, 10, 3)
	}
	return s
}

// config returns the settings as the members have them.
func (p plan) config() *ours.Config { return configure(ours.DefaultLANConfig(), p.settings) }

func (p plan) pace() pace { return paceOf(p.config()) }

func (p plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d members (mixed: %v are ours), settings %v\n", p.members, p.selkies, p.settings)
	fmt.Fprintf(&b, "latency %v, WriteTo takes %v with %d writers, chatter %t, relay %t", p.link.latency, p.link.write, p.link.writers, p.chatter, p.relay)
	for _, s := range p.slow {
		fmt.Fprintf(&b, "\n%s takes %v, at all members: %t", s.method, s.takes, s.all)
	}
	for i, s := range p.steps[1:] {
		fmt.Fprintf(&b, "\nstep %d: %s, %s; %d victims, lasts %v, loss %v, timeout %v", i+1, s.fault, s.load, s.victims, s.lasts, s.loss, s.timeout)
	}
	return b.String()
}

// simplifications each remove one thing from a plan, and keep the numbers of its steps.
func (p plan) simplifications() []func(*plan) {
	all := []func(*plan){
		func(p *plan) { p.settings = nil },
		func(p *plan) { p.link.write, p.link.writers = 0, 0 },
		func(p *plan) { p.chatter = false },
	}
	for _, s := range p.slow {
		all = append(all, func(p *plan) { p.slow = without(p.slow, s) })
	}
	for _, s := range p.settings {
		all = append(all, func(p *plan) { p.settings = without(p.settings, s) })
	}
	for i := 1; i < len(p.steps); i++ {
		all = append(all,
			func(p *plan) { p.steps = slices.Clone(p.steps); p.steps[i].load = idle },
			func(p *plan) { p.steps = slices.Clone(p.steps); p.steps[i].fault = calm })
	}
	return all
}

func without[T comparable](all []T, one T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return v == one })
}
