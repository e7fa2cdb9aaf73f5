// Kv is a key-value store in memory, spread over the members of a cluster:
//
//	go run ./examples/kv :7946 localhost:8001
//	go run ./examples/kv :7947 localhost:8002 localhost:7946
//	curl -X PUT -d hello localhost:8001/greeting
//	curl localhost:8002/greeting
//
// Each value is on three members, and outlives the crash of two. Of two writes the later one wins, also
// after a partition. If that is not good enough, you need consensus.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
)

const copies = 3

// A value is what members send each other, and what they answer. Without a time it is a question.
type value struct {
	Key  string
	Data []byte
	Time int64 // when it was written
}

type store struct {
	node   *selkie.Node
	values sync.Map // of *value, by key
}

// serve answers other members, and ourselves.
func (s *store) serve(ctx context.Context) {
	for m := range s.node.Receive(ctx) {
		v := new(value)
		if json.Unmarshal(m.Payload, v) != nil {
			continue
		}
		if held, ok := s.values.Load(v.Key); ok && held.(*value).Time > v.Time {
			v = held.(*value)
		} else if v.Time > 0 {
			s.values.Store(v.Key, v)
			time.AfterFunc(time.Second, func() { s.place(ctx, v, false) }) // the sender may have had old owners
		}
		answer, _ := json.Marshal(v)
		_ = m.Respond(answer) // a caller that gets no answer asks again
	}
}

// ask sends a value to members. It returns the latest one that they have, and whether all of them answered.
func (s *store) ask(ctx context.Context, v *value, members []selkie.Member) (latest value, all bool) {
	question, _ := json.Marshal(v)
	all = len(members) > 0
	for r := range s.node.RequestAll(ctx, question, slices.Values(members)) {
		var theirs value
		if r.Err != nil || json.Unmarshal(r.Payload, &theirs) != nil {
			all = false
		} else if theirs.Time > latest.Time {
			latest = theirs
		}
	}
	return latest, all
}

// place sends a value to its owners if its key has moved or is not ours, and in the second case forgets it.
func (s *store) place(ctx context.Context, v *value, hasMoved bool) {
	owners := s.node.Owners(v.Key, copies)
	if isOurs := slices.ContainsFunc(owners, func(m selkie.Member) bool { return m.Self }); hasMoved || !isOurs {
		if _, all := s.ask(ctx, v, owners); all && !isOurs { // an owner answers or is gone, which moves the key again
			s.values.CompareAndDelete(v.Key, v)
		}
	}
}

// ServeHTTP answers clients once the node is ready. If an owner fails, it tries again when the owners change.
func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v := &value{Key: r.URL.Path}
	if r.Method == http.MethodPut {
		var err error
		if v.Data, err = io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<18)); err != nil {
			http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
			return
		}
		v.Time = time.Now().UnixNano()
	}
	ctx, cancel := context.WithTimeout(r.Context(), time.Second)
	defer cancel()
	for now := range s.node.WatchOwners(ctx) {
		if latest, all := s.ask(ctx, v, now.Owners(v.Key, copies)); all && latest.Time == 0 {
			http.NotFound(w, r)
			return
		} else if all || latest.Time > v.Time {
			_, _ = w.Write(latest.Data)
			return
		}
	}
	http.Error(w, "an owner did not answer: try again", http.StatusServiceUnavailable)
}

// run keeps the values at their owners until ctx ends. Then it drains, hands its values over, and leaves.
func (s *store) run(ctx context.Context) error {
	go s.serve(ctx)
	var before selkie.Ownership
	for now := range s.node.WatchOwners(ctx) {
		for key, v := range s.values.Range {
			_, to := now.Moved(before, key.(string), copies)
			s.place(ctx, v.(*value), len(to) > 0)
		}
		before = now
	}
	err := s.node.Drain("shutting down")
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, v := range s.values.Range {
		s.place(ctx, v.(*value), true)
	}
	return errors.Join(err, ctx.Err(), s.node.Leave(context.Background()))
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: kv BIND HTTP [SEED...]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{
		Bind: os.Args[1], Seeds: os.Args[3:], Cluster: "default", Log: slog.Default(),
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // A cluster of several machines needs a key.
	})
	if err != nil {
		log.Fatal(err)
	}
	s := &store{node: node}
	go func() { log.Fatal(http.ListenAndServe(os.Args[2], s)) }()
	if err := s.run(ctx); err != nil {
		log.Fatal(err)
	}
}
