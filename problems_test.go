package selkie

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

func TestProblemIsListedUntilItEnds(t *testing.T) {
	p := newProblems(slog.New(slog.DiscardHandler))
	start := time.Now()
	p.begin(start, problemStorage, "no space left")
	p.begin(start.Add(time.Hour), problemStorage, "read-only file system")
	want := currentProblem{problemStorage, start, "read-only file system"}
	if all := p.list(start.Add(time.Hour)); len(all) != 1 || all[0] != want {
		t.Errorf("problems are %v, want %v", all, want)
	}
	p.end(start.Add(2*time.Hour), problemStorage)
	if all := p.list(start.Add(2 * time.Hour)); len(all) != 0 {
		t.Errorf("after the end there are still %v", all)
	}
}

func TestIncidentEndsByItself(t *testing.T) {
	p := newProblems(slog.New(slog.DiscardHandler))
	start := time.Now()
	p.incident(start, problemLost, "3 events were dropped")
	p.incident(start.Add(problemMemory), problemLost, "4 events were dropped")
	if all := p.list(start.Add(2 * problemMemory)); len(all) != 1 {
		t.Errorf("an incident that happened again is forgotten: %v", all)
	}
	if all := p.list(start.Add(2*problemMemory + time.Second)); len(all) != 0 {
		t.Errorf("an old incident is still listed: %v", all)
	}
}

// TestProblemThatComesAndGoesIsLoggedOnceAMinute, and what it ends as is said later.
func TestProblemThatComesAndGoesIsLoggedOnceAMinute(t *testing.T) {
	var log bytes.Buffer
	p := newProblems(slog.New(slog.NewTextHandler(&log, nil)))
	start := time.Now()
	for second := range 50 {
		now := start.Add(time.Duration(second) * time.Second)
		p.begin(now, problemStorage, "no space left")
		p.end(now, problemStorage)
	}
	if lines := strings.Count(log.String(), "\n"); lines != 2 {
		t.Errorf("one minute gave %d lines, want 2:\n%s", lines, log.String())
	}
	p.begin(start.Add(55*time.Second), problemStorage, "it is gone")
	log.Reset()
	p.logDelayed(start.Add(59 * time.Second))
	if log.Len() > 0 {
		t.Errorf("too soon: %s", log.String())
	}
	p.logDelayed(start.Add(time.Minute))
	p.logDelayed(start.Add(time.Hour))
	if lines := strings.Count(log.String(), "\n"); lines != 1 || !strings.Contains(log.String(), "it is gone") {
		t.Errorf("what was not said yet gave %d lines:\n%s", lines, log.String())
	}
}

func TestChangingProblemIsLoggedOnceAMinute(t *testing.T) {
	var log bytes.Buffer
	p := newProblems(slog.New(slog.NewTextHandler(&log, nil)))
	start := time.Now()
	for second := range 121 {
		p.incident(start.Add(time.Duration(second)*time.Second), problemRefused, strings.Repeat("x", second+1))
	}
	if lines := strings.Count(log.String(), "\n"); lines != 3 {
		t.Errorf("two minutes gave %d lines, want 3:\n%s", lines, log.String())
	}
}

func TestDelayedTextIsLoggedOnlyWhileItsProblemLasts(t *testing.T) {
	p, now := newProblems(nil), time.Now()
	log := assert.LogOf(&p.log, slog.LevelInfo)
	for _, text := range []string{"first", "second", "second"} {
		p.incident(now, problemLost, text)
	}
	now = now.Add(problemLogEvery)
	p.logDelayed(now)
	p.incident(now, problemLost, "third")
	now = now.Add(time.Hour)
	p.logDelayed(now)
	p.end(now, problemLost)
	log.Want(t, "first", "second")
}

func TestIncidentAfterAPauseIsANewProblem(t *testing.T) {
	p, now := newProblems(slog.New(slog.DiscardHandler)), time.Now()
	p.incident(now.Add(-time.Hour), problemLost, "lost")
	p.incident(now, problemLost, "lost")
	assert.Equal(t, "problems", p.list(now), []currentProblem{{problemLost, now, "lost"}})
}

func TestPausesBetweenRepeatedErrorsGrowAndAreForgotten(t *testing.T) {
	var logger *slog.Logger
	r, now, log := make(repeats), swim.Instant(1), assert.LogOf(&logger, slog.LevelInfo)
	for _, step := range []struct {
		after time.Duration
		err   error
		want  string
	}{
		{0, nil, ""}, {0, assert.ErrTest, "failed"},
		{firstPause - 1, assert.ErrTest, ""}, {1, assert.ErrTest, "failed"},
		{0, nil, "again"}, {0, nil, ""},
		{lastPause, assert.ErrTest, "failed"}, {firstPause, assert.ErrTest, ""},
		{lastPause + 1, assert.ErrTest, "failed"}, {firstPause, assert.ErrTest, "failed"},
	} {
		now = now.Add(step.after)
		r.report(logger, now, "failed", "name", step.err)
		log.Want(t, strings.Fields(step.want)...)
	}
}

func TestRepeatsAreBounded(t *testing.T) {
	r := make(repeats)
	for i := range 10 * maxRepeats {
		r.failed(1, fmt.Sprint(i))
	}
	if len(r) != maxRepeats {
		t.Errorf("%d are remembered", len(r))
	}
	if !r.solved("1") || r.solved("1") || r.solved("never") {
		t.Error("what was logged is solved once")
	}
	if !r.failed(1+2*86_400e9, "new") || len(r) != 1 {
		t.Errorf("after two days %d are remembered", len(r))
	}
}
