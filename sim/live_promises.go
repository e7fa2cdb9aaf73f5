package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Promise is a promise of liveness or accuracy, and how one run tested it.
type Promise struct {
	Invariant string `json:"invariant"`
	// Bound is the time limit of the promise, and Took the time that the run needed. They
	// are zero for promises without a limit.
	Bound time.Duration `json:"bound,omitempty"`
	Took  time.Duration `json:"took,omitempty"`
	// Checked is how often the run tested the promise.
	Checked int `json:"checked,omitempty"`
	// Not is the reason why the promise did not apply to the run. It is empty if it did.
	Not string `json:"not,omitempty"`
}

// promises are the promises that apply to a run.
type promises struct {
	bounds bounds
	// punctual are the bounds of the second phase without regard to late drivers.
	punctual bounds
	// begins is when the faults begin, and ends when the first phase ends. The second
	// phase cuts off the other nodes, which is not a fault of the plan.
	begins, ends swim.Instant
	// accurate is when L2 stops to apply, because the first harmful fault begins. Without
	// such a fault, and while the cluster forms, it is never.
	accurate swim.Instant
	// settled is when L2 applies again to the healed nodes.
	settled swim.Instant
	healed  Set
	// affected are the nodes that faults slow down or isolate. It is nil if there are too
	// many for L12.
	affected []bool
	// undisturbed is the time after begins for which the promises of held streams apply at most.
	undisturbed time.Duration
	delay       time.Duration // the longest of a packet, without faults
	plan        *Plan
	about       map[string]*Promise
}

// never is later than the end of any run.
const never = swim.Instant(1<<63 - 1)

// promiseNames are all promises that depend on the plan.
var promiseNames = []string{"L1", "L2", "L3", "L4", "L5", "L6", "L7", "L8", "L9", "L10", "L12", "L14", "L15", "L16", "L17", "L18", "L19"}

// promise returns the promises that apply to a plan.
func promise(p Plan, profile Profile) promises {
	configs := p.Wire.configs(profile.Config)
	for _, f := range p.Faults {
		if f.Config != nil && f.Config.Validate() == nil {
			configs = append(configs, p.Wire.configs(*f.Config)...)
		}
	}
	all := promises{bounds: boundsOf(p.Wire, p.nodeCount(), 3, configs...), plan: &p, ends: never, settled: never, undisturbed: time.Duration(never), about: map[string]*Promise{}}
	b := &all.bounds
	b.allowFor(p.Late.most())
	for _, name := range promiseNames {
		all.about[name] = &Promise{Invariant: name}
	}
	all.about["L1"].Bound = b.complete(1)
	all.about["L5"].Bound = b.knows()
	all.about["L6"].Bound = b.rejoin()
	all.about["L14"].Bound = b.share()
	all.about["L15"].Bound = b.share() + b.round()

	if p.Wire == WireFoca {
		all.not("members of foca compare no maps", "L14", "L15")
	}
	if b.slow.MaxPacket < 512 {
		all.not("packets are too small for entries", "L14")
	}
	delay, bounded := longestDelay(profile)
	if p.Wire == WireSealed {
		delay *= 2 // a new member is challenged first
	}
	switch {
	case !bounded || delay >= b.slow.RoundTrip/2:
		// Every probe can fail, so no promise that needs answers holds.
		all.not("the network is too slow for the round-trip timeout", "L2", "L3", "L4", "L5", "L6", "L7", "L8", "L12")
	case !b.hasRoom():
		all.not("the member limit may be reached", "L2", "L4", "L12", "L3", "L5", "L6", "L7", "L8")
	case b.slow.Announce.Every == swim.Off:
		// Two members that gossip missed might never hear of each other.
		all.not("members request no feeds", "L3", "L5", "L6", "L7", "L8")
	case b.slow.AnnounceDown.Every == swim.Off:
		all.not("seeds are not contacted", "L5")
	}
	if b.slow.Announce.Every != swim.Off && b.slow.AnnounceDown.Every == swim.Off && p.harmAt() < p.For {
		all.not("lost members are not contacted", "L3", "L6", "L7", "L8")
	}
	if p.Healed == nil {
		all.not("the plan has no second phase", "L3", "L6", "L7", "L8", "L10", "L16")
	}
	if !p.honest() {
		// These promises are about faults of machines and networks. After lies and
		// damaged packets, L10 applies.
		all.not("members send or receive false packets", "L1", "L2", "L4", "L9", "L12")
		if b.slow.MaxMembers < 2*b.nodes+madeUpMembers {
			// Made-up members are remembered for ForgetAfter, and take room.
			all.not("made-up members may fill the member limit", "L3", "L6", "L7", "L8", "L10")
		}
	} else {
		all.not("all members are honest, and no damaged packet is accepted", "L10")
	}
	if p.Wire == WireFoca {
		all.not("foca's verdicts need one accuser, and are final", "L4", "L12", "L3", "L6", "L7", "L8")
	}
	if !b.gossipsEnough() {
		all.not("updates are not gossiped often enough", "L4", "L12")
	}
	if all.affected = p.affected(); all.affected == nil {
		all.not("too many nodes are slow or isolated", "L12")
	}
	for _, f := range p.Faults {
		if f.Link != nil && f.Link.Replay > 0 {
			all.not("packets of crashed members are replayed", "L1")
		}
	}
	if b.slow.ForgetAfter <= 2*b.complete(b.slowdown()) {
		all.not("crashed members are forgotten too early", "L1", "L3", "L7", "L8")
	}
	all.delay = delay
	all.promiseHeld(configs[0].WithDefaults())
	return all
}

// madeUpMembers is the room for members that do not exist.
const madeUpMembers = 1000

// not records why some promises do not apply. The first reason is kept.
func (p *promises) not(why string, invariants ...string) {
	for _, name := range invariants {
		if a := p.about[name]; a.Not == "" {
			a.Not = why
		}
	}
}

// holds reports whether a promise applies.
func (p *promises) holds(invariant string) bool { return p.about[invariant].Not == "" }

// checked counts a test of a promise.
func (p *promises) checked(invariant string) { p.about[invariant].Checked++ }

// list returns the promises in a fixed order.
func (p *promises) list() []Promise {
	var all []Promise
	for _, name := range promiseNames {
		all = append(all, *p.about[name])
	}
	return all
}

// A harm says how a kind of fault affects the promises.
type harm uint8

const (
	harmTruth harm = iota // members have false records; many promises do not apply
	harmNone              // happens in every healthy cluster
	harmLife              // processes start or end, which the others must detect
	harmNodes             // some nodes are slow, or their clocks are wrong
	harmPaths             // packets are lost or late
)

// harms is the harm of each kind. A kind that is missing counts as harmTruth.
var harms = map[FaultKind]harm{
	FaultSave: harmNone, FaultKernel: harmNone, FaultMetadata: harmNone, FaultBroadcast: harmNone, FaultWrite: harmNone, FaultRotate: harmNone,
	FaultCrash: harmLife, FaultRestart: harmLife, FaultRestartKnown: harmLife, FaultRestartStale: harmLife,
	FaultRestartOlder: harmLife, FaultLeave: harmLife, FaultRejoin: harmLife, FaultJoin: harmLife,
	FaultDials: harmNodes, FaultPause: harmNodes, FaultFreeze: harmNodes, FaultBlock: harmNodes, FaultSlow: harmNodes, FaultLag: harmNodes,
	FaultEarly: harmNodes, FaultGrain: harmNodes, FaultClockRate: harmNodes, FaultClockStep: harmNodes, FaultReuse: harmNodes,
	FaultReset: harmNone, FaultLostICMP: harmNone, FaultReject: harmNodes,
	FaultLink: harmPaths, FaultPartition: harmPaths, FaultRing: harmPaths,
}

// nodeCount returns how many nodes ever take part.
func (p *Plan) nodeCount() int {
	most := p.Nodes
	for _, f := range p.Faults {
		if f.Kind == FaultJoin {
			for _, n := range f.Nodes {
				most = max(most, int(n)+1)
			}
		}
	}
	return most
}

// honest reports whether the plan has no lies and no misuse.
func (p *Plan) honest() bool {
	for _, f := range p.Faults {
		if harms[f.Kind] == harmTruth || f.Link != nil && f.Link.Flip > 0 && f.Link.Unchecked && p.Wire != WireSealed {
			return false
		}
	}
	return true
}

// isHarmless reports whether a fault must not cause a suspicion of a running process.
// Short pauses and small latencies are harmless.
func (p *Plan) isHarmless(f *Fault, cfg *swim.Config) bool {
	switch harms[f.Kind] {
	case harmNone, harmLife:
		refuses := func(g Fault) bool { // that is a reason for a suspicion after a broken stream (rule 11.2)
			return g.Kind == FaultKernel && Kernel(g.Amount) == KernelClosed && g.At < f.At+f.For+2*cfg.Period+2*p.Late.most()
		}
		return f.Kind != FaultReset || !slices.ContainsFunc(p.Faults, refuses)
	case harmNodes:
		return f.Kind == FaultPause && f.For > 0 && cfg.StallLimit != swim.Off && f.For < min(cfg.StallLimit, cfg.Period/8)
	case harmPaths:
		if f.Link == nil {
			return false
		}
		harmless := Link{Latency: f.Link.Latency, Duplicate: f.Link.Duplicate, Copies: f.Link.Copies, Spread: f.Link.Spread}
		most, bounded := f.Link.Latency.most()
		return *f.Link == harmless && bounded && most < cfg.RoundTrip/8
	}
	return false
}

// harmAt returns when the first harmful fault begins, or never.
func (p *Plan) harmAt() time.Duration {
	cfg := p.profile().Config.WithDefaults()
	first, harmless := time.Duration(never), 0
	for i := range p.Faults {
		f := &p.Faults[i]
		if !p.isHarmless(f, &cfg) {
			first = min(first, f.At)
		} else if h := harms[f.Kind]; h == harmNodes || h == harmPaths {
			// The effects of several such faults add up, so only the first two are
			// harmless.
			if harmless++; harmless > 2 {
				first = min(first, f.At)
			}
		}
	}
	return first
}

// touched reports whether a fault affects a node or its packets within some time.
func (p *Plan) touched(node uint32, from, to time.Duration) bool {
	for i := range p.Faults {
		f := &p.Faults[i]
		h := harms[f.Kind]
		if h == harmNone || h == harmLife || f.At > to || f.For > 0 && f.At+f.For < from {
			continue
		}
		if h == harmTruth || f.Nodes.Has(node) || h == harmPaths && (f.To.Has(node) || f.Kind == FaultPartition) {
			return true
		}
	}
	return false
}

// affected returns the nodes that faults slow down or isolate. It returns nil if these
// are more than a third of the nodes, or cannot be determined.
func (p *Plan) affected() []bool {
	hurt := make([]bool, p.nodeCount())
	count := 0
	for i := range p.Faults {
		f := &p.Faults[i]
		set := f.Nodes
		switch h := harms[f.Kind]; {
		case h == harmNone || h == harmLife:
			continue
		case h == harmPaths && f.Kind == FaultLink && f.To != nil && (set == nil || len(f.To) < len(set)):
			// Blame the end of the path with fewer nodes.
			set = f.To
		case f.Kind == FaultPartition:
			set = smaller(f.Groups)
		}
		if set == nil {
			return nil
		}
		for _, n := range set {
			if int(n) < len(hurt) && !hurt[n] {
				hurt[n] = true
				count++
			}
		}
	}
	if count == 0 || 3*count > p.Nodes {
		return nil
	}
	return hurt
}

// smaller returns the nodes outside the largest group.
func smaller(groups []Set) Set {
	most, rest := 0, Set{}
	for i, g := range groups {
		if g == nil {
			return nil // all nodes
		}
		if len(g) > len(groups[most]) {
			most = i
		}
	}
	for i, g := range groups {
		if i != most {
			rest = append(rest, g...)
		}
	}
	return rest
}
