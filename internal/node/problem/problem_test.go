package problem

import (
	"bytes"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

func TestProblemIsListedUntilItEnds(t *testing.T) {
	p := NewList(slog.New(slog.DiscardHandler))
	start := time.Now()
	p.Begin(start, Storage, "no space left")
	p.Begin(start.Add(time.Hour), Storage, "read-only file system")
	want := concern.Problem{Kind: "storage", Since: start, Text: "read-only file system"}
	if all := p.Current(start.Add(time.Hour)); len(all) != 1 || !reflect.DeepEqual(all[0], want) {
		t.Errorf("problems are %v, want %v", all, want)
	}
	p.End(start.Add(2*time.Hour), Storage)
	if all := p.Current(start.Add(2 * time.Hour)); len(all) != 0 {
		t.Errorf("after the end there are still %v", all)
	}
}

func TestIncidentEndsByItself(t *testing.T) {
	p := NewList(slog.New(slog.DiscardHandler))
	start := time.Now()
	p.Incident(start, Lost, "3 events were dropped")
	p.Incident(start.Add(IncidentDuration), Lost, "4 events were dropped")
	if all := p.Current(start.Add(2 * IncidentDuration)); len(all) != 1 {
		t.Errorf("an incident that happened again is forgotten: %v", all)
	}
	if all := p.Current(start.Add(2*IncidentDuration + time.Second)); len(all) != 0 {
		t.Errorf("an old incident is still listed: %v", all)
	}
}

// TestProblemThatComesAndGoesIsLoggedOnceAMinute, and what it ends as is said later.
func TestProblemThatComesAndGoesIsLoggedOnceAMinute(t *testing.T) {
	var log bytes.Buffer
	p := NewList(slog.New(slog.NewTextHandler(&log, nil)))
	start := time.Now()
	for second := range 50 {
		now := start.Add(time.Duration(second) * time.Second)
		p.Begin(now, Storage, "no space left")
		p.End(now, Storage)
	}
	if lines := strings.Count(log.String(), "\n"); lines != 2 {
		t.Errorf("one minute gave %d lines, want 2:\n%s", lines, log.String())
	}
	p.Begin(start.Add(55*time.Second), Storage, "it is gone")
	log.Reset()
	p.LogDelayed(start.Add(59 * time.Second))
	if log.Len() > 0 {
		t.Errorf("too soon: %s", log.String())
	}
	p.LogDelayed(start.Add(time.Minute))
	p.LogDelayed(start.Add(time.Hour))
	if lines := strings.Count(log.String(), "\n"); lines != 1 || !strings.Contains(log.String(), "it is gone") {
		t.Errorf("what was not said yet gave %d lines:\n%s", lines, log.String())
	}
}

func TestChangingProblemIsLoggedOnceAMinute(t *testing.T) {
	var log bytes.Buffer
	p := NewList(slog.New(slog.NewTextHandler(&log, nil)))
	start := time.Now()
	for second := range 121 {
		p.Incident(start.Add(time.Duration(second)*time.Second), Refused, strings.Repeat("x", second+1))
	}
	if lines := strings.Count(log.String(), "\n"); lines != 3 {
		t.Errorf("two minutes gave %d lines, want 3:\n%s", lines, log.String())
	}
}

func TestDelayedTextIsLoggedOnlyWhileItsProblemLasts(t *testing.T) {
	p, now := NewList(nil), time.Now()
	log := assert.LogOf(&p.log, slog.LevelInfo)
	for _, text := range []string{"first", "second", "second"} {
		p.Incident(now, Lost, text)
	}
	now = now.Add(problemLogEvery)
	p.LogDelayed(now)
	p.Incident(now, Lost, "third")
	now = now.Add(time.Hour)
	p.LogDelayed(now)
	p.End(now, Lost)
	log.Want(t, "first", "second")
}

func TestIncidentAfterAPauseIsANewProblem(t *testing.T) {
	p, now := NewList(slog.New(slog.DiscardHandler)), time.Now()
	p.Incident(now.Add(-time.Hour), Lost, "lost")
	p.Incident(now, Lost, "lost")
	assert.Equal(t, "problems", p.Current(now), []concern.Problem{{Kind: "lost", Since: now, Text: "lost"}})
}

func TestPausesBetweenRepeatedErrorsGrowAndAreForgotten(t *testing.T) {
	var logger *slog.Logger
	r, now, log := make(ErrorLog), swim.Instant(1), assert.LogOf(&logger, slog.LevelInfo)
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
		r.Report(logger, now, "failed", "name", step.err)
		log.Want(t, strings.Fields(step.want)...)
	}
}

func TestRepeatsAreBounded(t *testing.T) {
	r := make(ErrorLog)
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
