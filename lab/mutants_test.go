package main

import (
	"bytes"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/sim"
)

// Each bug shows in the seeds that its number divides. Seed 22 fails without a bug
// too.
func testHunt(t *testing.T, h *hunt, output string) (out, said string, err error) {
	t.Helper()
	var planted atomic.Int64
	h.least, h.most = time.Minute, time.Minute
	if err := h.check(); err != nil {
		t.Fatal(err)
	}
	good, bad := panicking(), panicking(0)
	h.plan = func(seed uint64) sim.Plan {
		if n := uint64(planted.Load()); n > 0 && seed%n == 0 || seed == 22 {
			return bad(0)
		}
		return good(seed)
	}
	bugs := []mutate.Bug{{Number: 3, Name: "three", Does: "It is bad at three."}, {Number: 100, Name: "hundred"}, {Number: 11, Name: "eleven"}}
	var o, e bytes.Buffer
	a := &app{out: &o, err: &e, output: output}
	err = a.hunt(t.Context(), h, bugs, func(n int) { planted.Store(int64(n)) })
	if planted.Load() != 0 {
		t.Error("a bug stayed")
	}
	return o.String(), e.String(), err
}

func TestHuntTellsHowManySeedsItTook(t *testing.T) {
	// The first seeds are 1, 11 and 21: three seeds, two, and one.
	out, _, err := testHunt(t, &hunt{first: 1, seeds: 10, repeat: 3, jobs: 2, only: []string{"three"}}, "text")
	if err != nil {
		t.Error(err)
	}
	fields := strings.Fields(strings.Split(out, "\n")[1])
	if want := []string{"three", "S21", "2", "3", "It", "is", "bad", "at", "three."}; !slices.Equal(fields, want) {
		t.Errorf("got %q, want %q", fields, want)
	}
}

func TestHuntFailsIfABugGetsAway(t *testing.T) {
	out, said, err := testHunt(t, &hunt{first: 1, seeds: 10, repeat: 2, jobs: 2, only: []string{"100", "3"}}, "text")
	if err == nil || !strings.Contains(err.Error(), "1 of 2 bugs were not found") {
		t.Error(err)
	}
	if !strings.Contains(out, "none") || !strings.Contains(said, "hundred was found 0 of 2 times within 10 seeds") {
		t.Errorf("%s%s", out, said)
	}
}

func TestHuntFailsIfASeedIsBadWithoutABug(t *testing.T) {
	out, said, err := testHunt(t, &hunt{first: 20, seeds: 20, repeat: 1, jobs: 1, only: []string{"eleven"}}, "json")
	if err == nil || !strings.Contains(said, "go run ./lab seed 22 ") {
		t.Errorf("%v, %s", err, said)
	}
	// Seed 22 fails without the bug too, so seed 33 counts.
	if !strings.Contains(out, `"median_seeds": 14,`) || !strings.Contains(out, "\"unrelated\": [\n      22\n    ]") {
		t.Error(out)
	}
}

func TestHuntKnowsItsBugs(t *testing.T) {
	if _, _, err := testHunt(t, &hunt{seeds: 1, repeat: 1, jobs: 1, only: []string{"twelve"}}, "text"); err == nil {
		t.Error("looked for a bug that there is not")
	}
}
