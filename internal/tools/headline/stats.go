package main

import (
	"cmp"
	"slices"
)

// A sample is one measured value, or a statistic of several.
type sample struct {
	Value float64
	// LowerBound says that a run reached its time limit, so the true value may be much higher.
	LowerBound bool
}

func isLowerBound(s sample) bool { return s.LowerBound }

// A summary has the median and the range of some samples.
type summary struct{ median, min, max sample }

// summarize returns the summary of at least one sample. A statistic is a lower bound if it could
// have been higher had the unfinished runs gone on, that is, if one of them ranks at or below it.
func summarize(samples []sample) summary {
	sorted := slices.SortedFunc(slices.Values(samples), compareSamples)
	between := func(low, high int) sample {
		return sample{
			Value:      (sorted[low].Value + sorted[high].Value) / 2,
			LowerBound: slices.ContainsFunc(sorted[:high+1], isLowerBound),
		}
	}
	last := len(sorted) - 1
	return summary{median: between(last/2, (last+1)/2), min: between(0, 0), max: between(last, last)}
}

// compareSamples orders samples by value, and a lower bound after an exact sample of the same
// value.
func compareSamples(a, b sample) int {
	switch {
	case a.Value != b.Value || a.LowerBound == b.LowerBound:
		return cmp.Compare(a.Value, b.Value)
	case a.LowerBound:
		return 1
	}
	return -1
}
