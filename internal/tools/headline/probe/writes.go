package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// measureWrites lets every member write 100 bytes every five seconds. It measures the CPU
// milliseconds of a member in a second, and the median milliseconds until the first member has a
// write. The first write of each is not counted.
func measureWrites(cfg config) (result, error) {
	const every = 5 * time.Second
	nodes, err := startConverged(cfg, 5*time.Millisecond)
	if err != nil {
		return nil, err
	}
	time.Sleep(cfg.warmup)
	began, count := time.Now(), len(nodes)*int(1+max(cfg.duration/every, 1))
	delays := make(chan time.Duration, count)
	go func() {
		for e := range nodes[0].Map("ring").Watch(context.Background()) {
			delays <- time.Since(began) - time.Duration(binary.BigEndian.Uint64(e.Value))
		}
	}()
	var cpuBefore time.Duration
	for i := range count {
		if i == len(nodes) {
			cpuBefore = cpuTime()
		}
		value := make([]byte, 100)
		binary.BigEndian.PutUint64(value, uint64(time.Since(began)))
		if err := nodes[i%len(nodes)].Map("ring").Set(strconv.Itoa(i%len(nodes)), value); err != nil {
			return nil, err
		}
		time.Sleep(time.Until(began.Add(every * time.Duration(i+1) / time.Duration(len(nodes)))))
	}
	cpu := (cpuTime() - cpuBefore).Seconds() / (time.Since(began) - every).Seconds() / float64(len(nodes))
	var seen []time.Duration
	for len(seen) < count {
		select {
		case delay := <-delays:
			seen = append(seen, delay)
		case <-time.After(every):
			return nil, fmt.Errorf("only %d of %d writes have arrived", len(seen), count)
		}
	}
	seen = seen[len(nodes):]
	slices.Sort(seen)
	return result{"cpu": {Value: cpu * 1e3}, "delay": {Value: seen[len(seen)/2].Seconds() * 1e3}}, nil
}
