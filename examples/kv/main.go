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
	"io"
	"log"
	"log/slog"
	"maps"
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
	Key    string
	Data   []byte
	Time   int64           // when it was written
	owners []selkie.Member // that have it
}

type store struct {
	node   *selkie.Node
	mu     sync.Mutex
	values map[string]value
}

// serve answers other members, and ourselves.
func (s *store) serve() {
	for m := range s.node.Receive(context.Background()) {
		var v value
		if json.Unmarshal(m.Payload, &v) != nil {
			continue
		}
		s.mu.Lock()
		if v.Time > s.values[v.Key].Time {
			s.values[v.Key] = v
		}
		answer, _ := json.Marshal(s.values[v.Key])
		s.mu.Unlock()
		_ = m.Respond(answer) // who gets none asks again
	}
}

// ask sends a value to members, and returns the latest that they have. All says whether each answered.
func (s *store) ask(v value, members []selkie.Member) (latest value, all bool) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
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

// spread gives our values to their owners, if these have changed, and forgets what others own.
func (s *store) spread() {
	s.mu.Lock()
	held := maps.Clone(s.values)
	s.mu.Unlock()
	for key, v := range held {
		owners := s.node.Owners(key, copies)
		if slices.EqualFunc(owners, v.owners, func(a, b selkie.Member) bool { return a.ID == b.ID }) {
			continue
		}
		if _, all := s.ask(v, owners); !all {
			continue // until the next time
		}
		s.mu.Lock()
		if v.owners = owners; s.values[key].Time == v.Time {
			s.values[key] = v
			if !slices.ContainsFunc(owners, func(m selkie.Member) bool { return m.Self }) {
				delete(s.values, key)
			}
		}
		s.mu.Unlock()
	}
}

// ServeHTTP answers clients.
func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v := value{Key: r.URL.Path}
	if r.Method == http.MethodPut {
		var err error
		if v.Data, err = io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<18)); err != nil {
			http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
			return
		}
		v.Time = time.Now().UnixNano()
	}
	switch latest, all := s.ask(v, s.node.Owners(v.Key, copies)); {
	case !all && latest.Time == v.Time:
		http.Error(w, "an owner did not answer: try again", http.StatusServiceUnavailable)
	case latest.Time == 0:
		http.NotFound(w, r)
	default:
		_, _ = w.Write(latest.Data)
	}
}

// run keeps the values at their owners until ctx ends, and then drains and leaves.
func (s *store) run(ctx context.Context) error {
	go s.serve()
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		s.spread()
	}
	if err := s.node.Drain("shutting down"); err != nil {
		return err
	}
	s.spread()                  // to others, because we own nothing any more
	time.Sleep(2 * time.Second) // until all know that
	s.spread()                  // what was written to us meanwhile
	return s.node.Leave(context.Background())
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{Bind: os.Args[1], Seeds: os.Args[3:], Cluster: "default", Log: slog.Default()})
	if err != nil {
		log.Fatal(err)
	}
	s := &store{node: node, values: make(map[string]value)}
	go func() { log.Fatal(http.ListenAndServe(os.Args[2], s)) }()
	if err := s.run(ctx); err != nil {
		log.Fatal(err)
	}
}
