package sim

import (
	"fmt"
	"time"
)

// deployment draws what happens to processes on a good network, one thing at a time. The promises
// of held streams need such calm times in between. In the last quarter, firewalls refuse all
// connections.
func (s *planner) deployment() {
	steps := []func() time.Duration{s.quickRestart, s.killHalf, s.killSeed, s.leaveAndEnd, s.resetOnce}
	s.rng.shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	s.at = 0
	s.takeSteps(steps, s.plan.For/4*3)
	s.group = "firewalls"
	s.add(Fault{Kind: FaultKernel, For: s.plan.For, Amount: int64(KernelClosed)})
	s.takeSteps([]func() time.Duration{s.killHalf, s.quickRestart}, s.plan.For)
}

// takeSteps takes some steps in turn, until a time. Each returns how long its faults last.
func (s *planner) takeSteps(steps []func() time.Duration, until time.Duration) {
	most := len(s.plan.Faults) + maxFaults/2 - 4
	for i := 0; s.at < until && len(s.plan.Faults) < most; i++ {
		s.group = fmt.Sprintf("%d deployment", len(s.plan.Faults)+1)
		lasts := steps[i%len(steps)]()
		s.at += lasts + s.calm()
	}
}

func (s *planner) calm() time.Duration { return s.periods(calmPeriods+2, calmPeriods+3) }

// step adds a fault, and returns how long it lasts.
func (s *planner) step(f Fault) time.Duration {
	s.add(f)
	return f.At + f.For
}

func (s *planner) quickRestart() time.Duration {
	c := &s.plan.Config
	return s.step(Fault{Kind: FaultCrash, Nodes: s.sample(1), For: s.rng.duration(1, max(c.RestartGrace, c.RoundTrip))})
}

func (s *planner) killHalf() time.Duration {
	return s.step(Fault{Kind: FaultCrash, Nodes: s.sample(min(maxKilled, int(s.next+1)/2)), For: s.periods(1, 4)})
}

func (s *planner) killSeed() time.Duration {
	return s.step(Fault{Kind: FaultCrash, Nodes: Nodes(0), For: s.periods(seedPeriods+4, seedPeriods+6)})
}

func (s *planner) leaveAndEnd() time.Duration {
	return s.step(Fault{Kind: FaultLeave, Nodes: s.sample(1), For: s.periods(2, 4), Amount: int64(s.rng.logTime(s.period/2000, s.period/20))})
}

func (s *planner) resetOnce() time.Duration {
	return s.step(Fault{Kind: FaultReset, Nodes: s.some(100)})
}
