package handlers

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A script returns the result of a run for a kind of event at some second.
type script func(kind string, second int) runResult

// failing returns a script that ends badly after its first snapshot, up to a second.
func failing(result runResult, last int) script {
	return func(_ string, second int) runResult {
		if second == 0 || second > last {
			return runSucceeded
		}
		return result
	}
}

// pager is `[ $SELKIE_EVENT = down ] && page`.
func pager(kind string, _ int) runResult {
	if kind == "down" {
		return runSucceeded
	}
	return runFailed
}

// play gives a handler events of the form "KIND/MEMBER@SECOND" until a time, and returns its runs in
// the same form.
func (s script) play(t *testing.T, value, events string, stopAt time.Duration) (h *hook, runs []string) {
	t.Helper()
	h = newHook(value, slog.New(slog.DiscardHandler), noEnv)
	h.useSnapshots(func() (server.Event, bool) { return server.Event{Kind: "snapshot"}, true })
	began := time.Now()
	go func() {
		for text := range strings.FieldsSeq(events) {
			var e server.Event
			var second time.Duration
			_, err := fmt.Sscan(strings.NewReplacer("/", " ", "@", " ").Replace(text), &e.Kind, &e.Addr, &second)
			if err != nil {
				t.Error(err)
			}
			time.Sleep(time.Until(began.Add(second*time.Second + time.Millisecond)))
			h.push(e)
		}
	}()
	time.AfterFunc(stopAt, h.close)
	h.deliver(t.Context(), func(_ context.Context, e server.Event) runResult {
		second := int(time.Since(began).Seconds())
		runs = append(runs, fmt.Sprint(strings.TrimSuffix(e.Kind+"/"+e.Addr, "/"), "@", second))
		return s(e.Kind, second)
	})
	assert.Equal(t, "the end of the handler", time.Since(began), stopAt)
	return h, runs
}

func TestAHandlerThatFailsLosesNoEvent(t *testing.T) {
	for name, test := range map[string]struct {
		script              script
		value, events, want string
	}{
		"a short failure": {
			failing(runFailed, 5), "true", "down/a@1",
			"snapshot@0 down/a@1 down/a@2 down/a@4 down/a@8",
		},
		"the events of a member stay in order": {
			failing(runFailed, 5), "up,down:true", "down/a@1 up/a@3 down/a@6",
			"down/a@1 down/a@2 down/a@3 up/a@3 down/a@6 up/a@6 down/a@6",
		},
		"another member does not wait": {
			failing(runFailed, 4), "up,down:true", "down/a@1 up/b@5",
			"down/a@1 down/a@2 down/a@4 up/b@5 down/a@8",
		},
		"a message": {
			failing(runFailed, 5), "message:true", "message/a@1",
			"message/a@1",
		},
		"a command that hangs gets one snapshot, and another after a success": {
			failing(runKilled, 50), "true", "down/a@1 down/b@40 up/a@100",
			"snapshot@0 down/a@1 snapshot@1 down/b@40 up/a@100 snapshot@100",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, runs := test.script.play(t, test.value, test.events, time.Hour)
				assert.Equal(t, "the runs", strings.Join(runs, " "), test.want)
				assert.Equal(t, "the warning", h.latestFailure(), "")
			})
		})
	}
}

func TestASnapshotReplacesAnEventAfterALongFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, runs := failing(runFailed, 700).play(t, "true", "down/a@1", time.Hour)
		assert.Equal(t, "the last run", runs[len(runs)-1], "snapshot@727")
		assert.Equal(t, "the warning", h.latestFailure(), "")
	})
}

func TestTheWarningStaysUntilTheHandlerHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := failing(runFailed, 4).play(t, "true", "down/a@1 up/b@5", 6*time.Second)
		assert.Equal(t, "there is a warning", strings.Contains(h.latestFailure(), "not caught up"), true)
	})
}

func TestAScriptThatFailsForWhatItIgnoresIsNeverLateAndComesToRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, runs := script(pager).play(t, "true", "up/a@1 up/b@1 suspect/a@5 down/a@10 down/c@10", 24*time.Hour)
		var pages []string
		for _, run := range runs {
			if strings.HasPrefix(run, "down") {
				pages = append(pages, run)
			}
		}
		assert.Equal(t, "the pages", pages, []string{"down/a@10", "down/c@10"})
		assert.AtMost(t, "the runs of a day", len(runs), 45)
	})
}

func TestTheBacklogIsLimited(t *testing.T) {
	b := backlog{takesSnapshots: true}
	now := time.Now()
	for i := range 10 * maxFailedEvents {
		b.noteEvent(now, &memberEvent{Event: server.Event{Addr: fmt.Sprint(i)}}, runFailed)
	}
	assert.Equal(t, "the failed events", len(b.failed), maxFailedEvents)
	assert.Equal(t, "a snapshot is due", b.claimSnapshot(now), true)
}

// With one handler that adds members and another that removes them, neither sees all events.
func TestARetryUndoesNoLaterChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		node := nodetest.Start(t, network, parttest.Addr(0))
		start := func(host int) *selkie.Node {
			other := nodetest.Start(t, network, parttest.Addr(host), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Name = "web" })
			time.Sleep(time.Second)
			return other
		}
		events := server.NewEventLog()
		heard := make(chan server.Event, 100)
		events.Listen(func(e server.Event) { heard <- e })
		go events.Follow(node, slog.New(slog.DiscardHandler))
		events.Await()
		failFor := func(kind string) (retry func() (hasRun bool)) {
			e := <-heard
			for e.Kind != kind || e.Name != "web" {
				e = <-heard
			}
			assert.Equal(t, "a fresh "+kind+" is outdated", isOutdated(node, e), false)
			h := newHook(kind+":true", slog.New(slog.DiscardHandler), noEnv)
			h.isOutdated = func(e server.Event) bool { return isOutdated(node, e) }
			h.serveInOrder(t.Context(), e, func(context.Context, server.Event) runResult { return runFailed })
			return func() (hasRun bool) {
				time.Sleep(firstRetryPause)
				h.retryDue(t.Context(), func(context.Context, server.Event) runResult {
					hasRun = true
					return runSucceeded
				})
				return hasRun
			}
		}
		first := start(1)
		retryUp := failFor("up")
		assert.Must(t, first.Leave(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, "a member that has left is added", retryUp(), false)

		retryLeft := failFor("left")
		start(2)
		assert.Equal(t, "its replacement is removed", retryLeft(), false)
		assert.Equal(t, "its replacement is added", failFor("up")(), true)

		assert.Must(t, start(3).Leave(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, "one of two namesakes is removed", failFor("left")(), true)
	})
}
