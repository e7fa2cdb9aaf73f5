package main

import "time"

// measureJoin lets all members join the first one at once. It measures the seconds and CPU seconds
// until all know all names, and counts the suspicions that members have refuted by then.
func measureJoin(cfg config) (result, error) {
	began, cpuBefore := time.Now(), cpuTime()
	nodes, converged, err := startCluster(cfg, 0)
	if err != nil {
		return nil, err
	}
	elapsed, cpu := time.Since(began), cpuTime()-cpuBefore
	if !converged {
		elapsed = cfg.limit
	}
	var refuted uint64
	for _, node := range nodes {
		refuted += node.Self().Incarnation // Each refutation raises it by one.
	}
	return result{
		"time":       {Value: elapsed.Seconds(), LowerBound: !converged},
		"cpu":        {Value: cpu.Seconds(), LowerBound: !converged},
		"suspicions": {Value: float64(refuted), LowerBound: !converged},
	}, nil
}
