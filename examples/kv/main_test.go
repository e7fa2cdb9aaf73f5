package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkietest"
)

// A process is a store that runs.
type process struct {
	*store
	cancel  context.CancelFunc
	running sync.WaitGroup
	err     error // This is what run has returned.
}

func startProcess(ctx context.Context, cfg selkie.Config) (*process, error) {
	cfg.DataDir = "" // As in main, the node remembers no members.
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	p := &process{store: &store{node: node}}
	ctx, p.cancel = context.WithCancel(ctx)
	p.running.Go(func() { p.err = p.run(ctx) })
	return p, nil
}

func (p *process) Shutdown(context.Context) error {
	p.cancel()
	p.running.Wait()
	return p.err
}

type member = *selkietest.Member[*process]

// A fleet is some stores on a network that loses a few packets, and what clients have written.
type fleet struct {
	*testing.T
	cluster *selkietest.Cluster[*process]
	written map[string]string
}

func inFleet(t *testing.T, size int, test func(*fleet, []member)) {
	selkietest.Run(t, size, startProcess, func(t *testing.T, c *selkietest.Cluster[*process]) {
		c.SetLoss(0.02)
		test(&fleet{T: t, cluster: c, written: make(map[string]string)}, c.Members())
	})
}

func (f *fleet) awaitReady(m member) {
	f.Helper()
	if err := m.Node().WaitReady(f.Context()); err != nil {
		f.Fatal(err)
	}
}

// stop ends a store cleanly, which must succeed.
func (f *fleet) stop(m member) {
	f.Helper()
	m.Stop()
	if err := m.Program().err; err != nil {
		f.Error(err)
	}
}

// settle waits until each value is with its owners, and nowhere else.
func (f *fleet) settle() {
	f.Helper()
	why := ""
	for range 120 {
		if why = f.unsettled(); why == "" {
			return
		}
		time.Sleep(time.Second)
	}
	f.Fatal("after two minutes: ", why)
}

func (f *fleet) unsettled() string {
	for _, m := range f.cluster.Running() {
		at, s := m.Name(), m.Program()
		alive := 0
		for m := range s.node.Members() {
			if m.State == selkie.Alive {
				alive++
			}
		}
		if alive != len(f.cluster.Running()) {
			return fmt.Sprintf("%s knows %d of %d", at, alive, len(f.cluster.Running()))
		}
		for key := range f.written {
			owns := slices.ContainsFunc(s.node.Owners(key, copies), func(m selkie.Member) bool { return m.Self })
			_, holds := s.values.Load(key)
			if owns != holds {
				return fmt.Sprintf("%s owns %s: %v, and holds it: %v", at, key, owns, holds)
			}
		}
	}
	return ""
}

// ask has a store answer a client.
func ask(s *process, method, path, body string) (int, string) {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	return w.Code, w.Body.String()
}

func (f *fleet) write(s *process, key, value string) {
	f.Helper()
	if code, text := ask(s, "PUT", key, value); code != http.StatusOK {
		f.Errorf("PUT %s: %d %s", key, code, text)
	}
	f.written[key] = value
}

// read reads every value from every store.
func (f *fleet) read(when string) {
	f.Helper()
	for _, m := range f.cluster.Running() {
		at, s := m.Name(), m.Program()
		for key, value := range f.written {
			if code, text := ask(s, "GET", key, ""); code != http.StatusOK || text != value {
				f.Errorf("%s: GET %s of %s: %d %q, want %q", when, key, at, code, text, value)
			}
		}
	}
}

func TestValuesOutliveTheirMembers(t *testing.T) {
	inFleet(t, 5, func(f *fleet, members []member) {
		for i := range 60 {
			f.write(members[i%5].Program(), fmt.Sprint("/key-", i), fmt.Sprint("value ", i))
		}
		f.write(members[0].Program(), "/key-7", "another value")
		f.read("written")
		for _, step := range []struct {
			what string
			do   func()
		}{
			{"one was killed", members[0].Kill},
			{"one came", func() { f.awaitReady(f.cluster.Add()) }},
			{"one left", func() { f.stop(members[1]) }},
			{"one was started again", func() {
				members[2].Kill()
				members[2].Restart()
				f.awaitReady(members[2])
			}},
		} {
			step.do()
			f.read(step.what + ", and not all know it")
			f.settle()
			f.read(step.what)
		}
	})
}

// keepReading reads all values through a store, again and again, until the function that it returns is called.
func (f *fleet) keepReading(s *process, reads *atomic.Int64) (stop func()) {
	ctx, cancel := context.WithCancel(f.Context())
	var reading sync.WaitGroup
	for key, value := range f.written {
		reading.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(rand.N(time.Second)) {
				if code, text := ask(s, "GET", key, ""); code != http.StatusOK || text != value {
					f.Errorf("GET %s of %v: %d %q, want %q", key, s.node.Self(), code, text, value)
				}
				reads.Add(1)
			}
		})
	}
	return func() {
		cancel()
		reading.Wait()
	}
}

// Clients read through every member from when it is ready until it is told to stop. A member is stopped as soon as the
// one before it is ready again, or a second later if members are killed, because those cannot hand anything over.
func TestNoReadMissesDuringARollingRestart(t *testing.T) {
	for name, c := range map[string]struct{ isKilled, moves bool }{"stopped": {}, "moved": {moves: true}, "killed": {isKilled: true}} {
		t.Run(name, func(t *testing.T) {
			if name != "stopped" {
				long.Only(t)
			}
			inFleet(t, 5, func(f *fleet, members []member) {
				for i := range 20 {
					f.write(members[i%5].Program(), fmt.Sprint("/key-", i), fmt.Sprint("value ", i))
				}
				var reads atomic.Int64
				var stopReading []func()
				for _, m := range members {
					stopReading = append(stopReading, f.keepReading(m.Program(), &reads))
				}
				for i, m := range members {
					stopReading[i]()
					if c.isKilled {
						time.Sleep(time.Second)
						m.Kill()
					} else {
						f.stop(m)
					}
					if c.moves {
						m = f.cluster.Add()
					} else {
						m.Restart()
					}
					f.awaitReady(m)
					stopReading[i] = f.keepReading(m.Program(), &reads)
				}
				for _, stop := range stopReading {
					stop()
				}
				f.Log(reads.Load(), "reads")
				f.settle()
				f.read("after the restart")
			})
		})
	}
}

func TestValueThatWasSentToAnEarlierOwnerMovesOn(t *testing.T) {
	inFleet(t, 4, func(f *fleet, members []member) {
		s := members[0].Program()
		s.ask(f.Context(), &value{Key: "/late", Data: []byte("value"), Time: 1}, s.node.Owners("/late", copies+1)[1:])
		f.written["/late"] = "value"
		f.settle()
		f.read("after the move")
	})
}

func TestNoValueIsMadeUp(t *testing.T) {
	inFleet(t, 2, func(f *fleet, members []member) {
		s := members[0].Program()
		want := func(method, body string, want int) {
			f.Helper()
			if code, text := ask(s, method, "/none", body); code != want {
				f.Errorf("%s: %d %s, want %d", method, code, text, want)
			}
		}
		want("GET", "", http.StatusNotFound)
		want("PUT", strings.Repeat("x", 1<<18+1), http.StatusRequestEntityTooLarge)
		f.cluster.Partition(members[0])
		f.cluster.Partition(members[1])
		want("GET", "", http.StatusServiceUnavailable)
		want("PUT", "x", http.StatusServiceUnavailable)
		s = f.cluster.Add().Program() // it knows no other member, but must not conclude that it owns the key
		want("GET", "", http.StatusServiceUnavailable)
	})
}
