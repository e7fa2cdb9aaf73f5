package experiment

import "math"

// poissonUpper returns the upper 95 % confidence limit of the mean, for a number of
// observed events.
func poissonUpper(events int) float64 {
	low, high := float64(events), float64(events)+5*math.Sqrt(float64(events)+1)+5
	for range 60 {
		middle := (low + high) / 2
		if atMost(events, middle) > 0.05 {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}

// atMost is the cumulative Poisson distribution.
func atMost(events int, mean float64) float64 {
	sum := 0.0
	for k := range events + 1 {
		factorial, _ := math.Lgamma(float64(k) + 1)
		sum += math.Exp(float64(k)*math.Log(mean) - mean - factorial)
	}
	return sum
}
