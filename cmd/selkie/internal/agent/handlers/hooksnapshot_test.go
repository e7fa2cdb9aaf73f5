package handlers

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// slowHook starts a handler that takes a second for each event. finish waits for it, and returns
// the kinds that it got.
func slowHook(t *testing.T, value string) (h *hook, finish func() []string) {
	t.Helper()
	h = newHook(value, slog.New(slog.DiscardHandler), noEnv)
	h.useSnapshots(func() (server.Event, bool) { return server.Event{Kind: "snapshot"}, true })
	var kinds []string
	var running sync.WaitGroup
	running.Go(func() {
		h.deliver(t.Context(), func(_ context.Context, e server.Event) runResult {
			kinds = append(kinds, e.Kind)
			time.Sleep(time.Second)
			return runSucceeded
		})
	})
	synctest.Wait()
	return h, func() []string {
		time.Sleep(time.Hour)
		h.close()
		running.Wait()
		return kinds
	}
}

func TestOverloadedHandlerGetsFewSnapshotsAndEndsWithOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, finish := slowHook(t, "true")
		for range 6000 {
			h.push(server.Event{Kind: "updated"})
			time.Sleep(time.Second / 10)
		}
		kinds := finish()
		if count := strings.Count(fmt.Sprint(kinds), "snapshot"); count < 10 || count > 2+len(kinds)/60 {
			t.Errorf("%d of %d events are snapshots, want one a minute", count, len(kinds))
		}
		assert.Equal(t, "the last event", kinds[len(kinds)-1], "snapshot")
	})
}

func TestSnapshotCorrectsAnOvertakenEvent(t *testing.T) {
	for value, want := range map[string]string{
		"true": "[snapshot down updated snapshot]", "snapshot,down:true": "[snapshot down]", "down:true": "[down]",
	} {
		synctest.Test(t, func(t *testing.T) {
			h, finish := slowHook(t, value)
			h.push(server.Event{Kind: "updated", Addr: "a:1"})
			h.push(server.Event{Kind: "down", Addr: "a:1"})
			assert.Equal(t, value, fmt.Sprint(finish()), want)
		})
	}
}

func TestThereIsNoSnapshotBeforeTheAgentHasJoined(t *testing.T) {
	for name, seeds := range map[string][]string{"the seed is not running": {"10.0.0.2:1"}, "the source is empty": nil} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			snapshot := snapshotsOf(nodetest.Start(t, network, "10.0.0.1:1", func(c *selkie.Config) {
				c.Sources = []selkie.SeedSource{{Name: "list", Find: func(context.Context) ([]string, error) { return seeds, nil }}}
			}))
			for range 60 {
				if e, ok := snapshot(); ok {
					t.Fatalf("%s: got %s", name, e.Data)
				}
				time.Sleep(time.Second)
			}
			nodetest.Start(t, network, "10.0.0.2:1", nodetest.Seeds("10.0.0.1:1"), func(c *selkie.Config) { c.Name = "late" })
			e, ok := snapshot()
			for end := time.Now().Add(time.Minute); !ok && time.Now().Before(end); e, ok = snapshot() {
				time.Sleep(time.Millisecond)
			}
			if !strings.Contains(string(e.Data), `"late"`) {
				t.Errorf("%s: the first snapshot is %q", name, e.Data)
			}
		})
	}
}

func TestAgentWithoutSeedsWaitsBeforeItSaysThatItIsAlone(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, node *selkie.Node) {
		snapshot := snapshotsOf(node)
		for _, want := range []bool{false, true} {
			time.Sleep(aloneTime / 2)
			_, ok := snapshot()
			assert.Equal(t, "there is a snapshot", ok, want)
		}
	})
}
