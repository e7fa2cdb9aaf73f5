package keyed_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
)

type blobCluster = selkietest.Cluster[*keyed.Table[[]byte]]

// blobHost starts members with a table of bytes. A maxMessage of zero stands for the default.
func blobHost(table keyed.Config[[]byte], maxMessage *int) func(context.Context, selkie.Config) (*keyed.Table[[]byte], error) {
	return func(ctx context.Context, cfg selkie.Config) (*keyed.Table[[]byte], error) {
		cfg.MaxMessage = *maxMessage
		node, err := selkie.Start(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return keyed.Open(node, "blobs", table)
	}
}

func TestCacheOfLargeValuesKeepsWhatIsInUse(t *testing.T) {
	long.Only(t)
	const limit, pageBytes, busyKeys = 32 << 20, 200 << 10, 30
	selkietest.Run(t, 2, blobHost(keyed.Config[[]byte]{Evicts: true, MaxBytes: limit}, new(0)), func(t *testing.T, c *blobCluster) {
		time.Sleep(15 * time.Second)
		cache, misses, peak := c.Members()[0].Program(), -busyKeys, 0
		use := func(key string) {
			if _, exists, _ := cache.Get(t.Context(), key); !exists {
				misses++
				assert.Must(t, cache.Set(t.Context(), key, []byte("small"), 0))
			}
		}
		for page := range 500 {
			assert.Must(t, cache.Set(t.Context(), fmt.Sprint("page", page), make([]byte, pageBytes), 0))
			time.Sleep(100 * time.Millisecond)
			for i := page % 5; i < busyKeys; i += 5 {
				use(keyOf(i))
			}
			peak = max(peak, int(cache.Stats().Bytes))
		}
		assert.AtMost(t, "the bytes of a host", peak, limit*5/4)
		assert.AtMost(t, "the evictions of keys that are read twice a second", misses, 10)
	})
}

// Rule T6.
func TestReadsOfACacheDoNotWaitForItsSecondCopy(t *testing.T) {
	run(t, 2, func(t *testing.T, c *cluster) {
		const keys = 60
		cache := c.Members()[0].Program()
		fill(t, c.Members()[0], keys)
		for i := 0; i < keys; i += 3 {
			assert.Must(t, cache.Set(t.Context(), keyOf(i), i, 500*time.Millisecond))
		}
		owned := cache.Stats().Keys
		c.Members()[1].CutPower()
		time.Sleep(time.Second)

		// A third of the keys have expired, a third have a write that waits, and all lack a lease.
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var calls sync.WaitGroup
		for i := 1; i < keys; i += 3 {
			calls.Go(func() { _ = cache.Set(ctx, keyOf(i), -1, 0) })
		}
		time.Sleep(10 * time.Millisecond)
		answered := make(chan struct{}, keys)
		each(keys, func(i int) {
			if _, _, err := cache.Get(ctx, keyOf(i)); err == nil {
				answered <- struct{}{}
			}
		})
		calls.Wait()
		assert.Equal(t, "the answered reads", len(answered), owned)
	}, evicting)
}
