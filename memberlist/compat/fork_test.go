package main

import (
	"fmt"
	"slices"
	"testing"
)

// exchange makes a member send a datagram and a stream, and checks that another one reads them as
// Snappy.
func exchange(t *testing.T, from, to *process) {
	t.Helper()
	fmt.Fprintln(from.in, from.name)
	var got []string
	for len(got) < 2 && to.out.Scan() {
		got = append(got, to.out.Text())
	}
	slices.Sort(got)
	if rest := from.name + " snappy=true other=false"; !slices.Equal(got, []string{"datagram " + rest, "stream " + rest}) {
		t.Fatalf("%s got %q", to.name, got)
	}
}

func TestMemberOfTheForkSpeaksSnappyWithOursWhileALabelIsRolledOut(t *testing.T) {
	ours, theirs := build(t, fork, "-tags=hashicorpmetrics", "./testdata/zoned") // else the fork reports to armon/go-metrics
	for _, programs := range [][2]string{{ours, theirs}, {theirs, ours}} {
		for _, labels := range [][2]string{{"", ""}, {"", "blue"}, {"blue", ""}, {"blue", "blue"}} {
			seed := start(t, programs[0], "seed", "0", labels[0])
			joiner := start(t, programs[1], "joiner", "0", labels[1], seed.addr())
			expect(t, []*process{seed}, "member-join joiner")
			expect(t, []*process{joiner}, "member-join seed")
			exchange(t, seed, joiner)
			exchange(t, joiner, seed)
			joiner.in.Close()
			expect(t, []*process{seed}, "member-leave joiner")
			seed.in.Close()
		}
	}
}
