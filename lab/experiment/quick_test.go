package experiment

import "testing"

func TestQuickExperimentsAreSmallerButNotEmpty(t *testing.T) {
	for _, e := range All() {
		quick := e.Quick()
		some, usual := len(quick.Trials(false)), len(e.Trials(false))
		if _, reduced := quickTrials[e.ID]; some == 0 || reduced != (some < usual) {
			t.Errorf("%s: %d of %d trials", e.ID, some, usual)
		}
	}
	if quick := lossExperiment.Quick(); wrong(t, quick.judged(Observations{})) != len(lossRates) {
		t.Error("a limit without samples is left out")
	}
}

func TestMissedGoalIsShownAndMayNotGetWorse(t *testing.T) {
	for _, c := range []struct {
		held, measured float64
		ok             bool
		tolerance      string
	}{
		{0, 3, true, "at most 3"},
		{0, 3.1, false, "at most 3"},
		{4, 4, true, "at most 4 (goal missed)"},
		{4, 4.1, false, "at most 4 (goal missed)"},
	} {
		var out Outcome
		out.goal("seconds", 3, c.held, c.measured, 1)
		if f := out.Findings[0]; f.OK != c.ok || f.Tolerance != c.tolerance || f.Expected != 3 {
			t.Errorf("%+v: %+v", c, f)
		}
	}
}
