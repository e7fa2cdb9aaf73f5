package main

import (
	"strings"
	"testing"
)

func TestTableShowsMediansRangesAndRatios(t *testing.T) {
	b := benchmark{name: "join", members: 400, metrics: []metric{{"time", "time", "s"}, {"gone", "gone", "ms"}, {"count", "count", ""}}}
	rows := rowsOf(b, [][2]result{
		{{"time": exact(30), "count": exact(0)}, {"time": moreThan(120), "gone": exact(1.234), "count": moreThan(7)}},
		{{"time": exact(45), "count": exact(0)}, {"time": exact(100), "gone": exact(2), "count": exact(5)}},
		{{"time": exact(40), "count": exact(0)}, {"time": moreThan(120), "gone": exact(1234.4), "count": moreThan(9)}},
	})
	const want = `benchmark          metric  release 0.3.0  range         working tree     range                     ratio
join, 400 members  time    40 s           30 s to 45 s  more than 120 s  100 s to more than 120 s  more than 3.00
                   gone    n/a                          2 ms             1.23 ms to 1234 ms        n/a
                   count   0              0             at least 7       5 to at least 9           n/a`
	var out strings.Builder
	printTable(&out, "release 0.3.0", "working tree", rows)
	if got, _, _ := strings.Cut(out.String(), "\n\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRatioOfAnUnfinishedRunIsNoPlainNumber(t *testing.T) {
	for _, test := range []struct {
		current, release sample
		want             string
	}{
		{exact(3), exact(2), "1.50"},
		{moreThan(120), exact(40), "more than 3.00"},
		{exact(30), moreThan(120), "less than 0.25"},
		{moreThan(120), moreThan(120), "n/a"},
		{exact(1), exact(0), "n/a"},
	} {
		if got := formatRatio([]sample{test.current}, []sample{test.release}); got != test.want {
			t.Errorf("%+v against %+v: got %q, want %q", test.current, test.release, got, test.want)
		}
	}
}
