package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/transport/mem"
)

// A fleet is some stores on a network that loses a few packets, and what clients have written.
type fleet struct {
	*testing.T
	network *mem.Network
	stores  map[string]*store // by address
	leave   map[string]func() error
	written map[string]string
}

func newFleet(t *testing.T, addrs ...string) *fleet {
	f := &fleet{T: t, network: mem.NewNetwork(), stores: make(map[string]*store), leave: make(map[string]func() error), written: make(map[string]string)}
	f.network.Latency = time.Millisecond
	var sent atomic.Uint64
	f.network.Lost = func(_, _ netip.AddrPort) bool { return sent.Add(1)%50 == 0 }
	t.Cleanup(func() {
		for at := range f.stores {
			f.stop(at)
		}
	})
	for _, at := range addrs {
		f.start(at)
	}
	f.settle()
	return f
}

// start starts a store, and waits until it is ready.
func (f *fleet) start(at string) {
	f.Helper()
	f.launch(at)
	if err := f.stores[at].node.WaitReady(f.Context()); err != nil {
		f.Fatal(err)
	}
}

func (f *fleet) launch(at string) {
	f.Helper()
	conn, err := f.network.Listen(netip.MustParseAddrPort(at))
	if err != nil {
		f.Fatal(err)
	}
	node, err := selkie.Start(f.Context(), selkie.Config{Transport: conn, Seeds: slices.Collect(maps.Keys(f.stores))})
	if err != nil {
		f.Fatal(err)
	}
	s := &store{node: node}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		ended <- s.run(ctx)
		close(ended)
	}()
	f.stores[at], f.leave[at] = s, func() error {
		cancel()
		return <-ended
	}
}

// stop ends a store without a word, unless it left before.
func (f *fleet) stop(at string) {
	node := f.stores[at].node
	delete(f.stores, at)
	if err := node.Close(); err != nil {
		f.Error(err)
	}
	_ = f.leave[at]() // it has no node to leave with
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
	for at, s := range f.stores {
		alive := 0
		for m := range s.node.Members() {
			if m.State == selkie.Alive {
				alive++
			}
		}
		if alive != len(f.stores) {
			return fmt.Sprintf("%s knows %d of %d", at, alive, len(f.stores))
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
func ask(s *store, method, path, body string) (int, string) {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	return w.Code, w.Body.String()
}

func (f *fleet) write(s *store, key, value string) {
	f.Helper()
	if code, text := ask(s, "PUT", key, value); code != http.StatusOK {
		f.Errorf("PUT %s: %d %s", key, code, text)
	}
	f.written[key] = value
}

// read reads every value from every store.
func (f *fleet) read(when string) {
	f.Helper()
	for at, s := range f.stores {
		for key, value := range f.written {
			if code, text := ask(s, "GET", key, ""); code != http.StatusOK || text != value {
				f.Errorf("%s: GET %s of %s: %d %q, want %q", when, key, at, code, text, value)
			}
		}
	}
}

func TestValuesOutliveTheirMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addrs := []string{"10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.4:1", "10.0.0.5:1"}
		f := newFleet(t, addrs...)
		for i := range 60 {
			f.write(f.stores[addrs[i%5]], fmt.Sprint("/key-", i), fmt.Sprint("value ", i))
		}
		f.write(f.stores[addrs[0]], "/key-7", "another value")
		f.read("written")
		for _, step := range []struct {
			what string
			do   func()
		}{
			{"one was killed", func() { f.stop(addrs[0]) }},
			{"one came", func() { f.start("10.0.0.6:1") }},
			{"one left", func() {
				if err := f.leave[addrs[1]](); err != nil {
					t.Error(err)
				}
				f.stop(addrs[1])
			}},
			{"one was started again", func() { f.stop(addrs[2]); f.start(addrs[2]) }},
		} {
			step.do()
			f.read(step.what + ", and not all know it")
			f.settle()
			f.read(step.what)
		}
	})
}

// keepReading reads all values through a store, again and again, until the function that it returns is called.
func (f *fleet) keepReading(s *store, reads *atomic.Int64) (stop func()) {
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
			synctest.Test(t, func(t *testing.T) {
				addrs := []string{"10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.4:1", "10.0.0.5:1"}
				f := newFleet(t, addrs...)
				for i := range 20 {
					f.write(f.stores[addrs[i%5]], fmt.Sprint("/key-", i), fmt.Sprint("value ", i))
				}
				var reads atomic.Int64
				var stopReading []func()
				for _, at := range addrs {
					stopReading = append(stopReading, f.keepReading(f.stores[at], &reads))
				}
				for i, at := range addrs {
					stopReading[i]()
					if c.isKilled {
						time.Sleep(time.Second)
					} else if err := f.leave[at](); err != nil {
						t.Error(err)
					}
					if f.stop(at); c.moves {
						at = fmt.Sprintf("10.0.1.%d:1", i+1)
					}
					f.start(at)
					stopReading[i] = f.keepReading(f.stores[at], &reads)
				}
				for _, stop := range stopReading {
					stop()
				}
				t.Log(reads.Load(), "reads")
				f.settle()
				f.read("after the restart")
			})
		})
	}
}

func TestValueThatWasSentToAnEarlierOwnerMovesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.4:1")
		s := f.stores["10.0.0.1:1"]
		s.ask(t.Context(), &value{Key: "/late", Data: []byte("value"), Time: 1}, s.node.Owners("/late", copies+1)[1:])
		f.written["/late"] = "value"
		f.settle()
		f.read("after the move")
	})
}

func TestNoValueIsMadeUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "10.0.0.1:1", "10.0.0.2:1")
		s := f.stores["10.0.0.1:1"]
		want := func(method, body string, want int) {
			t.Helper()
			if code, text := ask(s, method, "/none", body); code != want {
				t.Errorf("%s: %d %s, want %d", method, code, text, want)
			}
		}
		want("GET", "", http.StatusNotFound)
		want("PUT", strings.Repeat("x", 1<<18+1), http.StatusRequestEntityTooLarge)
		f.network.Change(func(n *mem.Network) { // the other machine falls silent
			n.Lost = func(_, _ netip.AddrPort) bool { return true }
			n.CutStream = n.Lost
		})
		want("GET", "", http.StatusServiceUnavailable)
		want("PUT", "x", http.StatusServiceUnavailable)
		f.launch("10.0.0.3:1") // it knows no other member, but must not conclude that it owns the key
		s = f.stores["10.0.0.3:1"]
		want("GET", "", http.StatusServiceUnavailable)
	})
}
