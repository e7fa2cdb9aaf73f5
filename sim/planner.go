package sim

import (
	"fmt"
	"slices"
	"time"
)

// A planner draws the faults of a plan.
type planner struct {
	plan    *Plan
	rng     *rng
	period  time.Duration
	next    uint32 // number of the next new node
	lost    []uint32
	at      time.Duration // start of the next fault
	most    time.Duration // its longest duration
	group   string        // the name of the next fault
	extreme bool          // the next fault is severe
}

// maxFaults limits the faults of a plan, so that it stays readable.
const maxFaults = 160

// ownerActions draws metadata changes and broadcasts, which happen in every healthy
// cluster.
func (s *planner) ownerActions() {
	s.at, s.most = 0, s.plan.For
	for _, do := range []FaultKind{FaultMetadata, FaultBroadcast} {
		if s.rng.below(2) == 0 {
			s.group = string(do)
			s.add(Fault{Kind: do, For: s.plan.For, Every: s.periods(2, 100), InTurn: true, Amount: int64(s.rng.below(120))})
		}
	}
}

// writes draws writes to the shared map, some at the same time.
func (s *planner) writes() {
	s.at, s.most, s.group = 0, s.plan.For, string(FaultWrite)
	s.add(Fault{Kind: FaultWrite, For: s.plan.For, Every: s.periods(1, 30), InTurn: s.rng.below(2) == 0, Nodes: s.some(50), Amount: int64(s.rng.log(1, 10))})
}

// single draws one severe fault.
func (s *planner) single() {
	s.extreme = true
	s.at = s.plan.For / 8
	s.most = s.plan.For / 2
	s.draw(&recipes[s.rng.below(len(recipes))])
}

// subset draws faults from a random subset of the recipes. The others never happen in the
// plan, because frequent faults can hide a bug. Most of the time is quiet. The rest are
// storms with many faults.
func (s *planner) subset() {
	order := make([]int, len(recipes))
	for i := range order {
		order[i] = i
	}
	s.rng.shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	order = order[:s.rng.between(1, len(order))]
	weights, sum := make([]int, len(order)), 0
	for i, r := range order {
		weights[i] = s.rng.between(1, 100)
		if recipes[r].dishonest && s.rng.below(4) > 0 {
			weights[i] = 0 // otherwise few plans have only honest members
		}
		sum += weights[i]
	}
	if sum == 0 {
		return
	}
	pick := func() *recipe {
		at := s.rng.below(sum)
		for i, w := range weights {
			if at -= w; at < 0 {
				return &recipes[order[i]]
			}
		}
		panic("sim: weights do not add up")
	}
	// A short plan has shorter storms, but as many of them.
	length := int(s.plan.For / s.period)
	apart := s.periods(min(4, max(1, length/60)), max(2, min(100, length/12))) // between two faults of a storm
	for s.at = 0; s.at < s.plan.For && len(s.plan.Faults) < maxFaults; {
		storm := s.periods(10, max(11, min(100, length/4)))
		quiet := s.rng.duration(min(2*storm, s.plan.For/8), min(6*storm, s.plan.For/4))
		if s.rng.below(4) == 0 {
			s.most = quiet
			s.draw(pick()) // one fault in a quiet time
		}
		s.at += quiet
		for end := s.at + storm; s.at < min(end, s.plan.For) && len(s.plan.Faults) < maxFaults; {
			s.extreme = s.rng.below(8) == 0
			s.most = storm * time.Duration(s.rng.between(1, 3)) // can outlast the storm
			s.draw(pick())
			s.at += s.rng.duration(0, 2*apart)
		}
	}
}

// draw draws the faults of a recipe.
func (s *planner) draw(r *recipe) {
	at := s.at
	s.group = fmt.Sprintf("%d %s", len(s.plan.Faults)+1, r.name)
	r.draw(s)
	s.at = at
}

// add adds a fault to the plan.
func (s *planner) add(f Fault) {
	f.Name = s.group
	for i := 'b'; slices.ContainsFunc(s.plan.Faults, func(g Fault) bool { return g.Name == f.Name }); i++ {
		f.Name = s.group + " " + string(i)
	}
	f.At += s.at
	if f.At < s.plan.For {
		s.plan.Faults = append(s.plan.Faults, f)
	}
}

// periods draws a duration as a number of periods.
func (s *planner) periods(least, most int) time.Duration {
	return s.rng.logTime(time.Duration(least)*s.period, time.Duration(most)*s.period)
}

// while draws the duration of a fault, from a tenth of a period up to its maximum.
func (s *planner) while() time.Duration {
	if s.extreme {
		return s.most
	}
	return s.rng.logTime(s.period/10, max(s.period, s.most))
}

// one draws a node.
func (s *planner) one() uint32 { return uint32(s.rng.below(int(s.next))) }

// some draws a few nodes, at most a percentage of all.
func (s *planner) some(most int) Set {
	count := 1
	if s.rng.below(2) == 0 || s.extreme {
		count = s.rng.between(1, max(1, int(s.next)*most/100))
	}
	return s.sample(count)
}

// sample draws a number of nodes.
func (s *planner) sample(count int) Set {
	all := s.allNodes()
	s.rng.shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	all = all[:min(count, len(all))]
	slices.Sort(all)
	return all
}

// allNodes returns all nodes so far.
func (s *planner) allNodes() Set { return nodeRange(0, int(s.next)) }

// others returns all nodes outside a set.
func (s *planner) others(but Set) Set {
	return slices.DeleteFunc(s.allNodes(), but.Has)
}

// seeds returns the default seeds, see World.Add.
func (s *planner) seeds() Set { return s.allNodes()[:min(3, s.next)] }

// endForGood draws a node that crashes or leaves for ever. It returns false if too many
// have, or if the node is needed as a seed.
func (s *planner) endForGood() (Set, bool) {
	n := s.one()
	if n == 0 || 2*(len(s.lost)+1) > int(s.next) || slices.Contains(s.lost, n) {
		return nil, false
	}
	s.lost = append(s.lost, n)
	return Nodes(n), true
}

// drawHealed draws the nodes that are healed in the end: mostly all or many. Node 0 is always
// among them, because it is a seed that never ends for ever. A cluster whose
// configuration does not allow healing has none.
func (s *planner) drawHealed(rng *rng) {
	p := s.plan
	if !heals(p.Config, int(s.next)) || rng.below(10) == 0 {
		return
	}
	p.Healed = s.allNodes()
	p.Restart = rng.below(2) == 0
	if rng.below(2) == 0 {
		rng.shuffle(len(p.Healed)-1, func(i, j int) { p.Healed[i+1], p.Healed[j+1] = p.Healed[j+1], p.Healed[i+1] })
		p.Healed = p.Healed[:rng.between(1, len(p.Healed))]
		slices.Sort(p.Healed)
	}
}
