package main

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestShrinkingKeepsOnlyTheStepsThatMatter(t *testing.T) {
	for name, test := range map[string]struct {
		fails func(t trial, takes func(int) bool) bool
		want  trial
	}{
		"no step": {func(trial, func(int) bool) bool { return true }, trial{steps: "none"}},
		"steps that are far apart": {
			func(_ trial, takes func(int) bool) bool { return takes(0) && takes(5) && takes(9) }, trial{steps: "0,5,9"},
		},
		"a step that only a later one needs": {
			func(_ trial, takes func(int) bool) bool { return takes(4) && takes(9) && (takes(1) || !takes(8)) }, trial{steps: "4,9"},
		},
		"a smaller plan that needs another schedule": {
			func(t trial, takes func(int) bool) bool { return takes(6) && (t.steps == "" || t.schedule == 2) }, trial{schedule: 2, steps: "6"},
		},
		"all steps": {func(t trial, _ func(int) bool) bool { return t.steps == "" }, trial{}},
	} {
		run := planOfTen(test.fails)
		failure, err := run(t.Context(), trial{})
		assert.Must(t, err)
		shrunk, err := shrink(t.Context(), run, failure, shrinkSchedules)
		assert.Must(t, err)
		assert.Equal(t, name, shrunk.trial, test.want)
	}
}
