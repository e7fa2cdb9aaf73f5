package experiment

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/mutate"
)

func TestMembersThatBlockDeclareHealthyOnesDead(t *testing.T) {
	long.Only(t)
	at := func(on, off int) float64 {
		return interval{paperSWIM(alpha), 4, on, off, 0}.observe()["SWIM everywhere"][0]
	}
	// Each of the four members suspects another one after each of twelve blocks. It
	// misses the refutation, unless it has time to read it between two blocks, or
	// verifies the suspicion. The blocks are too short for a down of the blocked
	// member, whose packets would then be ignored.
	if got := at(11000, 64); mutate.Switches && (got < 10 || got > 4*4*12) || !mutate.Switches && got > 0 {
		t.Errorf("%v failures, though deadlines pass while members block", got)
	}
	if got := at(11000, 4096); got > 0 {
		t.Errorf("%v failures, though there is time to hear of refutations", got)
	}
	if got := at(2048, 64); got > 0 {
		t.Errorf("%v failures, though nobody blocks for as long as a deadline", got)
	}
}

func TestIntervalRunsAreTheSameTwice(t *testing.T) {
	long.Only(t)
	twice(t, interval{paperVariants()[5], 4, 32768, 1024, 1}.observe)
}

func TestEveryIntervalIsRunByDefault(t *testing.T) {
	if all := len(intervalTrials(false)); all != len(paperVariants())*432 {
		t.Errorf("%d runs", all)
	}
	if all := len(intervalTrials(true)); all != len(paperVariants())*4320 {
		t.Errorf("%d runs in full", all)
	}
}

func TestFailuresAreHeldToTheTable(t *testing.T) {
	// Each run has the failures of a hundred, and there are enough runs to check all
	// values.
	observed := func(all, healthy func(f falseDownRow) float64) Observations {
		o := Observations{"selkie everywhere": {0}, "selkie packets": {100}}
		for _, row := range tableIV {
			o[row.name+" everywhere"] = make([]float64, enoughRuns)
			o[row.name+" healthy"] = make([]float64, enoughRuns)
			o[row.name+" everywhere"][0] = 100 * all(row)
			o[row.name+" healthy"][0] = 100 * healthy(row)
			o.add(row.name+" packets", 100)
			o.add(row.name+" bytes", 100)
		}
		return o
	}
	all, healthy := func(f falseDownRow) float64 { return f.all }, func(f falseDownRow) float64 { return f.healthy }
	published := observed(all, healthy)
	published["Lifeguard packets"][0] = 110.59
	var out Outcome
	concludeInterval(published, &out)
	if failed := out.failed(); len(failed) > 0 {
		t.Errorf("what was published is out of range: %v", failed)
	}
	same := func(falseDownRow) float64 { return 100 }
	out = Outcome{}
	concludeInterval(observed(same, same), &out)
	if failed := out.failed(); len(failed) != 5 {
		t.Errorf("if nothing changes anything, this is out of range: %v", failed)
	}
}
