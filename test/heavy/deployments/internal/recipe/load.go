package recipe

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
)

const (
	loadMap      = "load"
	loadInterval = 100 * time.Millisecond
	loadTimeout  = 15 * time.Second

	// stopLag is how much later than an agent itself a scenario may learn that it is being stopped.
	stopLag = time.Second
)

// An Agent is a member that takes part in a [Load]. It must answer a query with its payload.
type Agent struct {
	ID      string // ID changes when the agent is replaced or restarted.
	Addr    string // Addr is the IP:port at which other members reach it.
	Client  *client.Client
	Running bool // Running means that it has become ready, and that nobody has begun to stop it.
}

// A Load writes numbered entries through all agents, including those that start or stop, and lets
// the running ones query each other. A write or a query of running agents must not fail.
type Load struct {
	t       *testing.T
	agents  func() []Agent
	stop    func()
	queries atomic.Int64 // the number of queries that were answered

	mu      sync.Mutex
	written []string // the keys whose writes were answered
}

// StartLoad starts a load, which lasts until [Load.Stop] or the end of the test. It calls agents
// from several goroutines.
func StartLoad(t *testing.T, agents func() []Agent) *Load {
	ctx, cancel := context.WithCancel(t.Context())
	var requests sync.WaitGroup
	l := &Load{t: t, agents: agents, stop: func() { cancel(); requests.Wait() }}
	requests.Go(func() {
		tick := time.Tick(loadInterval)
		for round := 0; ctx.Err() == nil; round++ {
			all := agents()
			for i, agent := range all {
				requests.Go(func() { l.write(agent, fmt.Sprintf("%d-%d", round, i)) })
				peer := all[(i+round)%len(all)]
				if peer.ID != agent.ID && agent.Running && peer.Running {
					requests.Go(func() { l.query(agent, peer, strconv.Itoa(round)) })
				}
			}
			<-tick
		}
	})
	t.Cleanup(l.stop)
	return l
}

func (l *Load) write(agent Agent, key string) {
	ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
	defer cancel()
	if err := agent.Client.Write(ctx, loadMap, client.Entry{Key: key, Value: []byte(key)}); err != nil {
		l.failUnlessStopped(fmt.Errorf("a write through %s: %w", agent.ID, err), agent)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.written = append(l.written, key)
}

func (l *Load) query(from, to Agent, payload string) {
	if err := echo(from, to, payload); err != nil {
		l.failUnlessStopped(fmt.Errorf("a query from %s to %s: %w", from.ID, to.ID, err), from, to)
		return
	}
	l.queries.Add(1)
}

func echo(from, to Agent, payload string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*loadTimeout)
	defer cancel()
	for response, err := range from.Client.Query(ctx, to.Addr, []byte(payload), loadTimeout) {
		if err == nil && string(response.Payload) != payload {
			err = fmt.Errorf("the response is %q with the error %q", response.Payload, response.Error)
		}
		return err
	}
	return errors.New("there is no response")
}

// failUnlessStopped fails the test if all agents of a request ran before it, and still do.
func (l *Load) failUnlessStopped(err error, involved ...Agent) {
	failed := time.Now()
	time.Sleep(stopLag)
	current := l.agents()
	for _, agent := range involved {
		stillRuns := slices.ContainsFunc(current, func(a Agent) bool { return a.ID == agent.ID && a.Running })
		if !agent.Running || !stillRuns {
			return
		}
	}
	l.t.Errorf("at %s, %v", failed.Format(time.StampMilli), err)
}

// Stop ends the load, and waits for the requests that have begun.
func (l *Load) Stop() { l.stop() }

// WantWrites checks that every agent gets every write that has been answered so far.
func (l *Load) WantWrites() {
	l.t.Helper()
	l.mu.Lock()
	written := slices.Clone(l.written)
	l.mu.Unlock()
	queries := l.queries.Load()
	if len(written) == 0 || queries == 0 {
		l.t.Fatalf("only %d writes and %d queries were answered", len(written), queries)
	}
	for _, agent := range l.agents() {
		Eventually(l.t, loadTimeout, func() error { return agent.hasKeys(l.t.Context(), written) })
	}
	l.t.Logf("all agents have the %d answered writes, and %d queries were answered", len(written), queries)
}

func (a Agent) hasKeys(ctx context.Context, keys []string) error {
	entries, err := a.Client.Entries(ctx, loadMap)
	if err != nil {
		return fmt.Errorf("%s: %w", a.ID, err)
	}
	values := make(map[string]string)
	for _, entry := range entries {
		values[entry.Key] = string(entry.Value)
	}
	missing := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return values[key] == key })
	if len(missing) > 0 {
		return fmt.Errorf("%s lacks the answered writes %v", a.ID, missing)
	}
	return nil
}

// memberEvent matches the line that an agent logs about another member, and captures its kind.
var memberEvent = regexp.MustCompile(`\b(up|down)"? +member=`)

// WantNobodyDown checks the logs of a cluster's agents, which it takes by name. All but one must
// have events: the agent that started last may have restored all members, and then reports none.
func WantNobodyDown(t *testing.T, logs map[string]string) {
	t.Helper()
	var withoutEvents []string
	for agent, log := range logs {
		if !strings.Contains(log, "started addr=") {
			t.Errorf("the log of %s lacks its start:\n%s", agent, log)
		}
		if !memberEvent.MatchString(log) {
			withoutEvents = append(withoutEvents, agent)
		}
		for line := range strings.Lines(log) {
			event := memberEvent.FindStringSubmatch(line)
			if event != nil && event[1] == "down" || strings.Contains(line, "was declared down") {
				t.Errorf("%s has logged: %s", agent, line)
			}
		}
	}
	if len(withoutEvents) > 1 {
		t.Errorf("the logs of %v have no events", withoutEvents)
	}
}
