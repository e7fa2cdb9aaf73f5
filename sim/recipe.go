package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A recipe draws a kind of failure, which can consist of several faults. The random
// numbers of the faults follow from its name, so a new name changes what seeds mean.
type recipe struct {
	name      string
	dishonest bool
	draw      func(s *planner)
}

// link adds a link fault to some paths, in one or both directions.
func (s *planner) link(l Link) {
	f := Fault{Kind: FaultLink, For: s.while(), Link: &l}
	switch s.rng.below(5) {
	case 0: // all paths
	case 1:
		f.Nodes = s.some(50)
	case 2:
		f.To = s.some(50)
	case 3:
		f.Nodes, f.To = s.some(50), s.some(50)
	default: // both directions
		f.Nodes = s.some(50)
		back := f
		back.Nodes, back.To = nil, f.Nodes
		s.add(back)
	}
	if s.rng.below(4) == 0 {
		f.Every = s.period * time.Duration(s.rng.between(1, 8)) / 4 // in step with the probes
	}
	s.add(f)
}

// cut adds a partition between two groups for some time.
func (s *planner) cut(a, b Set, lasts time.Duration) {
	if len(a) > 0 && len(b) > 0 {
		s.add(Fault{Kind: FaultPartition, For: lasts, Groups: []Set{a, b}})
	}
}

// lasting draws a duration of several rounds of probes, for faults that few members
// notice.
func (s *planner) lasting() time.Duration { return s.periods(5, 40) }

// chance draws a probability up to a percentage.
func (s *planner) chance(most int) float64 {
	if s.extreme {
		return float64(most) / 100
	}
	return float64(s.rng.between(1, most*10)) / 1000
}

// split adds a partition.
func (s *planner) split(groups ...Set) {
	groups = slices.DeleteFunc(groups, func(g Set) bool { return len(g) == 0 })
	if len(groups) > 1 {
		s.add(Fault{Kind: FaultPartition, For: s.apart(), Groups: groups})
	}
}

// apart draws the duration of a partition. Some are longer than members are remembered.
func (s *planner) apart() time.Duration {
	forget := s.plan.Config.ForgetAfter
	if s.rng.below(4) == 0 && forget < s.plan.For/2 {
		return forget + s.periods(1, 50)
	}
	if s.rng.below(2) == 0 {
		return s.lasting()
	}
	return max(s.while(), s.period)
}

// nodes adds a fault at some nodes.
func (s *planner) nodes(k FaultKind, most int, amount int64) {
	s.add(Fault{Kind: k, For: s.while(), Nodes: s.some(most), Amount: amount})
}

// recipes are all failures that a plan can have.
var recipes = [...]recipe{
	{"loss", false, func(s *planner) { s.link(Link{Loss: s.chance(30)}) }},
	{"heavy-loss", false, func(s *planner) {
		victims := s.sample(1 + int(s.next)/100)
		s.add(Fault{Kind: FaultLink, For: s.while(), Nodes: victims, Link: &Link{Loss: 0.8}})
		s.add(Fault{Kind: FaultLink, For: s.while(), To: victims, Link: &Link{Loss: 0.8}})
	}},
	{"burst", false, func(s *planner) {
		s.link(Link{Burst: Burst{Begin: s.chance(5), End: s.chance(50), Loss: 0.3 + s.chance(70)}})
	}},
	{"duplicate", false, func(s *planner) {
		s.link(Link{Duplicate: s.chance(30), Copies: s.rng.between(1, 5), Spread: s.rng.logTime(s.period/1000, 10*s.period)})
	}},
	{"replay", false, func(s *planner) {
		s.add(Fault{Kind: FaultLink, For: s.most, Link: &Link{Replay: s.chance(50)}})
	}},
	{"reorder", false, func(s *planner) { s.link(Link{Hold: s.chance(50)}) }},
	{"delay", false, func(s *planner) {
		typical := s.rng.logTime(s.period/1000, s.period/2)
		s.link(Link{Latency: Latency{Shape: Shape(s.rng.below(len(shapeNames))), Typical: typical, Tail: typical * time.Duration(s.rng.between(1, 10))}})
	}},
	{"late", false, func(s *planner) { // answers arrive after the timeout
		late := Link{Latency: Latency{Typical: s.rng.duration(s.period/3, 2*s.period)}}
		if s.rng.below(2) == 0 {
			s.add(Fault{Kind: FaultLink, For: s.lasting(), Link: &late})
			return
		}
		s.add(Fault{Kind: FaultLink, For: s.lasting(), Nodes: s.some(50), Link: &late})
	}},
	{"detour", false, func(s *planner) { // two nodes reach each other only through others, and packets are duplicated
		pair := s.sample(2)
		if s.rng.below(2) == 0 { // few transmissions
			cfg := s.plan.Config
			cfg.Transmissions = swim.Scale{Factor: 1, Least: 1}
			s.add(Fault{Kind: FaultConfigure, For: s.most, Config: &cfg})
		}
		s.cut(pair[:1], pair[1:], s.lasting())
		s.add(Fault{Kind: FaultLink, For: s.most, Link: &Link{Loss: s.chance(20), Duplicate: 0.5, Copies: 1, Spread: s.rng.logTime(s.period/1000, s.period)}})
	}},
	{"drift", false, func(s *planner) { s.link(Link{Drift: s.rng.logTime(s.period/100, s.period)}) }},
	{"capacity", false, func(s *planner) {
		s.link(Link{Queue: Queue{Rate: s.rng.log(2, 200), Length: s.rng.log(2, 64), Head: s.rng.below(2) == 0}})
	}},
	{"clog", false, func(s *planner) {
		s.add(Fault{Kind: FaultLink, For: s.periods(1, 60), Nodes: s.some(50), Link: &Link{Clog: true, Queue: Queue{Length: s.rng.log(16, 4096)}}})
	}},
	{"size", false, func(s *planner) { s.link(Link{MaxSize: [...]int{576, 1200, 1280, 1400}[s.rng.below(4)]}) }},
	{"flip", false, func(s *planner) { s.link(Link{Flip: s.chance(10)}) }},
	{"corrupt", true, func(s *planner) { s.link(Link{Flip: s.chance(5), Unchecked: true}) }},

	{"partition", false, func(s *planner) {
		side := s.sample(s.rng.between(1, max(1, int(s.next)-1)))
		s.split(side, s.others(side))
	}},
	{"halves", false, func(s *planner) {
		var sides [2]Set
		for _, n := range s.allNodes() {
			side := s.rng.below(2)
			sides[side] = append(sides[side], n)
		}
		s.split(sides[:]...)
	}},
	{"isolate", false, func(s *planner) {
		alone := s.sample(1)
		s.split(alone, s.others(alone))
	}},
	{"isolate-seeds", false, func(s *planner) { s.split(s.seeds(), s.others(s.seeds())) }},
	{"isolate-each", false, func(s *planner) { // most nodes are isolated at once
		var groups []Set
		alone := s.sample(int(s.next) * s.rng.between(30, 90) / 100)
		for _, n := range alone[:min(len(alone), 12)] {
			groups = append(groups, Nodes(n))
		}
		s.split(append(groups, s.others(alone))...)
	}},
	{"regions", false, func(s *planner) {
		groups := make([]Set, s.rng.between(2, 5))
		for _, n := range s.allNodes() {
			at := int(n) % 5 % len(groups)
			groups[at] = append(groups[at], n)
		}
		s.split(groups...)
	}},
	{"bridge", false, func(s *planner) {
		bridge := s.sample(s.rng.between(1, 2))
		rest := s.others(bridge)
		s.split(rest[:len(rest)/2], rest[len(rest)/2:])
	}},
	{"ring", false, func(s *planner) {
		s.add(Fault{Kind: FaultRing, For: s.apart(), Amount: int64(s.rng.between(1, 3))})
	}},
	{"one-way", false, func(s *planner) {
		f := Fault{Kind: FaultLink, For: s.apart(), Link: &Link{Cut: true}}
		switch s.rng.below(3) {
		case 0:
			f.Nodes = s.some(30) // can only receive
		case 1:
			f.To = s.some(30) // can only send
		default:
			f.Nodes, f.To = s.some(30), s.some(30)
		}
		s.add(f)
	}},
	{"flap", false, func(s *planner) {
		f := Fault{Kind: FaultLink, For: s.while(), Nodes: s.some(50), Link: &Link{Cut: true}}
		f.Every = s.rng.logTime(s.period/10, 60*s.period)
		if s.rng.below(2) == 0 {
			f.Every = s.period * time.Duration(s.rng.between(1, 8)) / 2 // in step with the probes
		}
		s.add(f)
	}},

	{"suspected", false, func(s *planner) { // a member is suspected while faults hit the others
		victim, lasts := s.sample(1), s.lasting()
		if s.rng.below(2) == 0 {
			s.cut(victim, s.others(victim), lasts)
		} else {
			s.add(Fault{Kind: FaultCrash, For: lasts, Nodes: victim})
		}
		f := Fault{For: lasts, Nodes: s.others(victim), Every: s.periods(1, 6), InTurn: s.rng.below(2) == 0}
		switch s.rng.below(5) {
		case 0:
			f.Kind, f.Each = FaultPause, s.rng.logTime(s.period/4, 4*s.period)
		case 1:
			f.Kind, f.Every, f.Amount = FaultEarly, 0, int64(time.Millisecond)
		case 2:
			f.Kind, f.Each, f.InTurn = FaultRestartKnown, time.Millisecond, true
		case 3:
			f.Kind, f.Every, f.Amount = FaultLag, 0, int64(s.rng.logTime(s.period/8, 4*s.period))
		default:
			f.Kind, f.Each = FaultRejoin, s.period/8
			f.InTurn = true
		}
		s.add(f)
	}},

	{"crash", false, func(s *planner) { s.nodes(FaultCrash, 30, 0) }},
	{"crash-for-good", false, func(s *planner) {
		if n, ok := s.endForGood(); ok {
			s.add(Fault{Kind: FaultCrash, Nodes: n})
		}
	}},
	{"mass-crash", false, func(s *planner) {
		s.add(Fault{Kind: FaultCrash, For: s.while(), Nodes: s.sample(int(s.next) * s.rng.between(30, 100) / 100)})
	}},
	{"crash-loop", false, func(s *planner) {
		every := s.periods(1, 10)
		s.add(Fault{Kind: FaultCrash, For: s.while(), Nodes: s.some(20), Every: every, Each: every / time.Duration(s.rng.between(2, 50))})
	}},
	{"restart", false, func(s *planner) { s.restart(FaultRestart, s.some(30)) }},
	{"restart-all", false, func(s *planner) { s.restart(s.anyRestart(), s.allNodes()) }},
	{"restart-known", false, func(s *planner) { s.restart(FaultRestartKnown, s.some(30)) }},
	{"restart-stale", false, func(s *planner) {
		nodes := s.some(30)
		s.add(Fault{Kind: FaultSave, Nodes: nodes})
		s.at += s.while()
		s.restart(FaultRestartStale, nodes)
	}},
	{"restart-older", false, func(s *planner) { s.restart(FaultRestartOlder, s.some(10)) }},
	{"rolling-restart", false, func(s *planner) {
		f := Fault{Kind: s.anyRestart(), For: s.while(), Every: s.periods(1, 60), InTurn: true}
		f.Each = s.rng.logTime(min(s.period/100, f.Every), f.Every)
		s.add(f)
	}},
	{"twin", false, func(s *planner) { // a duplicate address
		s.add(Fault{Kind: FaultDuplicate, For: s.periods(10, 100), Nodes: s.some(20)})
	}},
	{"age", false, func(s *planner) {
		old := s.some(50)
		s.add(Fault{Kind: FaultAge, Nodes: old})
		s.at += s.periods(1, 10)
		s.cut(old, s.others(old), s.rng.duration(s.period, 4*s.period))
	}},
	{"reuse", false, func(s *planner) { s.nodes(FaultReuse, 20, int64(s.rng.between(1, 2))) }},
	{"reuse-unnamed", false, func(s *planner) { s.nodes(FaultReuse, 40, -1) }},

	{"kernel", false, func(s *planner) {
		s.nodes(FaultKernel, 100, int64(s.rng.between(int(KernelProxy), int(KernelSilent))))
	}},
	{"dials", false, func(s *planner) { s.nodes(FaultDials, 50, int64(s.rng.between(1, 50))) }},
	{"reset", false, func(s *planner) {
		s.add(Fault{Kind: FaultReset, For: s.while(), Nodes: s.some(100), Every: s.rng.logTime(s.period/4, 20*s.period)})
	}},
	{"reject", false, func(s *planner) { s.nodes(FaultReject, 30, int64(s.rng.below(2))) }},
	{"lost-icmp", false, func(s *planner) { s.crashBehind(Fault{Kind: FaultLostICMP}) }},
	{"proxy", false, func(s *planner) { s.crashBehind(Fault{Kind: FaultKernel, Amount: int64(KernelProxy)}) }},
	{"power", false, func(s *planner) { s.crashBehind(Fault{Kind: FaultKernel, Amount: int64(KernelSilent)}) }},
	{"pause", false, func(s *planner) { s.nodes(FaultPause, 30, 0) }},
	{"stutter", false, func(s *planner) {
		s.add(Fault{Kind: FaultPause, For: s.while(), Nodes: s.some(20), Every: s.periods(1, 10), Each: s.rng.logTime(s.period/100, s.period)})
	}},
	{"freeze", false, func(s *planner) { s.nodes(FaultFreeze, 30, 0) }},
	{"block", false, func(s *planner) {
		f := Fault{Kind: FaultBlock, For: s.while(), Nodes: s.some(30)}
		if s.rng.below(2) == 0 { // repeatedly
			f.Every = s.periods(1, 20)
			f.Each = s.rng.logTime(f.Every/20, f.Every)
		}
		s.add(f)
	}},
	{"slow", false, func(s *planner) {
		s.nodes(FaultSlow, 20, int64(s.rng.logTime(s.period/10_000, s.period/5)))
	}},
	{"lag", false, func(s *planner) { s.nodes(FaultLag, 50, int64(s.rng.logTime(s.period/1000, 2*s.period))) }},
	{"early", false, func(s *planner) { s.nodes(FaultEarly, 50, int64(time.Millisecond)) }},
	{"grain", false, func(s *planner) { s.nodes(FaultGrain, 50, int64(s.rng.logTime(s.period/1000, s.period/4))) }},
	{"clock-rate", false, func(s *planner) {
		most := 1000
		if s.extreme {
			most = 100_000
		}
		s.nodes(FaultClockRate, 50, int64(s.rng.between(-most, most)))
	}},
	{"clock-step", false, func(s *planner) {
		by := s.rng.logTime(s.period/100, 600*s.period)
		if s.rng.below(2) == 0 {
			by = -by
		}
		s.add(Fault{Kind: FaultClockStep, Nodes: s.some(20), Amount: int64(by)})
	}},

	{"join", false, func(s *planner) { s.join(s.rng.between(1, 4), nil) }},
	{"join-storm", false, func(s *planner) {
		seed := s.seeds()[:1]
		if s.rng.below(2) == 0 && s.next > 1 {
			seed = Nodes(1)
			// The only seed crashes during the joins, and returns.
			s.add(Fault{Kind: FaultCrash, At: s.period, For: s.periods(10, 100), Nodes: seed})
		}
		s.join(min(int(s.next), s.plan.Nodes)*s.rng.between(1, 2), seed)
	}},
	{"leave", false, func(s *planner) { s.leave(0) }},
	{"leave-crash", false, func(s *planner) { s.leave(s.rng.logTime(time.Millisecond, 2*s.period)) }},
	{"leave-for-good", false, func(s *planner) {
		if n, ok := s.endForGood(); ok {
			s.add(Fault{Kind: FaultLeave, Nodes: n})
		}
	}},
	{"leave-lost", false, func(s *planner) {
		n := s.sample(1)
		s.add(Fault{Kind: FaultLink, For: s.periods(1, 20), Nodes: n, Link: &Link{Cut: true}})
		s.add(Fault{Kind: FaultLeave, For: s.periods(1, 100), Nodes: n, Amount: int64(s.periods(1, 5))})
	}},
	{"leave-suspected", false, func(s *planner) {
		n := s.sample(1)
		s.add(Fault{Kind: FaultLink, For: s.period * 4, To: n, Link: &Link{Cut: true}})
		s.add(Fault{Kind: FaultLeave, At: s.rng.duration(s.period, 6*s.period), For: s.periods(10, 100), Nodes: n})
	}},
	{"leave-twice", false, func(s *planner) {
		n := s.sample(1)
		f := Fault{Kind: FaultLeave, For: s.periods(20, 100), Nodes: n}
		s.add(f)
		f.At = s.rng.logTime(time.Millisecond, 10*s.period)
		s.add(f)
	}},
	{"rejoin", false, func(s *planner) {
		s.add(Fault{Kind: FaultRejoin, For: s.rng.logTime(time.Millisecond, 20*s.period), Nodes: s.some(20)})
	}},
	{"configure", false, func(s *planner) {
		cfg := s.otherConfig()
		s.add(Fault{Kind: FaultConfigure, For: s.while(), Nodes: s.some(100), Config: &cfg})
	}},
	{"configure-rolling", false, func(s *planner) {
		cfg := s.otherConfig()
		every := s.periods(1, 10)
		s.add(Fault{Kind: FaultConfigure, For: s.while(), Every: every, Each: every * time.Duration(s.next), InTurn: true, Config: &cfg})
	}},
	{"misconfigure", false, func(s *planner) {
		cfg := invalid(s.rng, s.plan.Config)
		s.add(Fault{Kind: FaultConfigure, For: s.while(), Nodes: s.some(100), Config: &cfg})
	}},
	{"misuse", false, func(s *planner) {
		s.add(Fault{Kind: FaultMisuse, For: s.while(), Nodes: s.some(20), Every: s.rng.logTime(s.period/50, 10*s.period)})
	}},
	{"broadcast-storm", false, func(s *planner) {
		s.add(Fault{Kind: FaultBroadcast, For: s.while(), Every: s.rng.logTime(s.period/20, s.period), InTurn: true, Amount: int64(s.rng.log(16, 1400))})
	}},

	{"noise", false, func(s *planner) {
		s.add(Fault{Kind: FaultNoise, For: s.while(), Nodes: s.some(50), Every: s.rng.logTime(s.period/20, 10*s.period), Amount: int64(s.rng.log(1, 16))})
	}},
	{"garbage", true, func(s *planner) {
		s.add(Fault{Kind: FaultGarbage, For: s.while(), Nodes: s.some(50), Every: s.rng.logTime(s.period/20, 10*s.period), Amount: int64(s.rng.log(1, 16))})
	}},
	{"lies", true, func(s *planner) {
		// No promise allows for more than one lying member.
		s.add(Fault{Kind: FaultLies, For: s.while(), Nodes: s.lyingNode(), Every: s.rng.logTime(s.period/10, 10*s.period), Amount: int64(s.rng.log(1, 8))})
	}},
}

// crashBehind adds a crash, during which a fault changes how the machines answer.
func (s *planner) crashBehind(f Fault) {
	f.For, f.Nodes = s.while(), s.some(30)
	s.add(f)
	s.add(Fault{Kind: FaultCrash, For: f.For, Nodes: f.Nodes})
}

// restart adds a restart, at once or after some time.
func (s *planner) restart(k FaultKind, nodes Set) {
	f := Fault{Kind: k, Nodes: nodes}
	if s.rng.below(3) > 0 {
		f.For = s.rng.logTime(time.Millisecond, max(s.period, s.most))
	}
	switch k {
	case FaultRestartOlder:
		f.Amount = int64(s.rng.between(1, 4))
		if s.rng.below(4) == 0 {
			f.Amount = -int64(s.rng.log(1, 1<<30)) // the clock is years ahead
		}
	case FaultRestartKnown, FaultRestartStale:
		if s.rng.below(3) == 0 {
			f.Amount = int64(s.rng.between(1, 99))
		}
	}
	s.add(f)
}

func (s *planner) anyRestart() FaultKind {
	return [...]FaultKind{FaultRestart, FaultRestart, FaultRestartKnown}[s.rng.below(3)]
}

// join adds new nodes, up to three times the initial number.
func (s *planner) join(count int, seeds Set) {
	count = min(count, 4*s.plan.Nodes-int(s.next))
	if count <= 0 {
		return
	}
	var nodes Set
	for range count {
		nodes = append(nodes, s.next)
		s.next++
	}
	s.add(Fault{Kind: FaultJoin, For: s.periods(1, 10), Nodes: nodes, To: seeds})
}

func (s *planner) leave(end time.Duration) {
	s.add(Fault{Kind: FaultLeave, For: max(s.while(), 2*end), Nodes: s.some(20), Amount: int64(end)})
}

// lyingNode returns the lying node of the plan, or draws one.
func (s *planner) lyingNode() Set {
	for _, f := range s.plan.Faults {
		if f.Kind == FaultLies {
			return f.Nodes
		}
	}
	return s.sample(1)
}

// otherConfig draws another configuration for the same network.
func (s *planner) otherConfig() swim.Config {
	var other Plan
	for other.Profile != s.plan.Profile {
		other = Plan{Nodes: int(s.next)}
		drawConfig(s.rng, &other)
	}
	drawStreams(s.rng, &other.Config)
	other.Config.HoldStreams = s.plan.Config.HoldStreams
	return other.Config
}
