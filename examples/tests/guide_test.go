package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim/swimtest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestSourceFindsSeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "seeds")
		if err := os.WriteFile(path, []byte("10.0.0.1:7946\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		var cfg selkie.Config
		cfg.Sources = []selkie.SeedSource{{
			Name: "seed file",
			Find: func(context.Context) ([]string, error) {
				text, err := os.ReadFile(path)
				return strings.Fields(string(text)), err
			},
		}}
		network := mem.NewNetwork()
		a, b := start(t, network, 1, cfg), start(t, network, 2, cfg)
		time.Sleep(5 * time.Second)
		if _, ok := b.Member(a.Self().Addr()); !ok {
			t.Error("the seed was not found")
		}
	})
}

func TestMergeFunctionKeepsTheHighestValue(t *testing.T) {
	var cfg selkie.Config
	highest := func(key string, a, b []byte) []byte {
		if bytes.Compare(a, b) > 0 {
			return a
		}
		return b
	}
	cfg.Merge = map[string]selkie.MergeFunc{"last-seen": highest}

	swimtest.Merge(t, highest, "ann", []byte("09:00"), []byte("12:30"), []byte("17:45"))
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := start(t, network, 1, cfg), start(t, network, 2, cfg)
		_ = a.Map("last-seen").Set("ann", []byte("17:45"))
		time.Sleep(time.Second)
		_ = b.Map("last-seen").Set("ann", []byte("09:00"))
		if err := b.Join(t.Context(), "10.0.0.1"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, node := range []*selkie.Node{a, b} {
			if got, _ := node.Map("last-seen").Get("ann"); string(got) != "17:45" {
				t.Errorf("%v has %q", node.Self(), got)
			}
		}
	})
}

func TestTopicGetsOnlyItsOwnBroadcasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, cfg, ctx := mem.NewNetwork(), selkie.Config{Seeds: []string{"10.0.0.1"}}, t.Context()
		cfg.Topics = []string{"cache"}
		other, node, evicted := start(t, network, 1, cfg), start(t, network, 2, cfg), make(chan string, 2)
		evict := func(key string) { evicted <- key }
		cache := node.Topic("cache")
		go func() {
			for m := range cache.Receive(ctx) {
				evict(string(m.Payload))
			}
		}()
		if err := errors.Join(other.Broadcast([]byte("hello")), other.Topic("cache").Broadcast([]byte("user/7"))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if len(evicted) != 1 || <-evicted != "user/7" {
			t.Error("the topic did not get just its broadcast")
		}
	})
}

func TestRequestAllAsksEveryMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var node *selkie.Node
		for host := 1; host <= 3; host++ {
			node = start(t, network, host, selkie.Config{Seeds: []string{"10.0.0.1"}})
			messages := node.Receive(t.Context())
			go func() {
				for m := range messages {
					_ = m.Respond([]byte("v1"))
				}
			}()
		}
		time.Sleep(5 * time.Second)

		w, ctx := new(strings.Builder), t.Context()
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		for r := range node.RequestAll(ctx, []byte("version"), node.Members()) {
			fmt.Fprintln(w, r.Member.Addr(), string(r.Payload), r.Err)
		}
		if strings.Count(w.String(), " v1 <nil>\n") != 3 {
			t.Error(w)
		}
	})
}

func TestOwnersFollowZonesAndWeights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		cfg := selkie.Config{Seeds: []string{"10.0.0.1"}}
		cfg.Tags = map[string]string{"zone": "eu-1", "weight": "2"}
		node := start(t, network, 1, cfg)
		start(t, network, 2, cfg)
		cfg.Tags = map[string]string{"zone": "eu-2"}
		alone := start(t, network, 3, cfg).Self().ID
		cfg.Tags = map[string]string{"zone": "eu-3", "weight": "0"}
		drained := start(t, network, 4, cfg).Self().ID
		time.Sleep(5 * time.Second)

		for key := range 100 {
			owners := node.Owners(fmt.Sprint(key), 2)
			first, second := owners[0].ID, owners[1].ID
			if first != alone && second != alone || first == drained || second == drained {
				t.Errorf("key %d has the owners %v", key, owners)
			}
		}
	})
}

func TestEachShardIsLoadedByItsOwner(t *testing.T) {
	shards := strings.Split("abcdefghijklmnop", "")
	follow := func(ctx context.Context, node *selkie.Node, loaded *sync.Map) {
		load := func(shard string, from []selkie.Member) { loaded.Store(shard, from) }
		unload := func(shard string) { loaded.Delete(shard) }
		var before selkie.Ownership // no key has an owner yet
		for now := range node.WatchOwners(ctx) {
			for _, shard := range shards {
				from, to := now.Moved(before, shard, 1)
				if len(to) > 0 && to[0].Self {
					load(shard, from)
				} else if len(from) > 0 && from[0].Self {
					unload(shard)
				}
			}
			before = now
		}
	}
	synctest.Test(t, func(t *testing.T) {
		network, loaded := mem.NewNetwork(), make(map[*selkie.Node]*sync.Map)
		for host := 1; host <= 3; host++ {
			node := start(t, network, host, selkie.Config{Seeds: []string{"10.0.0.1"}})
			loaded[node] = new(sync.Map)
			go follow(t.Context(), node, loaded[node])
			time.Sleep(5 * time.Second)
		}
		for node, has := range loaded {
			for _, shard := range shards {
				if _, ok := has.Load(shard); ok != node.Owners(shard, 1)[0].Self {
					t.Errorf("%v has loaded the shard %s: %v", node.Self(), shard, ok)
				}
			}
		}
	})
}
