package nodes

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestFirstBatchHasTheWholeMapOfTheCluster(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		var want []selkie.Entry
		for i := range 500 {
			want = append(want, selkie.Entry{Key: fmt.Sprintf("%03d", i), Value: make([]byte, 100)})
			assert.Must(t, nodes[i%2].Map("settings").Set(want[i].Key, want[i].Value))
		}
		time.Sleep(time.Second)
		n := nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		assert.Equal(t, "batches", slices.Collect(n.Map("settings").WatchBatches(ctx)), [][]selkie.Entry{want})
		assert.Equal(t, "batches after the end of the context", len(slices.Collect(n.Map("settings").WatchBatches(ctx))), 0)
	})
}

func TestLaterBatchesHaveEachChangedKeyOnce(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		m := n.Map("settings")
		next, stop := iter.Pull(m.WatchBatches(t.Context()))
		defer stop()
		want := func(what string, entries ...selkie.Entry) {
			t.Helper()
			got, ok := next()
			assert.Equal(t, "there is a batch "+what, ok, true)
			assert.Equal(t, "the batch "+what, got, append([]selkie.Entry{}, entries...))
		}
		set := func(key, value string) selkie.Entry {
			assert.Must(t, m.Set(key, []byte(value)))
			return selkie.Entry{Key: key, Value: []byte(value)}
		}
		want("of an empty map")
		set("a", "1")
		want("after three writes", set("a", "2"), set("b", "1"))

		set("b", "2")
		set("b", "1")
		time.AfterFunc(time.Second, func() { _ = m.Delete("a") })
		want("after a write that was undone, and a deletion", selkie.Entry{Key: "a"})

		last := set("c", "1")
		assert.Must(t, n.Close())
		want("after Close", last)
		_, more := next()
		assert.Equal(t, "there are more batches", more, false)
	})
}
