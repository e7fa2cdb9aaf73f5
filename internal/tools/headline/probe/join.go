package main

import (
	"time"

	"github.com/selkie-go/selkie"
)

// measureJoin lets all members join the first one at once. It measures the seconds and CPU seconds
// until all know all names, and counts the suspicions that members have refuted by then, and the
// members that were declared down.
//
// If the configuration has a duration, the cluster runs until that time after its start, so that
// work which is only put off counts too. Then the members are closed one after another.
func measureJoin(cfg config) (result, error) {
	began, cpuBefore := time.Now(), cpuTime()
	nodes, firstIDs, converged, err := startCluster(cfg, 0)
	if err != nil {
		return nil, err
	}
	elapsed, cpu := time.Since(began), cpuTime()-cpuBefore
	if !converged {
		elapsed = cfg.limit
	}
	var refuted, deaths uint64
	for i, node := range nodes {
		refuted += node.Self().Incarnation // Each refutation raises it by one.
		if node.Self().ID != firstIDs[i] { // It has rejoined under a new identity.
			deaths++
		}
	}
	measured := result{
		"time":       {Value: elapsed.Seconds(), LowerBound: !converged},
		"cpu":        {Value: cpu.Seconds(), LowerBound: !converged},
		"suspicions": {Value: float64(refuted), LowerBound: !converged},
		"deaths":     {Value: float64(deaths), LowerBound: !converged},
	}
	if cfg.duration > 0 {
		time.Sleep(time.Until(began.Add(cfg.duration)))
		measured["total"] = sample{Value: (cpuTime() - cpuBefore).Seconds(), LowerBound: !converged}
		measured["close"] = measureClose(nodes, time.Now().Add(cfg.duration))
	}
	return measured, nil
}

// measureClose returns the CPU seconds that it takes to close nodes one after another, or as many
// as close by a deadline.
func measureClose(nodes []*selkie.Node, deadline time.Time) sample {
	cpuBefore := cpuTime()
	for len(nodes) > 0 && time.Now().Before(deadline) {
		nodes[0].Close()
		nodes = nodes[1:]
	}
	return sample{Value: (cpuTime() - cpuBefore).Seconds(), LowerBound: len(nodes) > 0}
}
