package main

import (
	"runtime"
	"time"
)

// measureIdle measures what one member of an idle cluster costs: milliseconds of CPU time for each
// second, and KiB of heap. The members join one after another, so that no backlog is left to work
// off.
func measureIdle(cfg config) (result, error) {
	heapBefore := liveHeap()
	nodes, err := startConverged(cfg, 20*time.Millisecond)
	if err != nil {
		return nil, err
	}
	time.Sleep(cfg.warmup)
	runtime.GC() // Otherwise the garbage of the join may be collected during the measurement.
	began, cpuBefore := time.Now(), cpuTime()
	time.Sleep(cfg.duration)
	elapsed, cpu := time.Since(began), cpuTime()-cpuBefore
	heap := liveHeap() - heapBefore
	members := float64(len(nodes))
	return result{
		"cpu":  {Value: cpu.Seconds() * 1000 / elapsed.Seconds() / members},
		"heap": {Value: heap / 1024 / members},
	}, nil
}

// liveHeap returns the bytes of all reachable objects.
func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // The second collection empties the pools.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
