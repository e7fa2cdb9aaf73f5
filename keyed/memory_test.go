package keyed

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/store"
)

// Rule T7.
func TestCallWhoseAnswerWasDroppedDoesNotRunAgain(t *testing.T) {
	h := loneHost(t, 1)
	h.maxBytes = 4 << 20
	h.parts[0].copy.Broken = 0
	runs := 0
	h.operations["count"] = &operation{run: func(s *slot, _ []byte) ([]byte, error) {
		runs++
		s.set([]byte{byte(runs)})
		return make([]byte, 100<<10), nil
	}}
	ask := func(caller plan.Process, a attempt) status {
		return status(h.serveLocally(t.Context(), &call{op: "count", id: store.CallID{Caller: caller, Number: 1}, attempt: a})[0])
	}
	const callers = 30
	for caller := range plan.Process(callers) {
		assert.Equal(t, "a first attempt", ask(caller+1, firstRun), statusDone)
	}
	assert.AtMost(t, "the stored answers", int(h.shares.answers.Load()), int(h.maxBytes/4))
	outcomes := make(map[status]int)
	for caller := range plan.Process(callers) {
		outcomes[ask(caller+1, repeated)]++
		outcomes[ask(caller+1, firstRun)]++
	}
	assert.Equal(t, "the outcomes of further attempts", outcomes, map[status]int{statusDone: 20, statusUndecided: 40})
	assert.Equal(t, "the runs", runs, callers)
	assert.AtMost(t, "the stand-in", len(droppedAnswer), store.SmallAnswer)
}
