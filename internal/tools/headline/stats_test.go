package main

import "testing"

func exact(value float64) sample    { return sample{Value: value} }
func moreThan(value float64) sample { return sample{Value: value, LowerBound: true} }

func TestSummaryHasMedianAndRange(t *testing.T) {
	for _, test := range []struct {
		name    string
		samples []sample
		want    summary
	}{
		{"one sample", []sample{exact(4)}, summary{exact(4), exact(4), exact(4)}},
		{"odd count", []sample{exact(9), exact(1), exact(2)}, summary{exact(2), exact(1), exact(9)}},
		{"even count", []sample{exact(9), exact(1), exact(2), exact(4)}, summary{exact(3), exact(1), exact(9)}},
		{"a minority unfinished", []sample{moreThan(120), exact(30), exact(40)}, summary{exact(40), exact(30), moreThan(120)}},
		{"half unfinished", []sample{moreThan(120), exact(30)}, summary{moreThan(75), exact(30), moreThan(120)}},
		{"a majority unfinished", []sample{moreThan(120), exact(30), moreThan(120)}, summary{moreThan(120), exact(30), moreThan(120)}},
		{"a bound below the median", []sample{moreThan(1), exact(5), exact(9)}, summary{moreThan(5), moreThan(1), moreThan(9)}},
		{"a bound equal to the median", []sample{moreThan(5), exact(5), exact(1)}, summary{exact(5), exact(1), moreThan(5)}},
	} {
		if got := summarize(test.samples); got != test.want {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
	}
}
