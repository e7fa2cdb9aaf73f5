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
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkietest"
	"github.com/selkie-go/selkie/swim/swimtest"
)

func TestSourceFindsSeeds(t *testing.T) {
	path := filepath.Join(t.TempDir(), "seeds")
	if err := os.WriteFile(path, []byte("10.0.0.1:7946\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	start := startWith(func(cfg *selkie.Config) {
		cfg.Seeds = nil
		cfg.Sources = []selkie.SeedSource{{
			Name: "seed file",
			Find: func(context.Context) ([]string, error) {
				text, err := os.ReadFile(path)
				return strings.Fields(string(text)), err
			},
		}}
	})
	selkietest.Run(t, 1, start, func(t *testing.T, c *cluster) {
		a, b := c.Members()[0].Node(), c.Add().Node()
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
	start := startWith(func(c *selkie.Config) { c.Merge = cfg.Merge })
	selkietest.Run(t, 2, start, func(t *testing.T, c *cluster) {
		a, b := c.Members()[0].Node(), c.Members()[1].Node()
		c.Partition(c.Members()[1])
		_ = a.Map("last-seen").Set("ann", []byte("17:45"))
		time.Sleep(time.Second)
		_ = b.Map("last-seen").Set("ann", []byte("09:00"))
		c.Heal()
		time.Sleep(5 * time.Second)
		for _, node := range []*selkie.Node{a, b} {
			if got, _ := node.Map("last-seen").Get("ann"); string(got) != "17:45" {
				t.Errorf("%v has %q", node.Self(), got)
			}
		}
	})
}

func TestTopicGetsOnlyItsOwnBroadcasts(t *testing.T) {
	start := startWith(func(cfg *selkie.Config) {
		cfg.Topics = []string{"cache"}
	})
	selkietest.Run(t, 2, start, func(t *testing.T, c *cluster) {
		other, node := c.Members()[0].Node(), c.Members()[1].Node()
		ctx, evicted := t.Context(), make(chan string, 2)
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
	selkietest.Run(t, 3, selkie.Start, func(t *testing.T, c *cluster) {
		for _, node := range nodesOf(c) {
			messages := node.Receive(t.Context())
			go func() {
				for m := range messages {
					_ = m.Respond([]byte("v1"))
				}
			}()
		}

		node, w, ctx := c.Members()[2].Node(), new(strings.Builder), t.Context()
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
	start := startWith(func(cfg *selkie.Config) {
		switch cfg.Name {
		case "m3":
			cfg.Tags = map[string]string{"zone": "eu-2"}
		case "m4":
			cfg.Tags = map[string]string{"zone": "eu-3", "weight": "0"}
		default:
			cfg.Tags = map[string]string{"zone": "eu-1", "weight": "2"}
		}
	})
	selkietest.Run(t, 4, start, func(t *testing.T, c *cluster) {
		nodes := nodesOf(c)
		node, alone, drained := nodes[0], nodes[2].Self().ID, nodes[3].Self().ID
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
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *cluster) {
		loaded := make(map[*selkie.Node]*sync.Map)
		for i := range 3 {
			if i > 0 {
				c.Add()
			}
			node := c.Members()[i].Node()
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
