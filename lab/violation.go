package main

import (
	"context"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/selkie-go/selkie/sim"
)

// runPlan runs a plan while on returns true. whole reports whether it ran to the end.
func runPlan(plan func() sim.Plan, trace func(sim.Event), on func(*sim.World) bool) (r sim.Result, whole bool) {
	var p sim.Plan
	whole = true
	r = guarded(func() sim.Result {
		p = plan()
		r, whole = p.RunWhile(trace, on)
		return r
	})
	r.Plan = p
	return r, whole
}

// guarded returns the result of a run. A panic counts as a broken promise.
func guarded(run func() sim.Result) (r sim.Result) {
	defer func() {
		if v := recover(); v != nil {
			r.Violations = []sim.Violation{{Invariant: "S21", Text: fmt.Sprintf("panic: %v, %s", v, panicSite(debug.Stack()))}}
		}
	}()
	return run()
}

// panicSite returns the line of code that panicked.
func panicSite(stack []byte) string {
	_, after, _ := strings.Cut(string(stack), "\npanic(")
	lines := strings.Split(after, "\n")
	for i, line := range lines {
		// After the line of panic itself and that of its file, calls and
		// files alternate.
		if i >= 2 && strings.HasPrefix(line, "\t") && !strings.Contains(line, "/runtime/") {
			at, _, _ := strings.Cut(strings.TrimSpace(line), " ")
			return "at " + at[strings.LastIndex(at, "/")+1:]
		}
	}
	return "somewhere"
}

// A violationInfo is a broken promise in the output.
type violationInfo struct {
	Seed      uint64  `json:"seed"`
	Invariant string  `json:"invariant"`
	Text      string  `json:"text"`
	At        string  `json:"at"`
	AtSeconds float64 `json:"at_seconds"`
	Node      uint32  `json:"node"`
	Replay    string  `json:"replay"`
}

func newViolationInfo(seed uint64, v sim.Violation, replay string) violationInfo {
	at := v.At.Sub(0)
	return violationInfo{Seed: seed, Invariant: v.Invariant, Text: v.Text, At: at.String(), AtSeconds: at.Seconds(), Node: v.Node, Replay: replay}
}

// untilViolation returns a condition for runPlan: the run ends at the first broken
// promise, or with ctx.
func untilViolation(ctx context.Context) func(*sim.World) bool {
	return func(w *sim.World) bool { return len(w.Violations) == 0 && ctx.Err() == nil }
}
