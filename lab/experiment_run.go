package main

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/lab/chart"
	"github.com/selkie-go/selkie/lab/experiment"
)

// An experimentResult is the result of an experiment.
type experimentResult struct {
	experiment.Experiment
	experiment.Outcome
	trials int
	took   time.Duration
	err    error
}

// A tally counts the findings that are compared with an expected value, the wrong ones, and the experiments that failed.
type tally struct{ Judged, Wrong, Failed int }

func tallyOf(results ...*experimentResult) (t tally) {
	for _, r := range results {
		if r.err != nil {
			t.Failed++
		}
		for _, f := range r.Findings {
			if judged(f) {
				t.Judged++
			}
			if !f.OK {
				t.Wrong++
			}
		}
	}
	return t
}

// runExperiments runs experiments one after the other, and calls seen after each.
// After one that fails it continues with the next.
func (a *app) runExperiments(ctx context.Context, chosen []experiment.Experiment, full bool, seen func(*experimentResult) error) ([]*experimentResult, error) {
	var results []*experimentResult
	for _, e := range chosen {
		r := runExperiment(ctx, e, full, runtime.GOMAXPROCS(0), a.progress())
		switch {
		case ctx.Err() != nil:
			return results, ctx.Err()
		case r.err != nil:
			fmt.Fprintf(a.err, "%s: %v\n", e.ID, r.err)
		default:
			fmt.Fprintf(a.err, "%s: %s trials in %v\n", e.ID, chart.Count(r.trials), brief(r.took))
		}
		results = append(results, r)
		if err := seen(r); err != nil {
			return results, err
		}
	}
	return results, nil
}

// brief rounds a duration.
func brief(d time.Duration) time.Duration {
	if d > time.Minute {
		return d.Round(time.Second)
	}
	return d.Round(10 * time.Millisecond)
}

// runExperiment runs an experiment with jobs concurrent trials. The result does not depend on their
// number.
func runExperiment(ctx context.Context, e experiment.Experiment, full bool, jobs int, progress io.Writer) *experimentResult {
	r := &experimentResult{Experiment: e}
	began := time.Now()
	var trials []experiment.Trial
	if r.err = catchPanic("the plan of its trials", func() { trials = e.Trials(full) }); r.err != nil {
		return r
	}
	r.trials = len(trials)
	shown := time.Time{}
	observed, err := runTrials(ctx, trials, jobs, func(done int) {
		if now := time.Now(); now.Sub(shown) > time.Second/5 {
			shown = now
			fmt.Fprintf(progress, "\r\x1b[K%s  %d of %d trials, %v", e.ID, done, len(trials), now.Sub(began).Round(time.Second))
		}
	})
	fmt.Fprint(progress, "\r\x1b[K")
	if r.err = err; err == nil {
		r.err = catchPanic("its conclusion", func() { r.Outcome = e.Conclude(observed) })
	}
	r.took = time.Since(began)
	return r
}

// runTrials runs trials in several goroutines and returns their observations, in the order of the
// trials. After an error it does not wait for the running trials, which cannot be interrupted.
func runTrials(ctx context.Context, trials []experiment.Trial, jobs int, seen func(done int)) ([]experiment.Observations, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	observed := make([]experiment.Observations, len(trials))
	ended := make(chan error, len(trials)) // room for all, because trials may end after this function
	var given atomic.Int64
	for range min(jobs, len(trials)) {
		go func() {
			for i := int(given.Add(1)) - 1; i < len(trials) && ctx.Err() == nil; i = int(given.Add(1)) - 1 {
				ended <- catchPanic(fmt.Sprintf("trial %d of %d", i+1, len(trials)), func() { observed[i] = trials[i]() })
			}
		}()
	}
	for done := range trials {
		select {
		case err := <-ended:
			if err != nil {
				return nil, err
			}
			seen(done + 1)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return observed, nil
}

// catchPanic calls a function and returns a panic as an error.
func catchPanic(what string, do func()) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%s panicked: %v, %s", what, v, panicSite(debug.Stack()))
		}
	}()
	do()
	return nil
}
