package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// A value has a version, so that two copies of a shard can be merged.
type value struct {
	Data    []byte `json:"data"`
	Version int64  `json:"version"` // when it was written
}

// A store has the shards of one member.
type store struct {
	node *selkie.Node

	handing sync.Mutex // held during a handover, when some values are in no shard

	mu     sync.Mutex
	shards map[string]map[string]value
}

func newStore(node *selkie.Node) *store {
	return &store{node: node, shards: make(map[string]map[string]value)}
}

// follow hands shards over whenever keys move, until ctx ends. A new watch begins with a snapshot,
// so starting one every second repeats the handovers that have failed.
func (s *store) follow(ctx context.Context) {
	for ctx.Err() == nil {
		round, cancel := context.WithTimeout(ctx, time.Second)
		for range s.node.WatchOwners(round) {
			if err := s.handOver(ctx); err != nil {
				log.Print("a handover has to be repeated: ", err)
			}
		}
		<-round.Done()
		cancel()
	}
}

// handOver sends each shard that this member does not own to its owner. After nil, none is left.
func (s *store) handOver(ctx context.Context) (failures error) {
	s.handing.Lock()
	defer s.handing.Unlock()
	for _, shard := range s.names() {
		failures = cmp.Or(s.handOverShard(ctx, shard), failures)
	}
	return failures
}

func (s *store) handOverShard(ctx context.Context, shard string) error {
	owners := s.node.Owners(shard, 1)
	if len(owners) == 0 {
		return errors.New("no member can take the shards")
	}
	for !owners[0].Self {
		values := s.take(shard, 500) // as many as fit into a request
		if len(values) == 0 {
			break
		}
		_, err := s.send(ctx, owners[0], message{Shard: shard, Values: values})
		if err != nil {
			s.putBack(shard, values)
			return err
		}
	}
	return nil
}

// accept merges values into a shard if this member owns it.
func (s *store) accept(shard string, values map[string]value) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	owners := s.node.Owners(shard, 1)
	if len(owners) == 0 || !owners[0].Self {
		return false // The sender keeps them, and tries again.
	}
	s.merge(shard, values)
	return true
}

// leave hands all shards over before the member leaves. It gives up when ctx ends, and then says
// why shards are lost.
func (s *store) leave(ctx context.Context) error {
	if err := s.node.Drain("shutting down"); err != nil { // From now on it owns no shard, and accepts none.
		return err
	}
	lost := s.handOver(ctx)
	for lost != nil && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
		lost = s.handOver(ctx)
	}
	return errors.Join(lost, s.node.Leave(ctx))
}

// merge keeps the later version of each value. The mutex is held.
func (s *store) merge(shard string, values map[string]value) {
	for key, v := range values {
		if s.shards[shard] == nil {
			s.shards[shard] = make(map[string]value)
		}
		if v.Version > s.shards[shard][key].Version {
			s.shards[shard][key] = v
		}
	}
}

func (s *store) putBack(shard string, values map[string]value) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.merge(shard, values)
}

// take removes some values of a shard, and returns them.
func (s *store) take(shard string, most int) map[string]value {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := make(map[string]value)
	for key, v := range s.shards[shard] {
		if len(taken) == most {
			return taken
		}
		taken[key] = v
		delete(s.shards[shard], key)
	}
	delete(s.shards, shard)
	return taken
}

func (s *store) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.shards))
}

func (s *store) get(shard, key string) value {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shards[shard][key]
}
