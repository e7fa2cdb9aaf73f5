package recipes

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These figures are those of examples/node.
const (
	instanceTTL = 10 * time.Second
	shardCount  = 12
)

const (
	workerToken  = "# This is the app token.\napp" + discoveryToken + "\n"
	withAppToken = "SELKIE_ADMIN_TOKEN_FILE=app-token"
	settingValue = "grün"
)

// A worker is a machine that runs examples/node/main.mjs.
type worker struct {
	*machine
	program   *daemon
	killedAt  time.Time // It is zero unless the test has killed the program.
	agent     *daemon
	agentLine []string
}

// A workerEvent is a line of the program's output.
type workerEvent struct {
	Time      time.Time
	Event     string
	Token     uint64
	Shards    []string
	Endpoints []string
	Settings  map[string]string

	worker string
}

// startWorker starts the program with only the given environment variables.
func startWorker(m *machine, env ...string) *worker {
	m.t.Helper()
	for _, name := range []string{"main.mjs", "selkie.mjs"} {
		m.write("/"+name, shipped(m.t, "examples/node/"+name), 0o644)
	}
	m.write("/app-token", workerToken, 0o600)
	args := slices.Concat([]string{"-i"}, env, []string{programPath(m.t, "node"), "main.mjs", "8080"})
	return &worker{machine: m, program: m.startProgram("env", args...)}
}

func (w *worker) addr() string { return w.ip.String() + ":8080" }

// events returns the events of one kind that the program has printed so far.
func (w *worker) events(kind string) []workerEvent {
	var found []workerEvent
	for line := range strings.Lines(w.program.Stdout()) {
		if !strings.HasSuffix(line, "\n") {
			break
		}
		e := workerEvent{worker: w.name}
		assert.Must(w.t, json.Unmarshal([]byte(line), &e))
		if e.Event == kind {
			found = append(found, e)
		}
	}
	return found
}

// latest returns the last event of one kind, or the zero value if there is none.
func (w *worker) latest(kind string) workerEvent {
	found := w.events(kind)
	if len(found) == 0 {
		return workerEvent{}
	}
	return found[len(found)-1]
}

// replaceSetting deletes one key of the mirrored map, and writes another.
func (w *worker) replaceSetting(oldKey, newKey string) {
	w.run("selkie", "map", "delete", "settings", oldKey)
	w.run("selkie", "map", "set", "settings", newKey, settingValue)
}

// awaitWorkers polls slowly, because a condition parses the whole output of the programs.
func awaitWorkers(t *testing.T, condition func() error) {
	t.Helper()
	pace := time.Tick(100 * time.Millisecond)
	agenttest.Eventually(t, 90*time.Second, func() error {
		<-pace
		return condition()
	})
}

// A crew is a group of workers in one cluster.
type crew []*worker

func (c crew) without(absent *worker) crew {
	return slices.DeleteFunc(slices.Clone(c), func(w *worker) bool { return w == absent })
}

// awaitHolder returns the next worker that takes a step of the job.
func (c crew) awaitHolder(t *testing.T) *worker {
	t.Helper()
	return c.awaitStepAfter(t, time.Now())
}

func (c crew) awaitStepAfter(t *testing.T, moment time.Time) *worker {
	t.Helper()
	var index int
	awaitWorkers(t, func() error {
		index = slices.IndexFunc(c, func(w *worker) bool { return w.latest("working").Time.After(moment) })
		if index < 0 {
			return errors.New("nobody runs the job")
		}
		return nil
	})
	return c[index]
}

// awaitTakeover waits until the crew has all shards, and has run the job for a second. In that time,
// a former holder that is still working takes several steps.
func (c crew) awaitTakeover(t *testing.T) {
	t.Helper()
	c.awaitHolder(t)
	c.awaitStepAfter(t, time.Now().Add(time.Second))
	c.awaitShards(t)
}

// awaitPrimary waits until each agent offers the lease's service at the holder alone.
func (c crew) awaitPrimary(t *testing.T, holder *worker) {
	t.Helper()
	for _, w := range c {
		awaitWorkers(t, func() error {
			listed, err := w.try("selkie", "services", "primary", "-o", "json")
			if err != nil {
				return err
			}
			var offers []client.Service
			assert.Must(t, json.Unmarshal([]byte(listed), &offers))
			if len(offers) != 1 || offers[0].Addr.String() != holder.addr() || offers[0].Token != holder.latest("working").Token {
				return fmt.Errorf("%s holds the lease, but %s lists %s", holder.name, w.name, listed)
			}
			return nil
		})
	}
}

// awaitAgreement waits until the crew has recovered from the fault after which the key is named.
func (c crew) awaitAgreement(t *testing.T, key string) {
	t.Helper()
	c.awaitSetting(t, key)
	c.awaitShards(t)
	t.Logf("%s: the workers agree after the %s", time.Now().Format(time.TimeOnly), key)
}

// awaitSetting waits until each copy of the map has this key and no other.
func (c crew) awaitSetting(t *testing.T, key string) {
	t.Helper()
	want := map[string]string{key: settingValue}
	awaitWorkers(t, func() error {
		for _, w := range c {
			got := w.latest("settings").Settings
			if !maps.Equal(got, want) {
				return fmt.Errorf("%s has the settings %v, want %v", w.name, got, want)
			}
		}
		return nil
	})
}

// awaitShards waits until each worker has shards, and each shard has exactly one worker.
func (c crew) awaitShards(t *testing.T) {
	t.Helper()
	awaitWorkers(t, func() error {
		var taken []string
		for _, w := range c {
			shards := w.latest("shards").Shards
			if len(shards) == 0 {
				return fmt.Errorf("%s has no shards", w.name)
			}
			taken = append(taken, shards...)
		}
		if len(taken) != shardCount || countDistinct(taken) != shardCount {
			return fmt.Errorf("the workers have the shards %q", taken)
		}
		return nil
	})
}

func countDistinct(names []string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(names))))
}

// longestIdleTime returns the longest period after a moment in which some shard had no worker. All
// shards must have a worker at that moment and now.
func (c crew) longestIdleTime(since time.Time) time.Duration {
	var changes []workerEvent
	for _, w := range c {
		changes = append(changes, w.events("shards")...)
		if !w.killedAt.IsZero() {
			changes = append(changes, workerEvent{Time: w.killedAt, worker: w.name})
		}
	}
	slices.SortStableFunc(changes, compareWorkerEvents)

	var longest time.Duration
	var idleSince time.Time
	shardsOf := make(map[string][]string)
	for _, change := range changes {
		if !idleSince.IsZero() {
			longest = max(longest, change.Time.Sub(idleSince))
		}
		shardsOf[change.worker] = change.Shards
		taken := slices.Concat(slices.Collect(maps.Values(shardsOf))...)
		switch {
		case countDistinct(taken) == shardCount:
			idleSince = time.Time{}
		case idleSince.IsZero() && change.Time.After(since):
			idleSince = change.Time
		}
	}
	return longest
}

// wantOneHolderAtATime checks that the job has moved only with a greater fencing token. Two holders
// that worked at once would take their steps in turn.
func (c crew) wantOneHolderAtATime(t *testing.T) {
	t.Helper()
	var steps []workerEvent
	for _, w := range c {
		steps = append(steps, w.events("working")...)
	}
	slices.SortStableFunc(steps, compareWorkerEvents)
	var previous workerEvent
	for _, step := range steps {
		isSameTenure := step.Token == previous.Token && step.worker == previous.worker
		if !isSameTenure && step.Token <= previous.Token {
			t.Fatalf("%s worked with the fencing token %d at %v, after %s had worked with %d",
				step.worker, step.Token, step.Time, previous.worker, previous.Token)
		}
		previous = step
	}
}

func compareWorkerEvents(a, b workerEvent) int {
	return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Token, b.Token))
}
