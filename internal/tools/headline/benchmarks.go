package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A benchmark is a scenario of the probe with its parameters.
type benchmark struct {
	name     string
	scenario string
	metrics  []metric
	isExtra  bool // it runs only if it is named

	members     int
	tinyMembers int
	limit       time.Duration // bounds each wait for the cluster to converge
	warmup      time.Duration
	duration    time.Duration
}

// A metric is a figure that a scenario measures. For all of them, less is better.
type metric struct {
	key   string // its name in the output of the probe
	title string
	unit  string // empty for a count
}

var joinMetrics = []metric{
	{"time", "until all know all names", "s"},
	{"cpu", "CPU time", "s"},
	{"suspicions", "refuted suspicions", ""},
	{"deaths", "members declared down", ""},
}

// benchmarks run in this order. The slowest is last, so that the total time limit cuts it short
// first.
var benchmarks = []benchmark{
	{
		name: "request", scenario: "request", members: 2, tinyMembers: 2,
		limit: 30 * time.Second, warmup: 200 * time.Millisecond, duration: time.Second,
		metrics: []metric{{"time", "round trip", "µs"}},
	},
	{
		name: "kill", scenario: "kill", members: 6, tinyMembers: 3,
		limit: 30 * time.Second, warmup: 3 * time.Second,
		metrics: []metric{{"gone", "until all see it gone", "ms"}, {"down", "until all hold it down", "ms"}},
	},
	{
		name: "idle", scenario: "idle", members: 200, tinyMembers: 10,
		limit: 30 * time.Second, warmup: 10 * time.Second, duration: 5 * time.Second,
		metrics: []metric{{"cpu", "CPU time per member", "ms/s"}, {"heap", "heap per member", "KiB"}},
	},
	{name: "join", scenario: "join", members: 200, tinyMembers: 10, limit: 30 * time.Second, metrics: joinMetrics},
	// This many members overload two cores. Some regressions show only then.
	{
		name: "overload", scenario: "join", members: 400, tinyMembers: 30, limit: time.Minute, duration: 20 * time.Second,
		metrics: append(slices.Clone(joinMetrics),
			metric{"total", "CPU time until then, or for 20 s", "s"}, metric{"close", "CPU time to close all", "s"}),
	},
	{name: "thousand", scenario: "join", members: 1000, tinyMembers: 40, limit: time.Minute, metrics: joinMetrics, isExtra: true},
	writesOf(30),
	writesOf(200),
}

// writesOf returns the benchmark in which all members write heartbeats.
func writesOf(members int) benchmark {
	return benchmark{
		name: fmt.Sprint("writes", members), scenario: "writes", members: members, tinyMembers: 10, isExtra: true,
		limit: 30 * time.Second, warmup: 3 * time.Second, duration: 10 * time.Second,
		metrics: []metric{{"cpu", "CPU time per member", "ms/s"}, {"delay", "median delay of a write", "ms"}},
	}
}

// benchmarkNames returns the names of the benchmarks, separated by commas.
func benchmarkNames(withExtras bool) string {
	var names []string
	for _, b := range benchmarks {
		if withExtras || !b.isExtra {
			names = append(names, b.name)
		}
	}
	return strings.Join(names, ",")
}

// selectBenchmarks returns the benchmarks of a list of names. A limit other than zero replaces
// theirs.
func selectBenchmarks(list string, tiny bool, limit time.Duration) ([]benchmark, error) {
	names := strings.Split(list, ",")
	for _, name := range names {
		if !slices.ContainsFunc(benchmarks, func(b benchmark) bool { return b.name == name }) {
			return nil, fmt.Errorf("unknown benchmark %q: choose from %s", name, benchmarkNames(true))
		}
	}
	var selected []benchmark
	for _, b := range benchmarks {
		if !slices.Contains(names, b.name) {
			continue
		}
		b.limit = cmp.Or(limit, b.limit)
		if tiny {
			b.members, b.warmup, b.duration = b.tinyMembers, min(b.warmup, time.Second), b.duration/5
		}
		selected = append(selected, b)
	}
	return selected, nil
}
