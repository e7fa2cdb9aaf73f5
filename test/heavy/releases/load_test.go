package releases

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A load uses agents in the background. In each step one of them writes to a map, broadcasts, and
// sends a message and a question to another. The agents must run with --on-query cat.
type load struct {
	t    *testing.T
	stop func()

	mu     sync.Mutex // held during a step
	agents []*Agent
	steps  []step // that succeeded
	err    error  // ended the load
}

// A step has an id, which is its key and its broadcast.
type step struct {
	id       string
	from, to *Agent
	payload  string // of the message and the question
	value    string // of the entry; empty if it was deleted again
}

func startLoad(t *testing.T, agents []*Agent) *load {
	l := &load{t: t, agents: slices.Clone(agents)}
	var running sync.WaitGroup
	done := make(chan struct{})
	l.stop = sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
	t.Cleanup(l.stop)
	running.Go(func() {
		for l.next() == nil {
			select {
			case <-done:
				return
			case <-time.After(40 * time.Millisecond):
			}
		}
	})
	return l
}

// next takes a step. Consecutive steps go through all pairs of agents.
func (l *load) next() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, n := len(l.steps), len(l.agents)
	id := fmt.Sprintf("step-%d.", i)
	s := step{id: id, from: l.agents[i%n], to: l.agents[(i+1+i/n%(n-1))%n], payload: id, value: "value of " + id}
	if i%7 == 0 {
		s.payload = strings.Repeat(id, 1000) // needs a stream
	}
	if i%11 == 0 {
		s.value = ""
	}
	if l.err = errors.Join(s.write(), s.talk(), noProblem(s.from)); l.err == nil {
		l.steps = append(l.steps, s)
	}
	return l.err
}

func (s step) write() error {
	return errors.Join(
		s.from.Post("/api/v1/maps/load", Object{"key": s.id, "value": []byte("outdated")}, nil),
		s.from.Post("/api/v1/maps/load", Object{"key": s.id, "value": []byte(s.value), "deleted": s.value == ""}, nil),
	)
}

func (s step) talk() error {
	var answer struct {
		Payload []byte
		Error   string
	}
	request := Object{"to": s.to.Addr, "payload": []byte(s.payload), "timeout_seconds": patience.Seconds() / 2}
	if err := s.from.Post("/api/v1/query", request, &answer); err != nil {
		return err
	}
	if string(answer.Payload) != s.payload {
		return fmt.Errorf("%s asked %s for %s and got %.20q, error %q", s.from.Name, s.to.Name, s.id, answer.Payload, answer.Error)
	}
	return errors.Join(
		s.from.Post("/api/v1/send", Object{"to": s.to.Addr, "payload": []byte(s.payload)}, nil),
		s.from.Post("/api/v1/broadcast", Object{"payload": []byte(s.id)}, nil),
	)
}

func noProblem(a *Agent) error {
	var problems []Object
	if err := a.Get("/api/v1/problems", &problems); err != nil || len(problems) == 0 {
		return err
	}
	return fmt.Errorf("%s reports problems: %v", a.Name, problems)
}

// use sets the agents of the next steps.
func (l *load) use(agents []*Agent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.agents = agents
}

// taken returns the steps so far. It fails the test if one has failed.
func (l *load) taken() []step {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	assert.Must(l.t, l.err)
	return slices.Clone(l.steps)
}

// awaitPairs waits until each agent in use has asked each other one again, and reached it with a
// new broadcast. A single broadcast is not guaranteed to arrive.
func (l *load) awaitPairs() {
	l.t.Helper()
	start := len(l.taken())
	for _, to := range l.agents {
		for _, from := range without(l.agents, to) {
			Eventually(l.t, func() error {
				heard := payloads(to, "broadcast")
				asked, reached := false, false
				for _, s := range l.taken()[start:] {
					asked = asked || s.from == from && s.to == to
					reached = reached || s.from == from && heard[s.id] > 0
				}
				if !asked || !reached {
					return fmt.Errorf("from %s to %s: question answered: %t, broadcast arrived: %t", from.Name, to.Name, asked, reached)
				}
				return nil
			})
		}
	}
}

// settle waits until agents have the entries and messages of the steps so far.
func (l *load) settle(agents []*Agent) {
	l.t.Helper()
	steps := l.taken()
	for _, a := range agents {
		Eventually(l.t, func() error { return hasAll(a, steps) })
	}
}

func hasAll(a *Agent, steps []step) error {
	entries, err := a.Map("load")
	if err != nil {
		return err
	}
	messages := payloads(a, "message")
	for _, s := range steps {
		if got, ok := entries[s.id]; got != s.value || ok != (s.value != "") {
			return fmt.Errorf("%s has %q for the key %s of %s, want %q", a.Name, got, s.id, s.from.Name, s.value)
		}
		if n := messages[s.payload]; s.to == a && n != 1 {
			return fmt.Errorf("%s got the message %s of %s %d times", a.Name, s.id, s.from.Name, n)
		}
	}
	return nil
}

// payloads counts how often each payload has arrived in an event of a kind.
func payloads(a *Agent, kind string) map[string]int {
	count := make(map[string]int)
	for _, e := range a.Events() {
		if e.Kind == kind {
			count[string(e.Payload)]++
		}
	}
	return count
}

func without(agents []*Agent, a *Agent) []*Agent {
	return slices.DeleteFunc(slices.Clone(agents), func(other *Agent) bool { return other == a })
}
