package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// compare runs the benchmarks on both sides, and returns a row for each metric. After a failure it
// goes on with the next benchmark. The rows have all complete rounds, also if there is an error.
func compare(ctx context.Context, opts options, release, current probe, progress io.Writer) ([]row, error) {
	var rows []row
	var errs []error
	for _, b := range opts.benchmarks {
		results, err := runRounds(ctx, b, opts.rounds, [2]probe{release, current}, progress)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s completed %d of %d rounds: %w", b.name, len(results), opts.rounds, err))
		}
		if len(results) > 0 {
			rows = append(rows, rowsOf(b, results)...)
		}
	}
	return rows, errors.Join(errs...)
}

// runRounds runs a benchmark on both probes in turn, and returns the results of the complete
// rounds. The probe that goes first changes with each round, so that a drift of the machine affects
// both.
func runRounds(ctx context.Context, b benchmark, rounds int, probes [2]probe, progress io.Writer) ([][2]result, error) {
	var results [][2]result
	for round := range rounds {
		var pair [2]result
		for turn := range probes {
			side := (round + turn) % 2
			measured, err := probes[side].run(ctx, b)
			if err != nil {
				return results, fmt.Errorf("%s: %w", probes[side].name, err)
			}
			pair[side] = measured
			fmt.Fprintf(progress, "%s, round %d of %d, %s: %s\n", b.name, round+1, rounds, probes[side].name, describe(b, measured))
		}
		results = append(results, pair)
	}
	return results, nil
}

// describe returns the samples of one run in a line.
func describe(b benchmark, measured result) string {
	var parts []string
	for _, m := range b.metrics {
		if s, ok := measured[m.key]; ok {
			parts = append(parts, m.key+" "+formatSample(s, m.unit))
		}
	}
	return strings.Join(parts, ", ")
}

// rowsOf groups the results of the rounds by metric.
func rowsOf(b benchmark, results [][2]result) []row {
	var rows []row
	for _, m := range b.metrics {
		var samples [2][]sample
		for _, pair := range results {
			for side, measured := range pair {
				if s, ok := measured[m.key]; ok {
					samples[side] = append(samples[side], s)
				}
			}
		}
		rows = append(rows, row{
			benchmark: fmt.Sprintf("%s, %d members", b.name, b.members),
			metric:    m,
			release:   samples[0],
			current:   samples[1],
		})
	}
	return rows
}
