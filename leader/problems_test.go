package leader

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestAContenderWithoutVotersIsToldWhyItWaits(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	inWorld(t, 2, nil, func(t *testing.T, w *world) {
		a := w.named("a")
		a.cfg, w.named("b").cfg = Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}, Config{}
		w.startAll()
		time.Sleep(time.Minute)
		assert.Equal(t, "the problems before anybody waits", len(a.group.Problems()), 0)
		a.contend("job")
		time.Sleep(7 * time.Second)
	})
	assert.Equal(t, "the warnings", strings.Count(log.String(), "knows of no member that may vote"), 1)
}

func TestEveryMemberKnowsThatANewGroupWaits(t *testing.T) {
	t.Parallel()
	inWorld(t, 4, abc, func(t *testing.T, w *world) {
		w.startAll()
		time.Sleep(5 * time.Second)
		for _, m := range w.members {
			assert.Equal(t, m.name+" says why", strings.Contains(m.problem(ProblemWaiting), "the group is new"), true)
		}
		time.Sleep(27 * time.Second)
		assert.Equal(t, "the problems afterwards", len(w.named("d").group.Problems()), 0)
	})
}

func TestStoppedVotersAreToBeStartedAndNotReplacedByForce(t *testing.T) {
	t.Parallel()
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		w.named("b").stop()
		w.named("c").stop()
		w.named("a").wantProblem(ProblemNoMajority, "Start the voters again with their directories.")
	})
}
