package keyed

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/plan"
)

func TestHostsThatStartAtOneMomentHaveDifferentNumbers(t *testing.T) {
	now, taken := time.Now(), make(map[plan.Process]bool)
	for range 10_000 {
		process := newProcess(now)
		if taken[process] {
			t.Fatalf("two hosts have the number %d", process)
		}
		taken[process] = true
	}
}
