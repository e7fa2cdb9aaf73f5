package sim

import (
	"cmp"
	"time"
)

// A Mix sets the limits within which [Draw] draws plans.
type Mix struct {
	MaxNodes int // if zero, 64
	// Least and Most limit how long the faults last, for a cluster with a period of one
	// second. Clusters with another period get as many periods. If both are zero, 5 to 60
	// minutes.
	Least, Most time.Duration
	// Wire is the wire of all plans. If nil, one plan in sixteen has [WireFoca], one in four of
	// the others [WireSealed], and one in four of the rest [WireLong].
	Wire *Wire
	// Large gives one plan in fifty up to 1,000 nodes. Such a plan is shorter.
	Large bool
}

// Draw returns the plan of a seed: a cluster, its configuration and its faults. Of 100
// plans, 15 have no faults, 15 have one severe fault, and 70 have many. With held streams and four
// nodes or more, every fourth seed with faults has a deployment instead. One plan in eight has
// [LateDrivers], and every eighth seed is [Plan.Ported]. The same seed and mix give the same plan.
func Draw(seed uint64, m Mix) Plan {
	m.MaxNodes = cmp.Or(m.MaxNodes, 64)
	if m.Least == 0 && m.Most == 0 {
		m.Least, m.Most = 5*time.Minute, time.Hour
	}
	rng := newRNG(seed, "plan")
	nodes := rng.log(1, m.MaxNodes)
	lasts := rng.duration(m.Least, max(m.Least, m.Most))
	if m.Large && rng.below(50) == 0 {
		nodes = rng.log(65, 1000)
		lasts = max(lasts*64/time.Duration(nodes), time.Minute)
	}
	p := Plan{Seed: seed, Nodes: nodes}
	switch {
	case m.Wire != nil:
		p.Wire = *m.Wire
	case newRNG(seed, "which wire").below(16) == 0:
		p.Wire = WireFoca
	case newRNG(seed, "whether sealed").below(4) == 0:
		p.Wire = WireSealed
	case newRNG(seed, "whether long").below(4) == 0:
		p.Wire = WireLong
	}
	drawConfig(newRNG(seed, "config"), &p)
	drawStreams(newRNG(seed, "streams"), &p.Config)
	p.Ported = seed%8 == 2
	p.Config.HoldStreams = p.Config.HoldStreams && !p.Ported
	period := p.Config.Period
	p.For = lasts / time.Second * period
	p.Form = 60 * period
	s := &planner{plan: &p, rng: newRNG(seed, "faults"), period: period, next: uint32(nodes)}
	switch style := rng.below(100); {
	case style < 15:
		s.ownerActions()
	case seed%4 == 1 && nodes >= 4 && watchesStreams(&p.Config):
		s.ownerActions()
		s.deployment()
	case style < 30:
		s.ownerActions()
		s.single()
	default:
		s.ownerActions()
		s.subset()
	}
	if seed%16 == 2 { // All seeds restart together, and no later joiner can find them by chance.
		p.Faults = append(p.Faults, Fault{Name: "seed", Kind: FaultRestart, At: p.For - 1, Nodes: p.portedSeeds()})
	} else if p.Ported && nodes > 3 { // A member returns with the record of one that has died meanwhile.
		p.Faults = append(p.Faults, Fault{Name: "away", Kind: FaultRestartKnown, For: p.For / 2, Nodes: Nodes(1)},
			Fault{Name: "dies", Kind: FaultCrash, At: period, For: p.For - period, Nodes: Nodes(2)})
	}
	if seed%16 == 10 && nodes > 3 && len(p.Faults) < maxFaults {
		s.rng = newRNG(seed, "fixed identity")
		s.cutOffFixedIdentity()
	}
	s.drawHealed(rng)
	if s.rng = newRNG(seed, "writes"); s.rng.below(2) == 0 {
		s.writes()
	}
	if s.rng = newRNG(seed, "late drivers"); s.rng.below(8) == 0 {
		s.lateDrivers()
	}
	if p.Wire == WireSealed {
		s.rng = newRNG(seed, "rotations")
		s.rotations()
	}
	return p
}

// log draws a number between two positive limits. Each doubling is equally likely.
func (r *rng) log(least, most int) int { return int(r.doublings(int64(least), int64(most))) }

// logTime draws a duration as log does.
func (r *rng) logTime(least, most time.Duration) time.Duration {
	const unit = 10 * time.Microsecond
	return time.Duration(r.doublings(int64(max(1, least/unit)), int64(max(1, most/unit)))) * unit
}

func (r *rng) doublings(least, most int64) int64 {
	from, to := log2(uint64(least)), log2(uint64(most)+1)
	power := from + int64(r.below(int(max(0, to-from))+1))
	const fine = 1 << 16
	part := int64(scale(fine, power%one)) // from fine to 2·fine
	return max(least, min(most, part<<(power/one)/fine))
}
